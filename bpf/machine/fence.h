/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Ahead of the other programs, in both directions: drops the packets of a floating address for which this replica has no lease. Servers
 * of this machine have its connections, so it is not enough to stop ARP and new flows.
 */
#ifndef GALELB_FENCE_H
#define GALELB_FENCE_H

#include "machine/neighbours.h"

enum { FENCE_BYTES = ETH_HLEN + sizeof(struct ipv6hdr) };

/* Longer than an address stays on its interface without gale-lb, with any failover_time. */
#define FENCE_LIFETIME_NS 20000000000ull

/* Reads an address of the network header, also on an interface without Ethernet. 0, or -1. */
static __always_inline int fence_read(struct __sk_buff *skb, struct gale_address *address, int is_source)
{
	__u32 offset = is_source ? offsetof(struct ipv6hdr, saddr) : offsetof(struct ipv6hdr, daddr);

	if (skb->protocol == bpf_htons(ETH_P_IPV6))
		return bpf_skb_load_bytes_relative(skb, offset, address, sizeof(*address), BPF_HDR_START_NET) ? -1 : 0;
	if (skb->protocol == bpf_htons(ETH_P_IP))
		offset = is_source ? offsetof(struct iphdr, saddr) : offsetof(struct iphdr, daddr);
	else if (skb->protocol == bpf_htons(ETH_P_ARP) && is_source)
		offset = offsetof(struct arp_packet, sender) - offsetof(struct arp_packet, hardware);
	else
		return -1;
	address_from_ipv4(address, 0);
	return bpf_skb_load_bytes_relative(skb, offset, &address->word[3], sizeof(__be32), BPF_HDR_START_NET) ? -1 : 0;
}

/* Returns the lease of the packet's address if that floats and must not be used here; otherwise NULL. */
static __always_inline struct gale_lease *fence_lease(struct __sk_buff *skb, int is_source)
{
	struct gale_address address;
	struct gale_lease *lease;

	if (skb_is_tagged(skb))
		return NULL;
	/* A driver may leave even the headers outside of the linear part. */
	if (!is_source && (void *)(long)skb->data + FENCE_BYTES > (void *)(long)skb->data_end)
		bpf_skb_pull_data(skb, skb->len < FENCE_BYTES ? skb->len : FENCE_BYTES);
	if (fence_read(skb, &address, is_source))
		return NULL;
	lease = bpf_map_lookup_elem(&address_leases, &address);
	return lease && lease->flags & GALE_LEASE_FLOATING && lease_is_over(lease) ? lease : NULL;
}

static __always_inline int fence_ingress(struct __sk_buff *skb)
{
	struct gale_config *settings = config_lookup();
	struct gale_lease *lease = fence_lease(skb, 0);

	if (likely(!lease) || !settings || skb->pkt_type == PACKET_OTHERHOST)
		return TC_ACT_UNSPEC;
	if (skb->ifindex == lease_ifindex(settings, lease))
		return TC_ACT_SHOT;
	/* Once the address is gone, this machine may route packets from its other networks to the holder. */
	return lease->until_ns && bpf_ktime_get_boot_ns() < lease->until_ns + FENCE_LIFETIME_NS ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}

/* Sockets of IPv6, and NAT for containers, still send from an address after it has left the interface. */
static __always_inline int fence_egress(struct __sk_buff *skb)
{
	struct gale_config *settings = config_lookup();
	struct gale_lease *lease = fence_lease(skb, 1);

	if (likely(!lease) || !settings)
		return TC_ACT_UNSPEC;
	/* A packet that has come from the address's own network is one of the holder, which this machine only forwards. */
	return skb->ingress_ifindex == lease_ifindex(settings, lease) ? TC_ACT_UNSPEC : TC_ACT_SHOT;
}

#endif
