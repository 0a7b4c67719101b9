/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* least_connections: a new flow goes to the node that then has the fewest flows of its service, relative to its weight. */
#ifndef GALELB_LEAST_H
#define GALELB_LEAST_H

#include "flows/silence.h"
#include "services/tally.h"

enum {
	LEAST_TRIES_MAX = 32, /* of a service with more nodes, so many are picked by the hash */
	LEAST_OPEN_MAX = (1 << 21) - 1,
	/* A rank has these parts, from its lowest bit: the node's index, the try, its flows by weight, and whether it is doubtful. */
	RANK_TRY = 14,
	RANK_LOAD = RANK_TRY + 5,
	RANK_DOUBTFUL = 62,
	LOAD_FRACTION = 21,
};

#define RANK_NONE (~0ull >> 1)

_Static_assert(GALE_NODES_MAX == 1 << RANK_TRY && LEAST_TRIES_MAX == 1 << (RANK_LOAD - RANK_TRY), "the parts of a rank fit");

/* Returns the rank of a node for the packet in opening. Inline, because its call chain has the most frames. */
static __always_inline __u64 least_rank(__u32 node_index, __u32 weight, __u32 first_id)
{
	struct gale_tally_passes *passes = tally_passes_lookup();
	struct flow_opening *opening = flow_opening();
	struct gale_tally_key key = {};
	struct gale_silence *silence;
	struct gale_tally *tally;
	__u64 open, rank;
	int room;

	if (!opening || !passes || !weight)
		return RANK_NONE;
	tally_key(&key, first_id, 0, (__u16)node_index, 0);
	/* The ring for the packet's IP version has one of the node's two addresses. */
	if (node_index >> 16 && ring_lacks(opening->service.ring, (__u16)node_index))
		node_index >>= 16;
	node_index = (__u16)node_index;
	/* While a table is being written, the list may have nodes that the ring has not. */
	if (ring_lacks(opening->service.ring, node_index))
		return RANK_NONE;
	tally = bpf_map_lookup_elem(&node_tallies, &key);
	open = tally ? tally_open(tally, passes) : 0;
	rank = ((open < LEAST_OPEN_MAX ? open + 1 : LEAST_OPEN_MAX) << LOAD_FRACTION) / weight << RANK_LOAD | node_index;
	room = node_room(node_index, opening->packet.traits & PACKET_IPV6);
	silence = silence_lookup(node_index);
	if (room == ROOM_NO || !silence)
		return RANK_NONE;
	return room == ROOM_YES && !is_refusing(silence, clock_ms(), opening->service.service_id) ? rank : rank | 1ull << RANK_DOUBTFUL;
}

/*
 * Returns the rank of the node of a try. The hash selects where the tries begin, and so decides among nodes with equal loads.
 * Reads opening->packet and service.
 */
__attribute__((noinline)) __u64 least_try(__u32 service_id, __u32 hash, __u32 attempt)
{
	struct gale_service_policy *policy = policy_lookup(service_id);
	struct gale_member *member;
	__u32 members, key;

	members = policy ? policy->members : 0;
	if (!policy || attempt >= members)
		return RANK_NONE;
	key = members <= LEAST_TRIES_MAX ? hash % members + attempt : hash_word(hash, attempt) >> 32;
	key = (__u32)policy->first_id << 16 | key % members;
	member = bpf_map_lookup_elem(&service_members, &key);
	return member ? least_rank(member->node_index, member->weight, policy->first_id) | attempt << RANK_TRY : RANK_NONE;
}

/*
 * Returns the node for the packet in opening, or -1 if none has room. Without branches, like set_oldest.
 * Reads opening->packet and service.
 */
__attribute__((noinline)) int least_choose(__u32 service_id, __u32 hash)
{
	struct gale_service_policy *policy = policy_lookup(service_id);
	__u64 best = RANK_NONE, difference;

	if (!policy)
		return -1;
#pragma clang loop unroll(disable)
	for (__u32 attempt = 0; attempt < LEAST_TRIES_MAX && attempt < policy->members; attempt++) {
		difference = least_try(service_id, hash, attempt) - best;
		best += difference * (difference >> 63);
	}
	return best == RANK_NONE ? -1 : (int)(best & (GALE_NODES_MAX - 1));
}

#endif
