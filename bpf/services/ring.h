/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * From a packet to a node. The slot depends on the packet's addresses and ports and the cluster's seed alone,
 * so that every replica chooses the same node for the same flow.
 */
#ifndef GALELB_RING_H
#define GALELB_RING_H

#include "maps/maps.h"
#include "packets/packet.h"

/* With these, a hash does not decide about the node. */
enum { EXTRAS_CHOOSING = GALE_EXTRA_TURNS | GALE_EXTRA_PERSISTENCE | GALE_EXTRA_PER_DATAGRAM };

/* Multiplying by an odd constant carries every bit upward; the shift brings the high half down again. */
static __always_inline __u64 hash_word(__u64 h, __u64 word)
{
	h = (h ^ word) * 0x9e3779b97f4a7c15;
	return h ^ (h >> 32);
}

static __always_inline __u64 hash_address(__u64 h, const struct gale_address *address)
{
	h = hash_word(h, (__u64)bpf_ntohl(address->word[0]) << 32 | bpf_ntohl(address->word[1]));
	return hash_word(h, (__u64)bpf_ntohl(address->word[2]) << 32 | bpf_ntohl(address->word[3]));
}

/* Words are taken in host order of their network value: the same on every architecture. */
static __always_inline __u32 hash_flow(const struct gale_flow_key *key, __u8 policy, __u32 seed)
{
	__u64 h = hash_address(seed, &key->source);

	if (policy == GALE_HASH_FIVE_TUPLE) {
		h = hash_address(h, &key->destination);
		h = hash_word(h, (__u64)key->protocol << 32 | (__u32)bpf_ntohs(key->source_port) << 16 | bpf_ntohs(key->destination_port));
	}
	h = hash_word(h, 0);
	return (__u32)(h >> 32);
}

/* For a service with persistence: the hash "source" of the first address in the client's network. It needs no entry of the client. */
static __always_inline __u32 hash_network(const struct gale_flow_key *key, const struct gale_service *service, __u32 seed)
{
	__u64 high = (__u64)bpf_ntohl(key->source.word[0]) << 32 | bpf_ntohl(key->source.word[1]), low = 0;
	__u64 mask = ~0ull << (-service->client_bits & 63);

	if (service->client_bits > 64)
		low = ((__u64)bpf_ntohl(key->source.word[2]) << 32 | bpf_ntohl(key->source.word[3])) & mask;
	else
		high &= mask;
	return hash_word(hash_word(hash_word(seed, high), low), 0) >> 32;
}

/* Returns the hash that selects a node. With persistence, it is the same for all connections of a client, so that replicas choose alike. */
static __always_inline __u32 hash_choice(const struct gale_flow_key *key, const struct gale_service *service, __u32 seed)
{
	return service->extras & GALE_EXTRA_PERSISTENCE ? hash_network(key, service, seed) : hash_flow(key, service->hash, seed);
}

/* Scales 32 bits to the ring's length by multiplication: even to one part in 65,536, and no division. */
static __always_inline __u32 ring_slot(__u32 hash)
{
	return (__u32)(((__u64)hash * GALE_RING_SLOTS) >> 32);
}

/* The node's index, or -1 when there is no such ring. */
static __always_inline int ring_lookup(__u32 ring_number, __u32 slot)
{
	struct gale_ring *ring;
	__u32 zero = 0;
	void *map;

	map = bpf_map_lookup_elem(&rings, &ring_number);
	if (!map)
		return -1;
	ring = bpf_map_lookup_elem(map, &zero);
	/* The compiler knows that slot is in range and would drop the check that the verifier asks for. */
	asm volatile("" : "+r"(slot));
	if (!ring || slot >= GALE_RING_SLOTS)
		return -1;
	return ring->node_index[slot];
}

/* Whether no slot of a ring names a node. */
static __always_inline bool ring_lacks(__u32 ring_number, __u32 node_index)
{
	struct gale_ring_absent *absent = bpf_map_lookup_elem(&ring_absent, &ring_number);

	return absent && absent->nodes[(node_index & (GALE_NODES_MAX - 1)) >> 6] >> (node_index & 63) & 1;
}

#endif
