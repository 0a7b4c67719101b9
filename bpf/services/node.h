/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Nodes and their next hops. */
#ifndef GALELB_NODE_H
#define GALELB_NODE_H

#include "maps/maps.h"
#include "packets/packet.h"
#include "packets/trace.h"

static __always_inline struct gale_node *node_lookup(__u32 node_index)
{
	trace_node(node_index);
	return bpf_map_lookup_elem(&nodes, &node_index);
}

/* Whether existing flows to this generation of the node continue. */
static __always_inline bool node_accepts(const struct gale_node *node, __u32 generation)
{
	return node->generation == generation && (node->flags & (GALE_NODE_VALID | GALE_NODE_REFUSE)) == GALE_NODE_VALID;
}

static __always_inline bool has_service(const struct gale_departures *set, __u32 service_id)
{
	return set && set->services[(service_id & (GALE_SERVICES_MAX - 1)) >> 6] >> (service_id & 63) & 1;
}

/* Whether a node with GALE_NODE_DEPARTED has left a service. The key is read from the node, so that it takes no room on the stack. */
static __always_inline bool node_has_departed(const struct gale_node *node, __u32 service_id)
{
	return has_service(bpf_map_lookup_elem(&node_departures, &node->generation), service_id);
}

/* Whether a drained node keeps the remembered clients of a service (persistence_during_drain). */
static __always_inline bool node_keeps_clients(const struct gale_node *node, __u32 service_id)
{
	return has_service(bpf_map_lookup_elem(&node_drains, &node->generation), service_id);
}

/*
 * Like node_accepts, for a client's packet. Flows leave a node that has left their service. UDP flows also leave one that is about to stop,
 * because they have no end. Fragmented datagrams stay complete, and errors about its responses still reach it.
 */
static __always_inline int_bool node_takes(const struct gale_node *node, __u32 generation, __u32 service_id, const struct packet *packet)
{
	if (unlikely(node->flags & (GALE_NODE_LEAVING | GALE_NODE_DEPARTED)) &&
	    !(packet->traits & (PACKET_FRAGMENT_LATER | PACKET_QUOTED))) {
		if (node->flags & GALE_NODE_LEAVING && packet->key.protocol == IPPROTO_UDP)
			return false;
		if (node->flags & GALE_NODE_DEPARTED && node_has_departed(node, service_id))
			return false;
	}
	return node_accepts(node, generation);
}

static __always_inline struct gale_next_hop *next_hop_lookup(__u32 node_index)
{
	struct gale_next_hop *hop = bpf_map_lookup_elem(&next_hops, &node_index);

	return hop && hop->state == GALE_HOP_RESOLVED ? hop : NULL;
}

static __always_inline int_bool node_is_beyond_l2(__u32 node_index)
{
	struct gale_next_hop *hop = bpf_map_lookup_elem(&next_hops, &node_index);

	return hop && hop->reach == GALE_HOP_NO_L2;
}

/* Whether the way leads over an interface without Ethernet headers (WireGuard, TUN), which takes a packet by its IP addresses alone. */
static __always_inline bool next_hop_is_headerless(const struct gale_next_hop *hop)
{
	const __u16 *mac = (const __u16 *)hop->destination_mac;

	return !(mac[0] | mac[1] | mac[2]);
}

static __always_inline struct gale_config *config_lookup(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&config, &zero);
}

/*
 * Whether a flow's node may be missing only because the table is late. Copies arrive before the first table after a boot, and they can
 * overtake a later one. The packet is then dropped, so that its sender repeats it.
 */
static __always_inline bool node_may_be_coming(const struct gale_flow *flow)
{
	struct gale_config *settings = config_lookup();
	struct gale_node *node = node_lookup(flow->node_index);

	if (!settings || !node || flow->node_generation == GALE_GENERATION_ENDED)
		return false;
	return settings->flags & GALE_CONFIG_MOVING && node->generation < flow->node_generation;
}

static __always_inline bool machine_is_shared(void)
{
	struct gale_config *settings = config_lookup();

	return settings && settings->flags & GALE_CONFIG_SHARED;
}

#endif
