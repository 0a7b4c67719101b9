/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Finds flows, by the packets of clients and of nodes. */
#ifndef GALELB_FLOW_FIND_H
#define GALELB_FLOW_FIND_H

#include "flows/flow_slot.h"

/* Searches a bucket for the requested key, which is not in its preferred slot. Returns its slot or -1. */
static __always_inline int flow_find_by_tag(struct flow_args *args, __u32 number, __u64 pattern, __u32 preferred)
{
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	__u32 index;
	__u64 equal;

	if (!set)
		return -1;
	/* Most such flows are in the slot beside that one, which the processor reads from memory at the same time as the tags. */
	prefetch(slot_at(set, preferred ^ 1));
	equal = tags_equal(set, pattern);
#pragma clang loop unroll(disable)
	for (int n = 0; n < CANDIDATES_MAX && equal; n++) {
		index = tags_lowest(equal);
		if (likely(slot_read(slot_at(set, index), number << SLOT_BITS | index, args, GALE_FLOW_FORWARD)))
			return number << SLOT_BITS | index;
		equal &= equal - 1;
	}
	return -1;
}

/*
 * Calls flow_find_by_tag with the args of the packet.
 * Reads args->key. Writes args->found, slot, version, port_index, has_cookie and is_copy.
 */
__attribute__((noinline)) int flow_find_by_tag_global(__u32 number, __u64 pattern, __u32 preferred)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);

	return args ? flow_find_by_tag(args, number, pattern, preferred) : -1;
}

/* Whether the requested key is in the slot that its hash prefers. Most flows are, and then only one cache line is read. */
static __always_inline int_bool flow_find_preferred(struct flow_args *args, const struct flow_position *position)
{
	__u32 number = position->set;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);

	return set &&
	       slot_read(slot_at(set, position->preferred), position->set << SLOT_BITS | position->preferred, args, GALE_FLOW_FORWARD);
}

/*
 * Finds the flow of a client's packet, by the requested key. Returns its slot, or -1 if there is none or it is being replaced right now.
 * Reads args->key. Writes args->found, slot, version, port_index, has_cookie and is_copy.
 */
__attribute__((noinline)) int flow_find_global(__u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_config *settings = config_lookup();
	struct flow_position position;

	if (!settings || !args)
		return -1;
	flow_position(settings, &args->key, &position);
	if (likely(flow_find_preferred(args, &position)))
		return args->slot;
	return flow_find_by_tag(args, position.set, position.pattern, position.preferred);
}

/* Like flow_find, but mostly without a call. It is for the segments of established connections. */
static __always_inline int flow_find_inline(struct flow_args *args, const struct gale_config *settings, const struct gale_flow_key *key)
{
	struct flow_position position;

	flow_position(settings, key, &position);
	args->key = *key;
	if (likely(flow_find_preferred(args, &position)))
		return args->slot;
	return flow_find_by_tag_global(position.set, position.pattern, position.preferred);
}

/* Finds the flow for a client's packet with flow_find_global. */
static __always_inline int flow_find(struct flow_args *args, const struct gale_flow_key *key)
{
	args->key = *key;
	return flow_find_global(FLOW_ARGS_PACKET);
}

/* The words of flow_ports that may hold a source port. Flows that choose their port need one; others may find the first ones taken. */
enum { PORT_CANDIDATES = 6, PORT_SHIFT = 8, PORT_TAG_SHIFT = 32, PORT_MARK_SHIFT = 48 };

struct port_candidates {
	__u64 hash; /* of all but the port */
	__u32 port;
	__u32 mask;
	__u64 tag; /* in its position */
};

/* key: that of a node's packet. Its destination port is the source port. */
static __always_inline void port_candidates(const struct gale_config *settings, const struct gale_flow_key *key,
					    struct port_candidates *candidates)
{
	candidates->hash = flow_hash(key, settings->flow_seed, (__u64)key->protocol << 32 | key->source_port);
	candidates->port = bpf_ntohs(key->destination_port);
	candidates->mask = (1u << (settings->flow_port_bits & 31)) - 1;
	/* Multiplied, because two ports in the same word would otherwise often have the same tag. */
	candidates->tag = ((candidates->hash >> 44 ^ candidates->port * 0x9e37) & 0xffff) << PORT_TAG_SHIFT;
}

static __always_inline __u32 port_candidate(const struct port_candidates *candidates, __u32 number)
{
	return (candidates->hash >> (number * PORT_SHIFT)) + candidates->port & candidates->mask;
}

static __always_inline bool port_has_tag(__u64 word, __u64 tag)
{
	return word && (word & 0xffffull << PORT_TAG_SHIFT) == tag;
}

/* Whether a candidate names the flow of the requested key, which is that of a node's packet. */
static __always_inline int_bool flow_find_at_port(struct flow_args *args, const struct port_candidates *candidates, __u32 candidate)
{
	__u32 index = port_candidate(candidates, candidate), number;
	__u64 *word = bpf_map_lookup_elem(&flow_ports, &index);
	struct gale_flow_set *set;

	if (!word || !port_has_tag(*word, candidates->tag))
		return false;
	index = *word;
	number = index >> SLOT_BITS;
	set = bpf_map_lookup_elem(&flow_table, &number);
	return set && slot_read(slot_at(set, index), index, args, GALE_FLOW_REVERSE);
}

/*
 * Finds the flow of a node's packet, by the requested key. Returns its slot or -1, like flow_find_global.
 * Reads args->key. Writes args->found, slot, version, port_index, has_cookie and is_copy.
 */
__attribute__((noinline)) int flow_find_reverse_global(__u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_config *settings = config_lookup();
	struct port_candidates candidates;

	if (!settings || !args)
		return -1;
	port_candidates(settings, &args->key, &candidates);
#pragma clang loop unroll(disable)
	for (int n = 0; n < PORT_CANDIDATES; n++) {
		if (flow_find_at_port(args, &candidates, n))
			return args->slot;
	}
	return -1;
}

static __always_inline int flow_find_reverse(struct flow_args *args, const struct gale_flow_key *key)
{
	args->key = *key;
	return flow_find_reverse_global(FLOW_ARGS_PACKET);
}

/* The same, but without a call for most flows, which have their first candidate. */
static __always_inline int flow_find_reverse_inline(struct flow_args *args, const struct gale_config *settings,
						    const struct gale_flow_key *key)
{
	struct port_candidates candidates;

	port_candidates(settings, key, &candidates);
	args->key = *key;
	return likely(flow_find_at_port(args, &candidates, 0)) ? args->slot : flow_find_reverse_global(FLOW_ARGS_PACKET);
}

/* Whether the flow that was found last still has its source port. Confirmed flows always do. */
static __always_inline int_bool flow_has_port(const struct flow_args *args)
{
	__u32 index = args->port_index;
	__u64 *word = bpf_map_lookup_elem(&flow_ports, &index);

	return word && *word && (__u32)*word == args->slot;
}

#endif
