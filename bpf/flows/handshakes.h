/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Floods of SYNs. A handshake keeps its port for HANDSHAKE_MS, so that distant clients can finish theirs. A SYN that finds no other port is
 * dropped and remembered. Its client repeats it, which floods rarely do, and then may also take ports that first SYNs may not.
 */
#ifndef GALELB_HANDSHAKES_H
#define GALELB_HANDSHAKES_H

#include "flows/flow_change.h"
#include "flows/stored_syns.h"

enum {
	CROWDED_MS = 8,		 /* after a search for a port has failed, SYNs are dropped without one for so long */
	CROWD_MEMORY_MS = 16000, /* and for so long, repeated SYNs are told from first ones */
};

static __always_inline struct gale_node_ports *node_ports_lookup(__u32 node_index)
{
	return bpf_map_lookup_elem(&node_ports, &node_index);
}

/*
 * Whether a search for a port has failed lately. Nothing clears the time stamps.
 * overrun_ms is the earlier of the two, by CROWDED_MS at most.
 */
static __always_inline int_bool crowd_is_recent(const struct gale_node_ports *ports, __u32 now_ms)
{
	return ms_since_event(ports->overrun_ms, now_ms) < CROWD_MEMORY_MS;
}

/* Returns the place of a SYN in stored_syns, and the mark that it has there once it was dropped. */
static __always_inline __u16 *dropped_syn_place(const struct gale_config *settings, const struct gale_flow_key *key, __u16 *mark)
{
	__u64 hash = flow_hash(key, ~settings->flow_seed, ((const __u64 *)key)[4]);
	struct dropped_syn_set *set = dropped_syn_set(hash >> 32);

	*mark = hash | 1;
	return set ? mark_at(set->mark, hash >> 16) : NULL;
}

/*
 * Whether the SYN with the requested key was dropped before. With is_dropped, notes that it is dropped now.
 * Reads args->key.
 */
__attribute__((noinline)) int_bool syn_was_dropped(__u32 is_dropped)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	__u16 *stored, mark;

	if (!args || !settings)
		return false;
	stored = dropped_syn_place(settings, &args->key, &mark);
	if (!stored)
		return false;
	if (is_dropped)
		*stored = mark;
	return *stored == mark;
}

static __always_inline int syn_drop(void)
{
	syn_was_dropped(1);
	return GALE_DROP_HANDSHAKES;
}

/* Finds out whether the SYN in args is a repeated one, if that matters. Returns whether a search for a port has just failed. */
static __always_inline int_bool syn_meets_crowd(struct flow_args *args)
{
	struct gale_node_ports *ports = node_ports_lookup(args->flow.node_index);

	args->crowd.is_crowded =
	    ports && ports->crowded_port == args->flow.destination_port && crowd_is_recent(ports, args->flow.last_seen_ms);
	if (likely(!args->crowd.is_crowded))
		return false;
	if (syn_was_dropped(0))
		args->syn = SYN_REPEATED;
	return ms_since(args->syn == SYN_REPEATED ? ports->overrun_ms : ports->crowded_ms, args->flow.last_seen_ms) < CROWDED_MS;
}

/* Drops the SYN in args, which has found no port because of handshakes. */
static __always_inline int syn_note_crowd(const struct flow_args *args)
{
	struct gale_node_ports *ports = node_ports_lookup(args->flow.node_index);

	if (ports) {
		ports->crowded_port = args->flow.destination_port;
		ports->crowded_ms = args->flow.last_seen_ms;
		ports->overrun_ms = args->flow.last_seen_ms - (args->syn == SYN_FIRST ? CROWDED_MS : 0);
	}
	return syn_drop();
}

#endif
