/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * A SYN that its node refuses, with a reset or an ICMP error. The replica withdraws the flow, opens one to another node, and turns the
 * refusal into the SYN that it has kept (flows/stored_syns.h). The client notices nothing. Without a whole SYN, it drops the refusal, and
 * the client's next SYN goes to another node.
 */
#ifndef GALELB_REFUSED_SYN_H
#define GALELB_REFUSED_SYN_H

#include <linux/pkt_cls.h>
#include "flows/flow_open.h"
#include "forwarding/rewrite.h"

/*
 * Returns whether the reset or ICMP error that has arrived refuses the kept SYN of the flow that was found last, and can be replaced by it.
 * Reads the parsed packet, and args->found, slot, version and port_index. Writes the SYN to segment of cpu_memory, without its addresses.
 */
__attribute__((noinline)) int_bool refused_syn_recall(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED), *quoted = parsed_packet(PARSED_QUOTED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct segment *segment = packet ? segment_for_sender(packet) : NULL;
	struct kept_syn syn;
	__u32 offset, is_reset;
	__be32 number;

	if (!segment || !quoted || !args)
		return false;
	is_reset = packet->key.protocol == IPPROTO_TCP;
	if (!segment_can_replace(packet) || (is_reset && !(packet->tcp_flags & TCP_ACK)))
		return false;
	offset = is_reset ? packet->l4_offset + offsetof(struct tcphdr, ack_seq) : quoted->l4_offset + offsetof(struct tcphdr, seq);
	if (bpf_skb_load_bytes(skb, offset, &number, sizeof(number)) || !kept_syn_read(args, &syn))
		return false;
	kept_syn_build(&syn, segment);
	return syn.marks & KEPT_WHOLE && bpf_ntohl(number) == bpf_ntohl(syn.sequence) + is_reset;
}

/* Whether the service is still the one for which the SYN of a flow was prepared, and this replica may open flows at its address. */
static __always_inline bool refused_syn_may_open(const struct flow_opening *opening, const struct gale_config *settings,
						 const struct gale_flow *flow)
{
	const struct gale_service *service = &opening->service;

	if (service->forwarding != GALE_FORWARD_L4 || service->service_id != flow->service_id || is_explaining())
		return false;
	if (!(service->flags & GALE_SERVICE_PROXY) != !(flow->direction & GALE_PROXY_HEADER))
		return false;
	return !(settings->flags & GALE_CONFIG_LEASES) || !lease_refuses(&opening->packet);
}

/*
 * Whether the replica itself tries a node. That takes only a round trip, so one that has refused others may be tried too: it may be back
 * from a restart. Not if it has refused since the flow began, because that may have been this SYN.
 */
static __always_inline bool refused_syn_may_try(__u32 doubt, __u32 flow_age_ms)
{
	return doubt < DOUBT_FULL || (doubt >= DOUBT_REFUSING && (__u64)doubt + flow_age_ms + SKEW_MAX_MS < DOUBT_REFUSES_NOW);
}

/*
 * Handles a node's refusal of the flow in SYN_SENT that was found last. Returns 0 if the client must get it, GALE_DROP_NODE_REFUSED, or
 * GALE_ANSWERED_REFUSAL if refused_syn_send must follow.
 * Reads args->found, slot, version, port_index and has_cookie. Writes opening->packet, service, node_index, moves and half_open, and
 * args->cookie. Overwrites args->record and change.
 */
__attribute__((noinline)) int refused_syn_decide(struct __sk_buff *skb)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_cookie_flow *cookie;
	struct gale_service *service;
	struct gale_flow_key *key;
	struct gale_flow *flow;
	bool is_repeated;
	__u32 moves;
	int other;

	if (!args || !opening || !settings)
		return 0;
	flow = &args->found;
	key = &opening->packet.key;
	silence_note_refusal(flow->node_index, flow->service_id, clock_ms());
	flow_reverse_key(flow, IPPROTO_TCP, key);
	service = service_find(&key->destination, key->destination_port, IPPROTO_TCP);
	moves = (flow->syn_status >> SYN_MOVES_SHIFT) + 1;
	if (!service || moves >= SYN_NODES_MAX)
		return 0;
	opening->service = *service;
	other = choose_other(key, &opening->service, settings, flow->node_index);
	if (other < 0)
		return 0;
	is_repeated = refused_syn_may_try(other_doubt(other), ms_since(flow->created_ms, clock_ms())) &&
		      refused_syn_may_open(opening, settings, flow) && refused_syn_recall(skb);
	if (!is_repeated) {
		if (other_is_doubtful(other))
			return 0;
		flow_advance_now(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->syn_status | SYN_REFUSED);
		return GALE_DROP_NODE_REFUSED;
	}
	open_at(opening, other_node(other), moves);
	opening->half_open = 0; /* in a flood, it does not count as repeated by a real client */
	opening->packet.traits = address_is_ipv4(&key->source) ? 0 : PACKET_IPV6;
	cookie = args->has_cookie ? cookie_flow(args->slot) : NULL;
	if (cookie) {
		args->cookie = *cookie;
		opening->packet.traits |= PACKET_COOKIE;
	}
	/* If the client repeats its SYN or the node accepts one at this moment, the one that changes the flow first decides. */
	return flow_withdraw(FLOW_ARGS_PACKET, IPPROTO_TCP, GALE_CAUSE_MOVED) ? GALE_DROP_NODE_REFUSED : GALE_ANSWERED_REFUSAL;
}

/* The same for a flow in any state. */
static __always_inline int refusal_follow(struct __sk_buff *skb, const struct gale_flow *flow)
{
	return flow->state == GALE_FLOW_SYN_SENT ? refused_syn_decide(skb) : 0;
}

/*
 * Opens the flow that refused_syn_decide has prepared. 0, or the reason why not. Then the client's next SYN begins anew.
 * Reads opening->packet, service, node_index, moves and is_kept, and args->cookie. Writes opening->flow, and args->key, slot, version and
 * port_index. Overwrites opening->now_ms, and what source_choose writes.
 */
__attribute__((noinline)) int refused_syn_open(void)
{
	struct flow_opening *opening = flow_opening();
	int reason;

	if (!opening)
		return GALE_DROP_NO_FLOW;
	opening->now_ms = clock_ms();
	reason = flow_create(opening, &opening->packet, &opening->service, &opening->flow);
	if (reason == GALE_DROP_PORTS)
		silence_note_exhausted(opening->node_index);
	if (reason)
		return reason;
	flow_note_created(&opening->packet, &opening->flow);
	if (opening->service.extras & GALE_EXTRA_PERSISTENCE)
		client_follow(opening, opening->node_index);
	return 0;
}

/*
 * Keeps the SYN in segment of cpu_memory for the flow in opening, and replaces the packet that has arrived by it. Returns the interface of
 * the flow's node, or 0.
 * Reads the parsed packet, opening->packet and flow, and args->key, slot, version, port_index and search.was_closed.
 */
__attribute__((noinline)) int refused_syn_write(struct __sk_buff *skb)
{
	struct segment *segment = field_at(cpu_memory(), offsetof(struct cpu_memory, segment));
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_opening *opening = flow_opening();
	struct gale_next_hop *hop;
	struct gale_flow *flow;

	if (!segment || !packet)
		return 0;
	if (!args || !opening)
		return 0;
	kept_syn_store(args, segment->words, segment->words + SEGMENT_WORDS, inherited_port_mark(opening, args) | KEPT_WHOLE);
	flow = &opening->flow;
	segment->key.source = flow->source;
	segment->key.destination = flow->destination;
	segment->key.source_port = flow->source_port;
	segment->key.destination_port = flow->destination_port;
	hop = next_hop_lookup(flow->node_index);
	if (!hop || skb_segment_write(skb))
		return 0;
	if (skb_make_frame(skb, packet) || skb_send_framed(skb, packet, hop))
		return 0;
	count_to_node(flow->service_id, flow->node_index, 1, segment_l4_offset(segment) - segment->l3_offset + segment->length);
	return hop->ifindex;
}

/* Follows GALE_ANSWERED_REFUSAL. Counts the refusal, and returns its verdict. */
static __always_inline int refused_syn_send(struct __sk_buff *skb, const struct packet *packet)
{
	int ifindex = refused_syn_open() ? 0 : refused_syn_write(skb);

	count_reason(ifindex ? GALE_ANSWERED_REFUSAL : GALE_DROP_NODE_REFUSED, packet->ip_length);
	return ifindex ? bpf_redirect(ifindex, 0) : TC_ACT_SHOT;
}

#endif
