/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * max_connections of nodes. Packets count flows when they open, confirm or end one. gale_sweep counts all of them in each pass, so errors
 * do not last. Only while some node has a limit. The same calls count for services/tally.h.
 */
#ifndef GALELB_LIMIT_H
#define GALELB_LIMIT_H

#include "maps/atomic.h"
#include "maps/clock.h"
#include "maps/maps.h"
#include "packets/trace.h"
#include "services/node.h"
#include "services/tally.h"

enum {
	HANDSHAKES_MS = 900, /* less than clients wait before they repeat a SYN */
	STATES_CONFIRMED = 1 << GALE_FLOW_ESTABLISHED | 1 << GALE_FLOW_FIN | 1 << GALE_FLOW_UDP,
	STATES_HANDSHAKE = 1 << GALE_FLOW_SYN_SENT | 1 << GALE_FLOW_SYN_RECEIVED,
};

static __always_inline bool limits_are_counted(const struct gale_config *settings)
{
	return (settings->flags & (GALE_CONFIG_LIMITS | GALE_CONFIG_POLICIES_ONLY)) == GALE_CONFIG_LIMITS;
}

/* What a flow in a state adds to the counts of its node. */
static __always_inline __u64 connections_of(__u32 state)
{
	return (__u64)(STATES_CONFIRMED >> state & 1) << 32 | (STATES_HANDSHAKE >> state & 1);
}

/* When the flow in a slot last had a packet, here or at another replica. */
static __always_inline __u32 slot_seen_ms(const struct gale_flow_slot *slot)
{
	return slot->last_seen_ms - (slot->copied ? COPY_AHEAD_MS : 0);
}

/*
 * Returns the state with which a flow counts, or GALE_FLOW_NONE if its node has most likely forgotten it: it has been half-closed and
 * silent for long, or silent since the node was given up. The flow stays in the table, and counts again if it goes on.
 */
__attribute__((noinline)) int limit_state(__u32 node_index, __u32 state, __u32 seen_ms)
{
	struct gale_config *settings = config_lookup();
	__u32 now_ms, silent_ms, *given_up_ms;

	if (!settings || !connections_of(state))
		return state;
	now_ms = clock_ms();
	silent_ms = ms_since(seen_ms, now_ms);
	if (state == GALE_FLOW_FIN && silent_ms >= settings->timeout_ms[GALE_FLOW_FIN])
		return GALE_FLOW_NONE;
	given_up_ms = bpf_map_lookup_elem(&node_given_up, &node_index);
	if (!given_up_ms || !*given_up_ms)
		return state;
	if ((__s32)ms_since(*given_up_ms, now_ms) >= 0)
		return silent_ms >= ms_since(*given_up_ms, now_ms) ? GALE_FLOW_NONE : state;
	*given_up_ms = 0; /* before the clock wraps around */
	return state;
}

/*
 * Counts a flow that has changed its state in node_limits. If gale_sweep has already passed its slot, also for the present pass. Returns
 * enum tally_count for that.
 */
__attribute__((noinline)) int limit_count_node(__u32 node_index, __u32 slot, __u64 change)
{
	struct gale_config *settings = config_lookup();
	__u32 walk = 0, is_swept;
	struct gale_sweep *counts = bpf_map_lookup_elem(&sweep, &walk);
	struct gale_node_limit *limit;

	if (!settings || !counts)
		return 0;
	is_swept = (__u64)slot + 1 < counts->next;
	limit = change && limits_are_counted(settings) ? limit_lookup(&node_index) : NULL;
	if (limit) {
		atomic_add(&limit->connections, change);
		if (is_swept)
			atomic_add(&limit->swept, change);
	}
	return is_swept ? TALLY_OPEN | TALLY_SWEPT : TALLY_OPEN;
}

/* Counts a flow that has changed its state. */
__attribute__((noinline)) int limit_count(__u32 node_index, __u32 slot, __u32 before, __u32 after)
{
	tally_flow(node_index, slot, before, after, limit_count_node(node_index, slot, connections_of(after) - connections_of(before)));
	return 0;
}

/* Adds TCP handshakes to the count of a node. */
static __always_inline void limit_hold(__u32 node_index, __s64 handshakes)
{
	struct gale_node_limit *limit = limit_lookup(&node_index);

	if (limit && !is_explaining())
		atomic_add(&limit->connections, handshakes);
}

/* How many more confirmed flows the node may have. handshakes is less than 0 for a moment if they began before any node had a limit. */
static __always_inline __s64 limit_free(const struct gale_node_limit *limit, __s64 *handshakes)
{
	__s64 connections = *(volatile __u64 *)&limit->connections;

	*handshakes = (__s32)connections;
	return (__s64)limit->limit - ((connections - *handshakes) >> 32);
}

/*
 * Whether a node has as many connections as it may have, apart from the caller's own handshakes. Handshakes count, so that many clients at
 * once do not exceed the limit. If they fill the rest of the limit for longer than a handshake needs, they are a flood of SYNs, and only
 * confirmed flows count.
 */
__attribute__((noinline)) int_bool node_is_full(__u32 node_index, __u32 own)
{
	struct gale_node_limit *limit = limit_lookup(&node_index);
	__s64 handshakes, free;

	if (!limit || !limit->limit)
		return false;
	free = limit_free(limit, &handshakes);
	if (free <= 0)
		return true;
	if (handshakes - own < free) {
		if (limit->crowded_ms && !is_explaining())
			limit->crowded_ms = 0;
		return false;
	}
	if (limit->crowded_ms) {
		__u32 now_ms = clock_ms(), age = ms_since(limit->crowded_ms, now_ms);

		if ((__s32)age < 0 && !is_explaining())
			limit->crowded_ms = (now_ms - 2 * HANDSHAKES_MS) | 1; /* before the clock wraps around */
		return age < HANDSHAKES_MS;
	}
	if (!is_explaining())
		limit->crowded_ms = clock_ms() | 1;
	return true;
}

/* Whether a client must wait with its connection: during a flood of SYNs, more handshakes begin than the node has room for. */
__attribute__((noinline)) int_bool node_lets_wait(__u32 node_index)
{
	struct gale_node_limit *limit = limit_lookup(&node_index);
	__s64 handshakes;

	if (!limit || !limit->limit || !limit->crowded_ms)
		return false;
	return limit_free(limit, &handshakes) <= 0 && ms_since(limit->crowded_ms, clock_ms()) >= HANDSHAKES_MS;
}

#endif
