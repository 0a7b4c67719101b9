/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The node that the ring gives a new flow. */
#ifndef GALELB_CHOICE_H
#define GALELB_CHOICE_H

#include "services/node.h"
#include "services/ring.h"

enum { FAMILY_TRIES_MAX = 64 }; /* if one node in ten suits the packet, one new flow in a thousand finds none */

/*
 * Returns the node in the ring for a hash, or -1. NAT does not translate between IPv4 and IPv6. If a service has nodes of both, the search
 * skips nodes of the other version.
 */
__attribute__((noinline)) int ring_choose(__u32 ring_number, __u32 hash, __u32 ipv6)
{
	struct gale_node *node;
	int node_index = -1;

#pragma clang loop unroll(disable)
	for (int attempt = 0; attempt < FAMILY_TRIES_MAX; attempt++) {
		node_index = ring_lookup(ring_number, ring_slot(hash));
		node = node_index < 0 ? NULL : node_lookup(node_index);
		if (likely(!node || address_is_ipv4(&node->address) == !ipv6))
			break;
		hash = hash_word(hash, attempt) >> 32;
	}
	return node_index;
}

/* Like ring_choose, but mostly without a call. */
static __always_inline int ring_choose_inline(__u32 ring_number, __u32 hash, __u32 ipv6)
{
	int node_index = ring_lookup(ring_number, ring_slot(hash));
	struct gale_node *node = node_index < 0 ? NULL : node_lookup(node_index);

	return likely(node && address_is_ipv4(&node->address) == !ipv6) ? node_index : ring_choose(ring_number, hash, ipv6);
}

/* Returns the node in the ring for a packet, or -1. */
static __always_inline int choose_node(const struct packet *packet, const struct gale_service *service, const struct gale_config *settings)
{
	return ring_choose(service->ring, hash_flow(&packet->key, service->hash, settings->hash_seed), packet->traits & PACKET_IPV6);
}

/* Like ring_choose, but it skips the nodes that L2 cannot reach. So replicas that skip the same nodes choose the same one. */
__attribute__((noinline)) int ring_choose_l2(__u32 ring_number, __u32 hash)
{
	int node_index;

#pragma clang loop unroll(disable)
	for (int attempt = 0; attempt < FAMILY_TRIES_MAX; attempt++) {
		node_index = ring_lookup(ring_number, ring_slot(hash));
		if (node_index < 0 || !node_is_beyond_l2(node_index))
			return node_index;
		hash = hash_word(hash, attempt) >> 32;
	}
	return -1;
}

/* Returns the node in the ring for a hash with L2 and L3, or -1. */
static __always_inline int stateless_choose(const struct gale_service *service, __u32 hash)
{
	int node_index = ring_lookup(service->ring, ring_slot(hash));

	if (service->forwarding == GALE_FORWARD_L2 && unlikely(node_is_beyond_l2(node_index)))
		return ring_choose_l2(service->ring, hash);
	return node_index;
}

/* Whether a node gets no new flows of a service: its ring lacks the node, and persistence_during_drain does not keep clients there. */
__attribute__((noinline)) int_bool service_lacks(__u32 ring_number, __u32 service_id, __u32 node_index)
{
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);

	if (ring_number != GALE_RING_NONE && !ring_lacks(ring_number, node_index))
		return false;
	return !node || !node_keeps_clients(node, service_id);
}

/* Whether the ring no longer gives a client's packet to a node. If no hash has chosen it, each node of the ring may have it. */
static __always_inline int_bool ring_has_moved(const struct packet *packet, const struct gale_service *service,
					       const struct gale_config *settings, __u32 node_index)
{
	if (unlikely(service->flags & GALE_SERVICE_LEAST || service->extras & EXTRAS_CHOOSING))
		return service_lacks(service->ring, service->service_id, node_index);
	return choose_node(packet, service, settings) != node_index;
}

#endif
