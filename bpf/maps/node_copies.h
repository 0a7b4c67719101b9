/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The map with which replicas share the nodes of L2 and L3 flows (flows/flow_nodes.h). The buckets of UDP follow those of TCP. */
#ifndef GALELB_NODE_COPIES_H
#define GALELB_NODE_COPIES_H

#include "maps/maps.h"

enum {
	MARKS_PER_ENTRY = 32,
	ENDS_PER_ENTRY = 16,
	MARKS_FIRST = 2 * FLOW_NODE_SETS,
	ENDS_FIRST = MARKS_FIRST + 2 * FLOW_NODE_SETS / MARKS_PER_ENTRY,
};

_Static_assert(sizeof(struct flow_node_set) == MARKS_PER_ENTRY * sizeof(__u16), "marks fill an entry");

/*
 * Three arrays share this map, because a program can use only 64 maps:
 * - The words of other replicas. Only user space writes them, so no packet here can evict one.
 * - From MARKS_FIRST on, 16 bits for each bucket: the words that have changed, then the copies that packets have used. User space clears
 *   them. Two CPUs may overwrite each other's bit; the next pass over the table then reports that flow.
 * - From ENDS_FIRST on, 32 bits for each bucket of TCP: the hash of the last connection that ended here without a word or a copy.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, ENDS_FIRST + FLOW_NODE_SETS / ENDS_PER_ENTRY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct flow_node_set);
} node_copies SEC(".maps");

#endif
