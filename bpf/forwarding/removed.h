/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Connections of services that were removed. Both ends must learn of it, but a packet reaches only one of them. A sender repeats data and a
 * FIN until they are acknowledged. So the first such packet goes on as a reset, and its repetition is answered with a reset.
 */
#ifndef GALELB_REMOVED_H
#define GALELB_REMOVED_H

#include "flows/conntrack.h"
#include "flows/flow_open.h"
#include "packets/hook.h"
#include "forwarding/cookie_flow.h"
#include "forwarding/local_node.h"
#include "forwarding/refuse.h"
#include "forwarding/rewrite.h"
#include "services/service.h"

enum { TCP_FLAGS_WORD_OFFSET = 12, TCP_DATA_OFFSET_MASK = 0xf000 };

static __always_inline __be16 flags_of_reset(__be16 word)
{
	return (word & bpf_htons(TCP_DATA_OFFSET_MASK | TCP_ACK)) | bpf_htons(TCP_RST);
}

/* Makes a packet a reset, which keeps its sequence number. 0, or -1. */
maybe_unused static __always_inline int xdp_make_reset(struct xdp_md *ctx, const struct packet *packet)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct tcphdr *tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	__be16 *word = (void *)tcp + TCP_FLAGS_WORD_OFFSET, old;

	if ((void *)(tcp + 1) > end)
		return -1;
	old = *word;
	*word = flags_of_reset(old);
	tcp->check = csum_update(tcp->check, (__u64)*word + (__u16)~old);
	return 0;
}

static __always_inline int skb_make_reset(struct __sk_buff *skb, const struct packet *packet)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	__u32 l4_offset = packet->l4_offset & HEADER_OFFSET_MASK;
	struct tcphdr *tcp = data + l4_offset;
	__be16 old, new;

	if ((void *)(tcp + 1) > end)
		return -1;
	old = *(__be16 *)((void *)tcp + TCP_FLAGS_WORD_OFFSET);
	new = flags_of_reset(old);
	if (bpf_skb_store_bytes(skb, l4_offset + TCP_FLAGS_WORD_OFFSET, &new, sizeof(new), 0))
		return -1;
	return bpf_l4_csum_replace(skb, l4_offset + offsetof(struct tcphdr, check), old, new, sizeof(new));
}

/* Whether a packet of a removed service's connection tells the other end, instead of being refused. */
static __always_inline bool is_for_other_end(const struct packet *packet, const struct gale_flow *flow)
{
	__u32 headers = packet->l4_offset - packet->l3_offset + packet->tcp_data_offset;

	if (packet->tcp_flags & TCP_RST)
		return true;
	if (flow->state == GALE_FLOW_CLOSED || refusal_policy(GALE_DROP_NODE_REFUSED) != GALE_REFUSE_RESET)
		return false;
	return packet->tcp_flags & TCP_FIN || packet->ip_length > headers;
}

/* A client's packet for no service, while there are connections of removed ones. */
static __noinline int public_removed(struct public_md *ctx, struct packet *packet)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_next_hop *hop;
	struct gale_flow *flow;
	int is_invalid, can_forward, goes_on, reset_failed;

	is_invalid =
	    !packet || !args || is_malformed(packet, public_length(ctx, packet, data + (packet->l3_offset & HEADER_OFFSET_MASK), end));
	if (is_invalid || flow_find(args, &packet->key) < 0)
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	flow = &args->found;
	if (is_opening(packet) || packet->key.protocol != IPPROTO_TCP || !flow_has_port(args)) {
		flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_ENDED);
		return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
	}
	hop = next_hop_lookup(flow->node_index);
	can_forward = hop && packet->ttl > 1 && public_leaving_length(ctx, packet) <= hop->mtu;
	goes_on = can_forward && is_for_other_end(packet, flow);
	flow_give_up(flow);
	if (!goes_on || !hop)
		return refuse(ctx, packet, GALE_DROP_NODE_REFUSED);
	reset_failed = (unlikely(args->has_cookie) && cookie_to_node(ctx)) || public_make_reset(ctx, packet);
	if (reset_failed || (unlikely(flow_has_proxy_header(flow)) && public_proxy(ctx, packet, flow, 0)) ||
	    public_rewrite(ctx, packet, flow, (void *)(long)ctx->data + (packet->l3_offset & HEADER_OFFSET_MASK),
			   (void *)(long)ctx->data + (packet->l4_offset & HEADER_OFFSET_MASK)) ||
	    public_send_framed(ctx, packet, hop))
		return public_exit(packet, GALE_DROP_REWRITE, PUBLIC_DROP);
	count_reason(GALE_FORWARDED_L4, packet->ip_length);
	return redirect_to_hop(ctx, hop);
}

/*
 * Whether the node's packet that has arrived is for the source address of another replica. Its flow may be to that replica's own address,
 * which has no service here. Only user space can tell that from a removed service, and it then ends the flow.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int_bool is_for_foreign_source(void)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_config *settings = config_lookup();
	struct gale_lease *lease;

	if (!packet || !settings)
		return false;
	lease = bpf_map_lookup_elem(&address_leases, &packet->key.destination);
	if (!lease || !(lease->flags & GALE_LEASE_SOURCE))
		return false;
	return source_index(settings, &packet->key.destination, packet->traits & PACKET_IPV6) < 0;
}

/* Like public_removed for a node's packet, whose flow was found. Returns the reason to refuse it, or 0 to let it go on. */
static __noinline int private_removed(struct __sk_buff *skb, struct packet *packet)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flow *flow;

	if (!packet || !args)
		return 0;
	flow = &args->found;
	if (service_find(&flow->source, flow->source_port, packet->key.protocol))
		return 0;
	if (flow->node_generation != GALE_GENERATION_ENDED && is_for_foreign_source())
		return 0;
	if (packet->key.protocol != IPPROTO_TCP) {
		flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_ENDED);
		return GALE_DROP_NODE_REFUSED;
	}
	if (!is_for_other_end(packet, flow)) {
		flow_give_up(flow);
		return GALE_DROP_NODE_REFUSED;
	}
	if (skb_make_reset(skb, packet))
		return GALE_DROP_REWRITE;
	packet->tcp_flags = TCP_RST | (packet->tcp_flags & TCP_ACK);
	return 0;
}

#endif
