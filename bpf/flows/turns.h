/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* round_robin and per_datagram: flows or datagrams take the slots of the ring in their order. All processors share the position. */
#ifndef GALELB_TURNS_H
#define GALELB_TURNS_H

#include "flows/silence.h"

enum { TURN_TRIES_MAX = 32 };

/* The next slot, by the first id of a service. Only the programs use this map. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, GALE_SERVICES_MAX);
	__type(key, __u32);
	__type(value, __u32);
} service_turns SEC(".maps");

/*
 * Whether a node can get a new flow for the packet and the service in opening. Nodes of a former ring cannot, unless they keep their
 * clients.
 * Reads opening->packet and service.
 */
__attribute__((noinline)) int_bool node_suits(__u32 node_index)
{
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);
	struct flow_opening *opening = flow_opening();

	if (!node || !opening || !node_accepts(node, node->generation))
		return false;
	if (opening->service.ring == GALE_RING_NONE || ring_lacks(opening->service.ring, node_index)) {
		if (!node_keeps_clients(node, opening->service.service_id))
			return false;
	}
	if (opening->service.forwarding == GALE_FORWARD_L4 && address_is_ipv4(&node->address) == !!(opening->packet.traits & PACKET_IPV6))
		return false;
	return node_is_reached(node_index, opening->service.forwarding == GALE_FORWARD_L2 ? FAMILY_L2 : FAMILY_ANY);
}

/* Returns the next slot. Before 5.12, BPF has no addition that returns a value. */
__attribute__((noinline)) int turn_take(__u32 first_id)
{
	__u32 *next = bpf_map_lookup_elem(&service_turns, &first_id), slot;
	struct flow_lock *lock = flow_lock(first_id);

	if (!next || !lock)
		return 0;
	if (is_explaining())
		return *next;
	bpf_spin_lock(&lock->lock);
	slot = *next;
	*next = slot + 1 < GALE_RING_SLOTS ? slot + 1 : 0;
	bpf_spin_unlock(&lock->lock);
	return slot;
}

/*
 * Returns the node for the packet in opening, or -1. A hash other than 0 selects the slots, and no turn is used.
 * Reads opening->packet and service.
 */
__attribute__((noinline)) int turn_choose(__u64 hash)
{
	struct flow_opening *opening = flow_opening();
	int node_index;
	__u32 slot;

	if (!opening)
		return -1;
#pragma clang loop unroll(disable)
	for (int attempt = 0; attempt < TURN_TRIES_MAX; attempt++) {
		slot = hash ? ring_slot(hash_word(hash, attempt) >> 32) : turn_take(opening->service.first_id);
		if (is_explaining() && !hash)
			slot = (slot + attempt) % GALE_RING_SLOTS;
		node_index = ring_lookup(opening->service.ring, slot);
		if (node_index < 0 || node_suits(node_index))
			return node_index;
	}
	return -1;
}

/* The argument of turn_choose for per_datagram. All fragments of a datagram have the same. */
static __always_inline __u64 datagram_hash(const struct packet *packet)
{
	if (!(packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER)))
		return 0;
	return hash_address(packet->fragment_id, &packet->key.source) | 1ull << 63;
}

/*
 * With per_datagram and NAT, a sender has a flow to each node, so that all answers return. Spare bytes of the key have 1 + the node. They
 * only select the bucket, and are not stored.
 */
static __always_inline int key_node(const struct gale_flow_key *key)
{
	return (key->zero[0] | key->zero[1] << 8) - 1;
}

static __always_inline void key_set_node(struct gale_flow_key *key, int node_index)
{
	key->zero[0] = node_index + 1;
	key->zero[1] = (node_index + 1) >> 8;
}

#endif
