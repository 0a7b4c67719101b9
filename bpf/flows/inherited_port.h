/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * A source port that was taken from another flow, which the node may still know. It then answers about every other SYN with an ACK, and a
 * reset makes it forget the port.
 *
 * An open connection answers with the same ACK. So the replica acts only if both sides had closed the former flow. It then sends
 * the reset, and the SYN again. Otherwise the ACK goes to the client, which does both. Some nodes ignore such resets (tcp_rfc1337 = 1), so
 * that only another port helps.
 */
#ifndef GALELB_INHERITED_PORT_H
#define GALELB_INHERITED_PORT_H

#include "flows/handshakes.h"
#include "flows/silence.h"
#include "flows/stored_syns.h"
#include "packets/parsed.h"
#include "packets/reset.h"

enum {
	IGNORES_RESETS_MS = 600000, /* then the node gets another chance */
	SYN_REACH = 1 << 17,	    /* the data of a SYN, and the window of the node's SYN/ACK */
};

static __always_inline bool node_ignores_resets(const struct gale_node_ports *ports, __u32 now_ms)
{
	return ports->ignored_reset_ms && ms_since(ports->ignored_reset_ms, now_ms) < IGNORES_RESETS_MS;
}

/*
 * Returns the enum kept_mark for the SYN of the flow in opening, beside KEPT_WHOLE. The replica may reset a port that was taken from a
 * closed connection. While flows are being moved here, a later connection at that port may be still to come. A client with a cookie can
 * answer no ACK itself, so the replica resets any port that its flow has inherited.
 */
static __always_inline __u16 inherited_port_mark(const struct flow_opening *opening, const struct flow_args *args)
{
	struct gale_config *settings;

	if (likely(!(opening->flow.port_status & PORT_INHERITED)) || !(args->search.was_closed || opening->packet.traits & PACKET_COOKIE))
		return KEPT_REFUSAL_ONLY;
	settings = config_lookup();
	return settings && !(settings->flags & GALE_CONFIG_MOVING) ? 0 : KEPT_REFUSAL_ONLY;
}

/*
 * Keeps the SYN that has arrived. Its flow was found last.
 * Reads the parsed packet, opening->packet, flow and half_open, and args->key, slot, version, port_index and search.was_closed.
 */
__attribute__((noinline)) int syn_keep_global(struct public_md *ctx)
{
	struct cpu_memory *memory = cpu_memory();
	struct flow_opening *opening;
	struct flow_args *args;
	struct packet *packet;
	bool is_first;
	__u32 marks;
	void *tcp;

	if (!memory)
		return 0;
	packet = &memory->parsed[PARSED_ARRIVED];
	args = &memory->args[FLOW_ARGS_PACKET];
	opening = &memory->opening;
	marks = inherited_port_mark(opening, args);
	is_first = !opening->half_open || !marks;
	if (packet->ip_length == length_before_data(packet) && segment_can_replace(packet))
		marks |= KEPT_WHOLE;
	if (public_pull(ctx, packet->l4_offset + packet->tcp_data_offset))
		return 0;
	tcp = (void *)(long)ctx->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	if (likely(is_first))
		kept_syn_store(args, tcp, (void *)(long)ctx->data_end, marks);
	else
		kept_syn_replace(args, tcp, (void *)(long)ctx->data_end, marks);
	return 0;
}

/* Follows a client's segment with a SYN, once its options are those that the node gets. */
static __always_inline void syn_keep(struct public_md *ctx, const struct packet *packet, const struct gale_flow *flow)
{
	if (flow->state == GALE_FLOW_SYN_SENT && is_syn(packet) && !is_explaining())
		syn_keep_global(ctx);
}

/*
 * Sends the node a reset for the ACK that has arrived, and turns that ACK into the kept SYN of the flow that was found last. Returns
 * GALE_ANSWERED_TIME_WAIT, GALE_DROP_REWRITE, or 0 if the ACK is unchanged.
 * Reads the parsed packet, and args->found, slot, version and port_index.
 */
__attribute__((noinline)) int inherited_port_repeat_syn(struct __sk_buff *skb)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct segment *segment;
	struct kept_syn syn;
	struct tcphdr *tcp;

	if (!packet || !args)
		return 0;
	tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(tcp);
	if ((void *)(tcp + 1) > end || !kept_syn_take(args, &syn))
		return 0;
	/* Such an ACK may be of the new connection, or its reset could end that one. */
	if (bpf_ntohl(tcp->ack_seq) - bpf_ntohl(syn.sequence) - 1 < SYN_REACH)
		return 0;
	segment = reset_prepare(packet, data, end);
	if (!segment || skb_segment_write(skb) || (int)bpf_clone_redirect(skb, skb->ifindex, 0) < 0)
		return GALE_DROP_REWRITE;
	kept_syn_build(&syn, segment);
	return skb_segment_write(skb) ? GALE_DROP_REWRITE : GALE_ANSWERED_TIME_WAIT;
}

/*
 * Answers a node's segment in place of the client, if it is the first answer to a SYN that was kept. Its flow was found last. Returns the
 * same as inherited_port_repeat_syn.
 */
static __always_inline int inherited_port_clear(struct __sk_buff *skb, const struct packet *packet, const struct gale_flow *flow,
						__u32 now_ms)
{
	struct gale_node_ports *ports;
	int reason;

	if (flow->state != GALE_FLOW_SYN_SENT || (flow->node_progress & (PORT_MASK | SYN_OTHER_REPLY)) != PORT_INHERITED)
		return 0;
	if (packet->tcp_flags != TCP_ACK || packet->ip_length > length_before_data(packet) || !segment_can_replace(packet))
		return 0;
	ports = node_ports_lookup(flow->node_index);
	if (!ports || node_ignores_resets(ports, now_ms) || is_explaining())
		return 0;
	reason = inherited_port_repeat_syn(skb);
	if (!reason)
		return 0;
	trace_service(flow->service_id);
	/* If the flow has just gone, its port may be another client's. */
	if (flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->node_progress | PORT_RESET | SYN_OTHER_REPLY, now_ms))
		return GALE_DROP_REWRITE;
	return reason;
}

/* Follows the node's SYN/ACK for a flow in SYN_SENT. */
static __always_inline void inherited_port_note_accepted(const struct gale_flow *flow, __u32 now_ms)
{
	struct gale_node_ports *ports = (flow->port_status & PORT_MASK) == PORT_RESET ? node_ports_lookup(flow->node_index) : NULL;

	if (ports && ports->obeyed_reset_ms != now_ms)
		ports->obeyed_reset_ms = now_ms;
}

/* Handles the node's answer without data to the SYN of the flow that was found last. */
static __always_inline void inherited_port_is_known(const struct packet *packet, const struct gale_flow *flow, __u32 now_ms)
{
	__u32 age_ms = ms_since(flow->created_ms, now_ms);
	struct gale_node_ports *ports;

	if (!(flow->syn_status & SYN_OTHER_REPLY) || age_ms < SYN_REPEAT_MS) {
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->syn_status | SYN_OTHER_REPLY, now_ms);
		return;
	}
	ports = (flow->port_status & PORT_MASK) == PORT_RESET ? node_ports_lookup(flow->node_index) : NULL;
	/* If the node has obeyed other resets meanwhile, this one was only lost. */
	if (ports && packet->tcp_flags == TCP_ACK && ms_since_event(ports->obeyed_reset_ms, now_ms) > age_ms)
		ports->ignored_reset_ms = now_ms | 1;
	flow_abandon(FLOW_ARGS_PACKET);
}

/*
 * Handles the client's packet in opening, after such an answer. Returns whether it needs a new flow with another port.
 * Reads opening->packet and flow. May change or delete the flow at args->slot.
 */
__attribute__((noinline)) int_bool inherited_port_is_left(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_node_ports *ports;
	__u32 now_ms = clock_ms();

	if (!opening)
		return false;
	if (opening->packet.tcp_flags & TCP_RST) {
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, opening->flow.port_status | PORT_RESET, now_ms);
		return false;
	}
	ports = node_ports_lookup(opening->flow.node_index);
	if (!(opening->packet.tcp_flags & TCP_SYN) || !ports)
		return false;
	return node_ignores_resets(ports, now_ms) && !flow_abandon(FLOW_ARGS_PACKET);
}

static __always_inline bool flow_leaves_port(const struct gale_flow *flow)
{
	if (unlikely(flow->state == GALE_FLOW_SYN_SENT && flow->port_status & PORT_INHERITED && flow->syn_status & SYN_OTHER_REPLY))
		return inherited_port_is_left();
	return false;
}

/*
 * Handles a node's SYN/ACK without a flow, which opens a connection of the host. If a closed flow had that port before it was evicted, its
 * word of flow_ports is no longer true.
 * Reads args->key.
 */
__attribute__((noinline)) int inherited_port_forget(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	struct port_candidates candidates;
	__u64 *word, found;
	__u32 port_index;

	if (!args || !settings || is_explaining())
		return 0;
	port_candidates(settings, &args->key, &candidates);
#pragma clang loop unroll(disable)
	for (int n = 0; n < PORT_CANDIDATES; n++) {
		port_index = port_candidate(&candidates, n);
		word = bpf_map_lookup_elem(&flow_ports, &port_index);
		found = word ? *(volatile __u64 *)word : 0;
		if (port_has_tag(found, candidates.tag))
			return port_was_closed(found, port_index) ? port_replace(port_index, found, 0) : 0;
	}
	return 0;
}

#endif
