/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * A source port that was taken from another flow, which the node may still know. It then answers about every other SYN with an ACK, and a
 * reset makes it forget the port.
 *
 * An open connection answers with the same ACK. So the replica acts only if both sides had closed the former flow. It then sends
 * the reset, and the SYN again. Otherwise the ACK goes to the client, which does both. Some nodes ignore such resets (tcp_rfc1337 = 1), or
 * drop the SYN in silence (FreeBSD). Only another port helps then, which the client's repeated SYN gets.
 */
#ifndef GALELB_INHERITED_PORT_H
#define GALELB_INHERITED_PORT_H

#include "flows/handshakes.h"
#include "flows/silence.h"
#include "flows/source_ports.h"
#include "flows/stored_syns.h"
#include "flows/stray.h"
#include "packets/parsed.h"
#include "packets/reset.h"

enum {
	IGNORED_RESETS = 3,	    /* in a row, until a node counts as one that ignores them. Also the mask of their count */
	IGNORED_RESETS_MS = 600000, /* older ones do not count */
	RESET_TRIAL_MS = 1000,	    /* such a node still gets one reset in this time */
	SYN_REACH = 1 << 17,	    /* the data of a SYN, and the window of the node's SYN/ACK */
	SEEK_TRIES = 16,	    /* half of the ports in TIME_WAIT fit a SYN */
};

static __always_inline __u32 ignored_resets(const struct gale_node_ports *ports, __u32 now_ms)
{
	return ms_since(ports->ignored_reset_ms, now_ms) < IGNORED_RESETS_MS ? ports->ignored_reset_ms & IGNORED_RESETS : 0;
}

static __always_inline void ignored_resets_set(struct gale_node_ports *ports, __u32 count, __u32 now_ms)
{
	if (!is_explaining())
		ports->ignored_reset_ms = (now_ms & ~IGNORED_RESETS) | (count < IGNORED_RESETS ? count : IGNORED_RESETS);
}

static __always_inline bool node_ignores_resets(const struct gale_node_ports *ports, __u32 now_ms)
{
	return ignored_resets(ports, now_ms) == IGNORED_RESETS && ms_since(ports->ignored_reset_ms, now_ms) < RESET_TRIAL_MS;
}

/* Follows a SYN that is sent behind a reset. If that was a trial, the next one has to wait. */
static __always_inline void node_note_reset(struct gale_node_ports *ports, __u32 now_ms)
{
	if (ignored_resets(ports, now_ms) == IGNORED_RESETS)
		ignored_resets_set(ports, IGNORED_RESETS, now_ms);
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
	node_note_reset(ports, now_ms);
	/* If the flow has just gone, its port may be another client's. */
	if (flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->node_progress | PORT_RESET | SYN_OTHER_REPLY, now_ms))
		return GALE_DROP_REWRITE;
	return reason;
}

/* Follows the node's SYN/ACK for a flow in SYN_SENT. */
static __always_inline void inherited_port_note_accepted(const struct gale_flow *flow, __u32 now_ms)
{
	struct gale_node_ports *ports = (flow->port_status & PORT_MASK) == PORT_RESET ? node_ports_lookup(flow->node_index) : NULL;

	if (ports && (ports->obeyed_reset_ms != now_ms || ports->ignored_reset_ms)) {
		ports->obeyed_reset_ms = now_ms;
		ports->ignored_reset_ms = 0;
	}
}

/* Handles the node's answer without data to the SYN of the flow that was found last. */
static __always_inline void inherited_port_is_known(const struct gale_flow *flow, __u32 now_ms)
{
	flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->syn_status | SYN_OTHER_REPLY, now_ms);
}

/* Handles the client's reset for such an answer. PORT_RESET without SYN_OTHER_REPLY says that no SYN has followed yet. */
static __always_inline void inherited_port_note_reset(const struct gale_flow *flow, __u32 now_ms)
{
	if ((flow->node_progress & (PORT_MASK | SYN_OTHER_REPLY)) == (PORT_INHERITED | SYN_OTHER_REPLY))
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, (flow->node_progress | PORT_RESET) & ~SYN_OTHER_REPLY, now_ms);
}

/*
 * Handles the client's further SYN in opening, whose node has not accepted the last one at an inherited port. Returns whether it needs
 * another port.
 * Reads opening->service and flow. May change the flow at args->slot, and then writes opening->flow too.
 */
__attribute__((noinline)) int_bool inherited_port_is_left(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_node_ports *ports;
	struct gale_silence *silence;
	__u32 now_ms = clock_ms(), age_ms;
	struct gale_flow *flow;

	if (!opening)
		return false;
	flow = &opening->flow;
	ports = node_ports_lookup(flow->node_index);
	silence = silence_lookup(flow->node_index);
	if (!ports || !silence)
		return false;
	if ((flow->node_progress & (PORT_MASK | SYN_OTHER_REPLY)) == PORT_RESET) {
		flow->syn_status |= SYN_OTHER_REPLY;
		if (node_ignores_resets(ports, now_ms))
			return true;
		node_note_reset(ports, now_ms);
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->syn_status, now_ms);
		return false;
	}
	age_ms = ms_since(flow->created_ms, now_ms);
	if (age_ms < SYN_REPEAT_MS)
		return flow->syn_status & SYN_OTHER_REPLY && node_ignores_resets(ports, now_ms);
	/* If the node has obeyed other resets meanwhile, this one was only lost. */
	if ((flow->port_status & PORT_MASK) == PORT_RESET && ms_since_event(ports->obeyed_reset_ms, now_ms) > age_ms)
		ignored_resets_set(ports, ignored_resets(ports, now_ms) + 1, now_ms);
	/* With persistence, a client leaves a dead node by the age of its flow. */
	if (!(opening->service.extras & GALE_EXTRA_PERSISTENCE) || flow->syn_status & SYN_OTHER_REPLY)
		return true;
	return age_ms >= SYN_PERSISTENT_MS || ms_since_event(silence->answered_ms, now_ms) <= age_ms;
}

static __always_inline bool flow_has_inherited_port(const struct gale_flow *flow)
{
	return unlikely(flow->state == GALE_FLOW_SYN_SENT && flow->port_status & PORT_INHERITED);
}

/* Returns the word of flow_ports for the key of a node's packet, or 0. Writes its index to args->port_index. */
static __always_inline __u64 port_find(const struct gale_config *settings, struct flow_args *args, const struct gale_flow_key *key)
{
	struct port_candidates candidates;
	__u64 *word, found;

	port_candidates(settings, key, &candidates);
#pragma clang loop unroll(disable)
	for (int n = 0; n < PORT_CANDIDATES; n++) {
		args->port_index = port_candidate(&candidates, n);
		word = bpf_map_lookup_elem(&flow_ports, &args->port_index);
		found = word ? *(volatile __u64 *)word : 0;
		if (port_has_tag(found, candidates.tag))
			return found;
	}
	return 0;
}

/*
 * Whether the SYN in opening can have the port at a cursor, and its node would accept it there. In TIME_WAIT, every system accepts a SYN
 * beyond the last FIN of the former client (RFC 1122, 4.2.2.13). A wrong guess costs no more than a random port.
 * Reads opening->node_index and syn_number, and args->flow. Overwrites the source of args->flow, args->other_key and port_index.
 */
__attribute__((noinline)) int_bool inherited_port_fits(__u32 cursor)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_next_hop *hop = opening ? next_hop_lookup(opening->node_index) : NULL;
	struct closing_set *closed;
	__u32 index;
	__u64 word;

	if (!args || !settings || !hop)
		return false;
	if (!source_select(settings, hop, cursor, &args->flow))
		return false;
	flow_reverse_key(&args->flow, IPPROTO_TCP, &args->other_key);
	word = port_find(settings, args, &args->other_key);
	if (!word)
		return true;
	if (word >> PORT_MARK_SHIFT != GALE_PORT_ENDED || !port_is_reusable(settings, word, args->port_index, clock_ms(), CLAIM_TAKEN))
		return false;
	index = args->port_index % CLOSING_FLOWS;
	closed = bpf_map_lookup_elem(&closings, &index);
	return !closed || !closed->of[GALE_FLOW_FORWARD]->tag || (__s32)(opening->syn_number - closed->of[GALE_FLOW_FORWARD]->end) > 1;
}

/*
 * Advances the cursor of the node in opening to just before a port that fits its SYN, if one is near.
 * Reads opening->packet, service and node_index. Overwrites args->key, flow, search.cursor and search.candidates.
 */
__attribute__((noinline)) int inherited_port_seek(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_next_hop *hop;
	struct gale_node *node;
	__u32 *stored;

	if (!args || !opening || !settings)
		return 0;
	stored = bpf_map_lookup_elem(&source_cursors, &opening->node_index);
	node = node_lookup(opening->node_index);
	hop = next_hop_lookup(opening->node_index);
	if (!stored || !node || !hop)
		return 0;
	args->key = opening->packet.key;
	args->flow.destination = node->address;
	args->flow.destination_port = service_port_at(&opening->service, node, opening->packet.key.destination_port);
	args->search.candidates = source_candidates(settings, hop, address_is_ipv4(&node->address));
	args->search.cursor = *stored;
	if (!args->search.candidates || is_explaining())
		return 0;
#pragma clang loop unroll(disable)
	for (int tried = 0; tried < SEEK_TRIES; tried++) {
		if (inherited_port_fits((args->search.cursor + tried + 1) % args->search.candidates)) {
			*stored = args->search.cursor + tried;
			break;
		}
	}
	return 0;
}

/*
 * Handles a node's SYN/ACK without a flow, which opens a connection of the host. If a closed flow had that port before it was evicted, its
 * word of flow_ports is no longer true.
 * Reads args->key. Overwrites args->port_index.
 */
__attribute__((noinline)) int inherited_port_forget(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	__u64 word;

	if (!args || !settings || is_explaining())
		return 0;
	word = port_find(settings, args, &args->key);
	return word && port_was_closed(word, args->port_index) ? port_replace(args->port_index, word, 0) : 0;
}

#endif
