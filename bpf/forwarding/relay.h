/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Nodes answer at the source address of a connection, which can be on a replica without a link to the network of the service address. That
 * replica passes the answers to the holder of the service address, which translates them with its copy of the flow.
 */
#ifndef GALELB_RELAY_H
#define GALELB_RELAY_H

#include "packets/csum.h"
#include "services/lease.h"

/* Two replicas can take each other for the holder, so a relay counts as a hop. The TTL is known to be above 1. */
static __always_inline int relay_count_hop(struct __sk_buff *skb, const struct packet *packet)
{
	void *l3 = (void *)(long)skb->data + (packet->l3_offset & HEADER_OFFSET_MASK), *end = (void *)(long)skb->data_end;
	struct ipv6hdr *ipv6 = l3;
	struct iphdr *ip = l3;

	/* The hop limit of IPv6 is within this length too. */
	if ((void *)(ip + 1) > end)
		return -1;
	if (packet->traits & PACKET_IPV6) {
		ipv6->hop_limit--;
		bpf_csum_update(skb, csum_fold(csum_hop_limit_diff()));
	} else {
		ip->ttl--;
		ip->check = csum_update(ip->check, csum_ttl_diff());
	}
	return 0;
}

/* Addresses a node's frame to the holder. 1 if it has, 0 if this replica answers the client itself, or -1 after a failure. */
static __noinline int relay_to_holder(struct __sk_buff *skb, const struct packet *packet, const struct gale_flow *flow)
{
	struct gale_lease *lease = bpf_map_lookup_elem(&address_leases, &flow->source);
	struct gale_machine *own = machine_lookup();

	if (!own || !lease || !(lease->flags & GALE_LEASE_RELAYED))
		return 0;
	if (options.private_headerless || machine_has(&flow->destination))
		return 0;
	if (relay_count_hop(skb, packet) || bpf_skb_store_bytes(skb, 0, &lease->claimed_ns, ETH_ALEN, 0))
		return -1;
	return bpf_skb_store_bytes(skb, ETH_ALEN, own->private_mac, ETH_ALEN, 0) ? -1 : 1;
}

#endif
