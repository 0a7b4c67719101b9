/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Records of L2 and L3 flows. Their words in flow_nodes have neither addresses nor times, so services that log have an entry in log_direct
 * too. Whoever deletes an entry writes its record: the client's FIN or reset here, and user space after the idle timeout.
 */
#ifndef GALELB_LOG_DIRECT_H
#define GALELB_LOG_DIRECT_H

#include "flows/flow_nodes.h"
#include "flows/log.h"
#include "packets/parsed.h"

/*
 * Notes what is known of the flow of the packet that has arrived, before flow_node changes that. A copy counts like a word.
 * Reads the parsed packet. Writes args->direct.hash and direct_known.
 */
__attribute__((noinline)) int log_direct_begin(__u32 kind, __u32 ring_hash)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_node_set *set;
	__u32 index;
	__u64 hash;

	if (!packet || !args)
		return 0;
	hash = known_hash(packet, kind, ring_hash);
	args->direct.hash = hash;
	args->direct_known = 0;
	set = flow_node_set(packet, hash);
	if (!set)
		return 0;
	for (int i = 0; i < FLOW_NODE_WAYS; i++) {
		if (set->known[i] >> 32 == hash >> 32 && set->known[i] & KNOWN_STATE) {
			args->direct_known = set->known[i] & KNOWN_STATE;
			return 0;
		}
	}
	index = copy_set_index(packet, hash);
	set = bpf_map_lookup_elem(&node_copies, &index);
	if (!set)
		return 0;
	for (int i = 0; i < FLOW_NODE_WAYS; i++) {
		if (set->known[i] >> 32 == hash >> 32 && set->known[i] & COPY_ROUNDS) {
			args->direct_known = set->known[i] & COPY_CLOSED ? KNOWN_ENDING : KNOWN_SETTLED;
			return 0;
		}
	}
	return 0;
}

/*
 * Writes the record of a flow, with the key of the packet that has arrived.
 * Reads the parsed packet and args->record.flow. Completes args->record.
 */
__attribute__((noinline)) int log_direct_end(__u32 cause)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);

	if (!packet || !args || args->record.flow.state == GALE_FLOW_CLOSED)
		return 0;
	args->record.key = packet->key;
	args->record.cause = cause;
	return log_write(&args->record);
}

static __always_inline __u32 direct_closing_cause(const struct packet *packet)
{
	return packet->tcp_flags & TCP_RST ? GALE_CAUSE_CLIENT_RESET : GALE_CAUSE_CLOSED;
}

static __always_inline __u8 direct_confirmed_state(const struct packet *packet)
{
	return packet->key.protocol == IPPROTO_TCP ? GALE_FLOW_ESTABLISHED : GALE_FLOW_UDP;
}

/*
 * Handles a packet without an entry. The first packet of a flow is an attempt. A later one belongs to a flow that was beyond the budget,
 * has come from another replica, or is older than the setting.
 * Reads the parsed packet, args->direct.hash and direct_known. Overwrites args->direct.flow and record.
 */
__attribute__((noinline)) int log_direct_open(__u32 service_id, __u32 node_index)
{
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flow *flow;
	void *table;

	if (!packet || !args || !node)
		return 0;
	flow = &args->direct.flow;
	if (is_syn(packet) || !args->direct_known) {
		if (!is_opening(packet) || !log_spend(service_id))
			return 0;
		flow->state = packet->key.protocol == IPPROTO_TCP ? GALE_FLOW_SYN_RECEIVED : GALE_FLOW_UDP_ONE_WAY;
	} else if (args->direct_known == KNOWN_ENDING) {
		return 0;
	} else {
		flow->state = direct_confirmed_state(packet);
	}
	flow->source = packet->key.source;
	flow->source_port = packet->key.source_port;
	flow->destination = node->address;
	flow->destination_port = packet->key.destination_port;
	flow->node_generation = node->generation;
	flow->node_index = node_index;
	flow->service_id = service_id;
	flow->created_ms = clock_ms();
	flow->last_seen_ms = flow->created_ms;
	if (packet->tcp_flags & (TCP_FIN | TCP_RST)) {
		args->record.flow = *flow;
		return args->direct_known == KNOWN_SETTLED && log_direct_end(direct_closing_cause(packet));
	}
	table = log_lookup(&log_direct);
	if (table && bpf_map_update_elem(table, &packet->key, &args->direct, BPF_ANY) && flow_is_half_open(flow))
		log_count_lost(GALE_LOG_LOST_FULL);
	return 0;
}

/* An attempt that turns out to be a connection costs nothing. */
static __always_inline void log_refund(__u32 service_id)
{
	struct gale_log_state *state = log_lookup(&log_state);

	if (state)
		state->spent_until_ms[log_index(service_id)]--;
}

/*
 * Follows the flow of the packet that has arrived, and that goes to this node.
 * Reads the parsed packet, and args->direct.hash and direct_known from log_direct_begin. Overwrites args->direct.flow and record.
 */
__attribute__((noinline)) int log_direct_packet(__u32 service_id, __u32 node_index)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	void *table = log_lookup(&log_direct);
	struct gale_flow *flow;
	int has_moved;

	if (!packet || !args || !table)
		return 0;
	if (is_explaining() || packet->traits & PACKET_FRAGMENT_LATER)
		return 0;
	flow = bpf_map_lookup_elem(table, &packet->key);
	if (!flow)
		return log_direct_open(service_id, node_index);
	has_moved = flow->node_index != node_index;
	if (flow->state == GALE_FLOW_SYN_RECEIVED && is_syn(packet)) {
		flow->last_seen_ms = clock_ms();
		return has_moved && log_direct_open(service_id, node_index);
	}
	if (flow_is_half_open(flow) && !(packet->tcp_flags & TCP_RST)) {
		flow->state = direct_confirmed_state(packet);
		log_refund(service_id);
	}
	if (!has_moved && !is_syn(packet) && !(packet->tcp_flags & (TCP_FIN | TCP_RST))) {
		flow->last_seen_ms = clock_ms();
		return 0;
	}
	args->record.flow = *flow;
	if (!is_opening(packet) && !(packet->tcp_flags & (TCP_FIN | TCP_RST))) {
		/* The other node resets the connection. The entry stays, so that further segments do not begin another one. */
		flow->state = GALE_FLOW_CLOSED;
		return log_direct_end(GALE_CAUSE_MOVED);
	}
	if (!bpf_map_delete_elem(table, &packet->key))
		log_direct_end(has_moved ? GALE_CAUSE_MOVED : direct_closing_cause(packet));
	return is_opening(packet) && log_direct_open(service_id, node_index);
}

#endif
