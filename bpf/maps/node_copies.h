/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The maps with which replicas share the nodes of L2 and L3 flows (flows/flow_nodes.h). The buckets of UDP follow those of TCP. */
#ifndef GALELB_NODE_COPIES_H
#define GALELB_NODE_COPIES_H

#include "maps/maps.h"

/* The words of other replicas. Only user space writes them, so no packet here can evict one. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 2 * FLOW_NODE_SETS);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct flow_node_set);
} node_copies SEC(".maps");

/* User space reads and clears these. Two CPUs may overwrite each other's bit; the next pass over the table then reports that flow. */
struct node_changes {
	__u16 ways[2 * FLOW_NODE_SETS];	    /* low byte: the words that have changed; high byte: the copies that packets have used */
	__u32 unknown_ends[FLOW_NODE_SETS]; /* the hash of the last connection that ended here without a word or a copy */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct node_changes);
} node_changes SEC(".maps");

#endif
