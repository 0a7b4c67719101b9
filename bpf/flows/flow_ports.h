/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Claims, marks and frees the source ports of flows, which are the words of flow_ports. */
#ifndef GALELB_FLOW_PORTS_H
#define GALELB_FLOW_PORTS_H

#include "flows/flow_share.h"

static __always_inline enum gale_port_mark port_mark(__u8 state)
{
	if (state_is_half_open(state))
		return GALE_PORT_HALF_OPEN;
	return state_may_lose_port(state) ? GALE_PORT_ENDED : GALE_PORT_HELD;
}

/* The state by which a flow keeps its slot and its port from others. An ended UDP flow keeps them only as a brief exchange does. */
static __always_inline __u8 slot_keeping_state(const struct gale_flow_slot *slot)
{
	return slot->protocol == IPPROTO_UDP && slot->state == GALE_FLOW_CLOSED ? GALE_FLOW_UDP_ONE_WAY : slot->state;
}

/* The word of flow_ports for the new flow in args. */
static __always_inline __u64 port_word(const struct flow_args *args, const struct port_candidates *candidates)
{
	return args->slot | candidates->tag | (__u64)port_mark(args->flow.state) << PORT_MARK_SHIFT;
}

/* Replaces a word of flow_ports, unless it has changed. Before 5.12, BPF has no instruction for that. */
static __always_inline int port_replace(__u32 port_index, __u64 expected, __u64 next)
{
	struct flow_lock *lock = flow_lock(port_index >> 3);
	__u64 *word = bpf_map_lookup_elem(&flow_ports, &port_index);
	int changed;

	if (!lock || !word)
		return -EINVAL;
	bpf_spin_lock(&lock->lock);
	changed = *(volatile __u64 *)word != expected;
	if (!changed)
		*(volatile __u64 *)word = next;
	bpf_spin_unlock(&lock->lock);
	return changed ? -EEXIST : 0;
}

/* Whether a new flow may take the port of a flow that is not half-open. */
static __always_inline int_bool port_is_reusable(const struct gale_config *settings, __u64 word, __u32 port_index, __u32 now_ms,
						 __u32 claim)
{
	__u32 slot_number = word, number = slot_number >> SLOT_BITS;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_flow_slot *slot;

	if (!set)
		return false;
	slot = slot_at(set, slot_number);
	if (!slot->protocol || slot->port_index != port_index)
		return true; /* another flow has that slot */
	if (slot_is_lingering(slot, now_ms, settings->timeout_ms[GALE_FLOW_FIN]))
		return true;
	if (claim == CLAIM_OWN)
		return slot->state == GALE_FLOW_TIME_WAIT || slot->state == GALE_FLOW_CLOSED;
	return slot->state == GALE_FLOW_TIME_WAIT && (__s32)(now_ms - slot->last_seen_ms) >= PORT_REUSE_DELAY_MS;
}

/* Whether both sides have closed the flow that a word of flow_ports names. See port_mark_evicted for one that has lost its slot. */
static __always_inline bool port_was_closed(__u64 word, __u32 port_index)
{
	struct gale_flow_slot *slot = word >> PORT_MARK_SHIFT == GALE_PORT_ENDED ? tally_slot((__u32)word) : NULL;

	return slot && (slot->port_index != port_index || slot->state == GALE_FLOW_TIME_WAIT);
}

enum { COST_CLAIM_SHIFT = 16 };

/*
 * The cost of taking a port with GALE_PORT_HALF_OPEN. 0 if no UDP flow may still get an answer there. Otherwise the enum flow_claim
 * that it needs, above the time for which it would still be kept.
 */
static __always_inline __u32 port_reuse_cost(const struct flow_args *args, __u64 word, __u32 port_index)
{
	__u32 slot_number = word, number = slot_number >> SLOT_BITS, claim = CLAIM_WAITING, age, seen_ms;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_flow_slot *slot;

	if (!set)
		return 0;
	slot = slot_at(set, slot_number);
	seen_ms = slot->last_seen_ms;
	if (slot->protocol && slot->port_index == port_index) {
		if (slot->protocol != IPPROTO_UDP)
			return 0;
		if (slot->node_datagrams > slot->client_datagrams)
			claim = CLAIM_ANSWERED;
	} else if (args->key.protocol != IPPROTO_UDP) {
		return 0;
	} else if (slot->protocol) {
		seen_ms = slot->created_ms; /* The flow was deleted or evicted before this one took its slot. */
	}
	age = ms_since(seen_ms, args->flow.last_seen_ms);
	return age < UDP_REPLY_WAIT_MS ? claim << COST_CLAIM_SHIFT | (UDP_REPLY_WAIT_MS - age) : 0;
}

enum { RESERVED_PORTS = 3 }; /* a mask: every fourth port */

/*
 * Whether a handshake keeps the port with GALE_PORT_HALF_OPEN from the SYN in args: if it is young, and at some ports from all first SYNs.
 * So a flood leaves old handshakes there, whose ports repeated SYNs can take. A renewed handshake is counted, and yields to a real client.
 */
static __always_inline bool port_is_protected(struct flow_args *args, __u64 word, __u32 port_index)
{
	__u32 slot_number = word, number = slot_number >> SLOT_BITS;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_flow_slot *slot;

	if (!set)
		return false;
	slot = slot_at(set, slot_number);
	if (!slot->protocol || slot->port_index != port_index)
		return false;
	if (!slot_is_handshake(slot) || slot_number == args->slot)
		return false;
	if (!slot_is_young(slot, args->flow.last_seen_ms))
		return args->syn == SYN_FIRST && (bpf_ntohs(slot->source_port) & RESERVED_PORTS) == RESERVED_PORTS;
	if (!slot_is_renewed(slot, args->flow.last_seen_ms))
		return true;
	args->crowd.renewed_ports++;
	return args->syn != SYN_PROVEN;
}

/*
 * Claims a source port for the reserved slot. The requested other_key is that of the node's packets. 0 with the port's index in args, or
 * -EEXIST. If it was that of another connection, port_status of the new flow says so. If it is or was that of a recent UDP flow, reuse_cost
 * in args does.
 * Reads args->other_key, key, flow, slot and syn. Writes args->port_index, search.reuse_cost, search.was_closed,
 * crowd.met_protected_port, crowd.renewed_ports, crowd.evicted_port and flow.port_status.
 */
__attribute__((noinline)) int port_claim_global(__u32 args_index, __u32 claim)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_config *settings = config_lookup();
	__u64 *word, found, expected = 0, victim = 0;
	__u32 port_index, free = 0, mark, cost, victim_index = 0;
	struct port_candidates candidates;
	int has_free = 0, syn_evicts;

	if (!settings || !args)
		return -EINVAL;
	args->search.reuse_cost = 0;
	port_candidates(settings, &args->other_key, &candidates);
#pragma clang loop unroll(disable)
	for (int n = 0; n < PORT_CANDIDATES; n++) {
		port_index = port_candidate(&candidates, n);
		word = bpf_map_lookup_elem(&flow_ports, &port_index);
		if (!word)
			return -EINVAL;
		found = *(volatile __u64 *)word;
		mark = found >> PORT_MARK_SHIFT;
		if (port_has_tag(found, candidates.tag)) {
			if (claim == CLAIM_FREE)
				return -EEXIST;
			if (mark != GALE_PORT_HALF_OPEN && !port_is_reusable(settings, found, port_index, args->flow.last_seen_ms, claim))
				return -EEXIST;
			has_free = 1;
			free = port_index;
			expected = found;
			break;
		}
		if (!found && !has_free) {
			has_free = 1;
			free = port_index;
		}
		if (mark != GALE_PORT_HALF_OPEN) {
			/* If the flow that ended was evicted, nothing else frees its word. */
			if (mark != GALE_PORT_ENDED || has_free || victim)
				continue;
			if (claim == CLAIM_FREE || !port_is_reusable(settings, found, port_index, args->flow.last_seen_ms, CLAIM_TAKEN))
				continue;
		}
		victim = found;
		victim_index = port_index;
	}
	if (!has_free) {
		if (claim == CLAIM_FREE || !victim)
			return -EEXIST;
		free = victim_index;
		expected = victim;
	}
	syn_evicts = args->syn && claim == CLAIM_TAKEN && expected >> PORT_MARK_SHIFT == GALE_PORT_HALF_OPEN;
	if (syn_evicts && port_is_protected(args, expected, free)) {
		args->crowd.met_protected_port = 1;
		return -EEXIST;
	}
	args->search.was_closed = 0;
	if (args->syn && has_free && expected) {
		if (claim != CLAIM_OWN)
			args->flow.port_status |= PORT_INHERITED;
		args->search.was_closed = port_was_closed(expected, free);
	}
	args->crowd.evicted_port = syn_evicts ? (__u32)expected + 1 : 0;
	/* A SYN that takes the very port of a half-open flow takes that of a SYN. */
	if (expected >> PORT_MARK_SHIFT == GALE_PORT_HALF_OPEN && (!has_free || args->key.protocol == IPPROTO_UDP)) {
		args->search.reuse_cost = port_reuse_cost(args, expected, free);
		if (has_free && args->search.reuse_cost >> COST_CLAIM_SHIFT > claim)
			return -EEXIST;
	}
	/* All candidates hold other ports. Another port would be no better, so this one takes the word with the lowest cost. */
#pragma clang loop unroll(disable)
	for (int n = 0; n < PORT_CANDIDATES && !has_free && args->search.reuse_cost; n++) {
		port_index = port_candidate(&candidates, n);
		word = bpf_map_lookup_elem(&flow_ports, &port_index);
		found = word ? *(volatile __u64 *)word : 0;
		if (found >> PORT_MARK_SHIFT != GALE_PORT_HALF_OPEN)
			continue;
		cost = port_reuse_cost(args, found, port_index);
		if (cost < args->search.reuse_cost) {
			args->search.reuse_cost = cost;
			free = port_index;
			expected = found;
		}
	}
	args->port_index = free;
	return port_replace(free, expected, port_word(args, &candidates));
}

/*
 * Like port_claim_global with CLAIM_FREE, but without its call and loop: if no flow has the port, this takes the first of its words that is
 * free. Returns whether it has.
 */
static __always_inline bool port_claim_unused(struct flow_args *args, const struct gale_config *settings)
{
	struct port_candidates candidates;
	__u32 port_index;
	__u64 *word, found;
	int has_free = 0;

	port_candidates(settings, &args->other_key, &candidates);
#pragma clang loop unroll(full)
	for (int n = PORT_CANDIDATES - 1; n >= 0; n--) {
		port_index = port_candidate(&candidates, n);
		word = bpf_map_lookup_elem(&flow_ports, &port_index);
		if (!word)
			return false;
		found = *(volatile __u64 *)word;
		if (port_has_tag(found, candidates.tag))
			return false;
		if (!found) {
			has_free = 1;
			args->port_index = port_index;
		}
	}
	return has_free && !port_replace(args->port_index, 0, port_word(args, &candidates));
}

/* Sets the mark of the port of the flow that was found last, or frees it. -EEXIST if another flow has the port. */
static __always_inline int port_set(const struct flow_args *args, enum gale_port_mark mark)
{
	__u32 port_index = args->port_index, slot = args->slot;
	struct flow_lock *lock = flow_lock(port_index >> 3);
	__u64 *word = bpf_map_lookup_elem(&flow_ports, &port_index), found;
	int error = 0;

	if (!lock || !word)
		return -EINVAL;
	bpf_spin_lock(&lock->lock);
	found = *(volatile __u64 *)word;
	if (!found || (__u32)found != slot)
		error = -EEXIST;
	else
		*(volatile __u64 *)word = mark ? (found & (1ull << PORT_MARK_SHIFT) - 1) | (__u64)mark << PORT_MARK_SHIFT : 0;
	bpf_spin_unlock(&lock->lock);
	return error;
}

/*
 * The body of port_mark_evicted.
 * Reads args->slot. Overwrites args->port_index.
 */
__attribute__((noinline)) int port_mark_evicted_global(__u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_flow_slot *slot = args ? tally_slot(args->slot) : NULL;

	if (!slot)
		return 0;
	args->port_index = slot->port_index;
	return port_set(args, GALE_PORT_HALF_OPEN);
}

/*
 * Follows flow_reserve. The word of an evicted flow stays, and keeps GALE_PORT_ENDED only if both sides have closed the flow. After one FIN
 * or a reset, the node may still have the connection, and it may still answer a UDP flow.
 */
static __always_inline void port_mark_evicted(const struct flow_args *args, __u32 args_index)
{
	if (unlikely(args->evicted == GALE_FLOW_FIN || args->evicted == GALE_FLOW_CLOSED || args->evicted == GALE_FLOW_UDP))
		port_mark_evicted_global(args_index);
}

#endif
