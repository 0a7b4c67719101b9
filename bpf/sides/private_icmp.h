/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* ICMP errors on the private side. They are about packets to a node, and go to the client that sent them. */
#ifndef GALELB_PRIVATE_ICMP_H
#define GALELB_PRIVATE_ICMP_H

#include <linux/pkt_cls.h>
#include "packets/icmp.h"
#include "services/node.h"
#include "sides/private_route.h"
#include "sides/public_icmp.h"
#include "forwarding/refused_syn.h"
#include "packets/stats.h"

static __always_inline int private_exit(const struct packet *packet, __u32 reason, int verdict)
{
	count_reason(reason, packet->ip_length);
	return verdict;
}

/*
 * The packet's own checksums change with the data that they cover. So a checksum over the whole packet (CHECKSUM_COMPLETE) stays valid,
 * except for the hop limit. ICMP never has a partial checksum.
 */
static __noinline int private_icmp(struct __sk_buff *skb, struct packet *packet)
{
	struct gale_config *settings = config_lookup();
	struct icmp_header *icmp;
	struct packet *quoted = parsed_packet(PARSED_QUOTED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flow *flow;
	void *data, *end;
	__u64 diff = 0;
	int is_error, has_quote, nobody, reason;

	if (!settings || !packet)
		return TC_ACT_OK;
	if (!args || !quoted)
		return TC_ACT_OK;
	if (has_stopped(settings))
		return private_exit(packet, GALE_PASS_NOT_OURS, TC_ACT_OK);
	if (packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER) || skb_pull(skb, ICMP_PULL_LENGTH))
		return private_exit(packet, GALE_PASS_NOT_OURS, TC_ACT_OK);
	data = (void *)(long)skb->data;
	end = (void *)(long)skb->data_end;
	icmp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	quoted->traits = packet->traits & PACKET_IPV6;
	is_error = (void *)(icmp + 1) <= end && icmp_is_whole(packet) && icmp_is_error(packet, icmp->type);
	has_quote = is_error && packet->ip_length <= skb->len - packet->l3_offset && !parse_quote(data, end, packet, quoted);
	if (!has_quote || !address_equal(&quoted->key.destination, &packet->key.destination))
		return private_exit(packet, GALE_PASS_NOT_OURS, TC_ACT_OK);
	flow = &args->found;
	if (find_quoted(args, quoted, GALE_FLOW_REVERSE))
		return private_exit(packet, GALE_PASS_NOT_OURS, TC_ACT_OK);
	if (packet->ttl <= 1)
		return private_exit(packet, GALE_DROP_TTL, TC_ACT_SHOT);
	reason = quoted->key.protocol == IPPROTO_TCP && icmp_is_unreachable(packet, icmp) ? refusal_follow(skb, flow) : 0;
	if (reason)
		return reason == GALE_ANSWERED_REFUSAL ? refused_syn_send(skb, packet) : private_exit(packet, reason, TC_ACT_SHOT);
	nobody = quoted->key.protocol == IPPROTO_UDP && icmp_is_port_unreachable(packet, icmp) &&
		 address_equal(&packet->key.source, &quoted->key.source);
	if (translate_quote(data, end, quoted, flow, &diff) || translate_error(data, end, packet, flow, diff) ||
	    skb_make_frame(skb, packet))
		return private_exit(packet, GALE_DROP_REWRITE, TC_ACT_SHOT);
	/*
	 * The node reports that nobody listens. End the flow, so that the client's next packets follow the ring instead of staying there
	 * forever.
	 */
	if (nobody) {
		count_handshake(flow->service_id, flow->node_index, STEP_REFUSED);
		flow_end_datagrams(FLOW_ARGS_PACKET, flow->state, flow->node_generation);
	}
	if (packet->traits & PACKET_IPV6)
		bpf_csum_update(skb, csum_hop_limit_diff());
	return redirect_to_client(skb, settings, flow, route_to_client(settings, flow), GALE_RETURNED_ICMP, packet->ip_length);
}

#endif
