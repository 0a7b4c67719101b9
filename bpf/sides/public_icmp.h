/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* ICMP on the public side: pings of a service address, and errors about packets of nodes to clients. */
#ifndef GALELB_PUBLIC_ICMP_H
#define GALELB_PUBLIC_ICMP_H

#include "flows/conntrack.h"
#include "packets/host.h"
#include "packets/icmp.h"
#include "packets/parsed.h"
#include "forwarding/cookie_flow.h"
#include "forwarding/local_node.h"
#include "forwarding/refuse.h"
#include "forwarding/rewrite.h"
#include "services/service.h"
#include "forwarding/dsr.h"

static __always_inline int public_icmp_blocked(const struct packet *packet)
{
	count_blocked(packet->block, packet->ip_length);
	return PUBLIC_DROP;
}

/* Turns an echo request into its reply. */
static __always_inline int answer_echo(struct public_md *ctx, struct packet *packet)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	void *l3 = data + (packet->l3_offset & HEADER_OFFSET_MASK);
	struct icmp_header *icmp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	__u64 type_diff;

	if ((void *)(icmp + 1) > end || data + sizeof(struct ethhdr) > end)
		return PUBLIC_DROP;
	/* The packet is truncated, and the reply would have a wrong length. */
	if (packet->ip_length > public_length(ctx, packet, l3, end)) {
		count_reason(GALE_DROP_MALFORMED, packet->ip_length);
		return PUBLIC_DROP;
	}
	if (packet->traits & PACKET_IPV6) {
		struct ipv6hdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return PUBLIC_DROP;
		__builtin_memcpy(&ip->saddr, &packet->key.destination, 16);
		__builtin_memcpy(&ip->daddr, &packet->key.source, 16);
		public_csum_update(ctx, csum_fold((__u64)bpf_htons(REPLY_TTL) + (__u16)~bpf_htons(ip->hop_limit)));
		ip->hop_limit = REPLY_TTL;
		icmp->type = ICMPV6_ECHO_REPLY;
		type_diff = bpf_htons((ICMPV6_ECHO_REPLY - ICMPV6_ECHO_REQUEST) << 8);
	} else {
		struct iphdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return PUBLIC_DROP;
		ip->saddr = packet->key.destination.word[3];
		ip->daddr = packet->key.source.word[3];
		ip->check = csum_update(ip->check, (__u64)bpf_htons(REPLY_TTL << 8) + (__u16)~bpf_htons(ip->ttl << 8));
		ip->ttl = REPLY_TTL;
		icmp->type = ICMP_ECHO_REPLY;
		type_diff = (__u16)~bpf_htons(ICMP_ECHO_REQUEST << 8);
	}
	icmp->check = csum_update(icmp->check, type_diff);
	mac_swap(data);
	count_reason(GALE_ANSWERED_ECHO, packet->ip_length);
	return public_send_to(ctx, public_ifindex(ctx));
}

static __noinline int public_echo(struct public_md *ctx, struct packet *packet)
{
	if (!packet)
		return PUBLIC_DROP;
	packet->key.source_port = 0;
	packet->key.destination_port = 0;
	if (!service_lookup(&packet->key))
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	if (packet->traits & PACKET_BLOCKED)
		return public_icmp_blocked(packet);
	return answer_echo(ctx, packet);
}

/* Finds the flow for the quote's key, unless it has lost its port or its node was removed. 0, or -1. */
static __always_inline int find_quoted(struct flow_args *args, const struct packet *quoted, __u8 direction)
{
	struct gale_node *node;

	if ((direction == GALE_FLOW_FORWARD ? flow_find(args, &quoted->key) : flow_find_reverse(args, &quoted->key)) < 0)
		return -1;
	if (!flow_has_port(args))
		return -1;
	node = node_lookup(args->found.node_index);
	return node && node_accepts(node, args->found.node_generation) ? 0 : -1;
}

/* Forwards an error about a translated flow to its node. */
static __noinline int public_icmp_l4(struct public_md *ctx, struct packet *packet, struct packet *quoted)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_next_hop *hop;
	struct gale_flow *flow;
	__u64 diff = 0;

	if (!packet || !quoted || !args)
		return PUBLIC_DROP;
	flow = &args->found;
	if (find_quoted(args, quoted, GALE_FLOW_FORWARD))
		return public_exit(packet, GALE_DROP_NO_FLOW, PUBLIC_DROP);
	hop = next_hop_lookup(flow->node_index);
	if (!hop)
		return public_exit(packet, GALE_DROP_UNRESOLVED, PUBLIC_DROP);
	if (packet->ttl <= 1)
		return public_exit(packet, GALE_DROP_TTL, PUBLIC_DROP);
	if (packet->ip_length > hop->mtu)
		return public_exit(packet, GALE_DROP_TOO_BIG, PUBLIC_DROP);
	if (unlikely(args->has_cookie))
		diff = cookie_translate_quote(ctx);
	if (translate_quote(data, end, quoted, flow, &diff) || translate_error(data, end, packet, flow, diff) ||
	    public_send_framed(ctx, packet, hop))
		return public_exit(packet, GALE_DROP_REWRITE, PUBLIC_DROP);
	if (packet->traits & PACKET_IPV6)
		public_csum_update(ctx, csum_hop_limit_diff());
	count_reason(GALE_FORWARDED_ICMP, packet->ip_length);
	return redirect_to_hop(ctx, hop);
}

static __always_inline bool is_for_control_plane(const struct packet *packet, const struct gale_service *service)
{
	return !(service->flags & GALE_SERVICE_CONTROL_PORTS) && is_control_port(packet->key.protocol, packet->key.destination_port);
}

/* The service of the quoted packet determines how the error is forwarded. */
static __noinline int public_icmp_error(struct public_md *ctx, struct packet *packet)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct gale_service *service;
	struct packet *quoted = parsed_packet(PARSED_QUOTED);

	if (!packet || !quoted)
		return PUBLIC_DROP;
	quoted->traits = packet->traits & PACKET_IPV6;
	if (parse_quote(data, end, packet, quoted) || !address_equal(&quoted->key.destination, &packet->key.destination))
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	service = service_lookup(&quoted->key);
	if (!service || is_for_host(ctx, quoted, service) || is_for_control_plane(quoted, service))
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	if (packet->traits & PACKET_BLOCKED)
		return public_icmp_blocked(packet);
	if (packet->ip_length > public_length(ctx, packet, data + packet->l3_offset, end))
		return public_exit(packet, GALE_DROP_MALFORMED, PUBLIC_DROP);
	if (service->forwarding == GALE_FORWARD_L4)
		return public_icmp_l4(ctx, packet, quoted);
	return public_stateless(ctx, packet, quoted, service, GALE_FORWARDED_ICMP);
}

/* Inline, to save a stack frame in the call chain to public_icmp_l4. */
static __always_inline int public_icmp(struct public_md *ctx, struct packet *packet)
{
	struct icmp_header *icmp;
	void *data, *end;

	if (public_pull(ctx, ICMP_PULL_LENGTH))
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	icmp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	if ((void *)(icmp + 1) > end || !icmp_is_whole(packet) || packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER))
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	if (icmp_is_echo_request(packet, icmp->type))
		return public_echo(ctx, packet);
	if (icmp_is_error(packet, icmp->type))
		return public_icmp_error(ctx, packet);
	return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
}

#endif
