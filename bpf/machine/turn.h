/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * At the egress of a shared machine: lets the machine receive what it sends to itself, which no switch would return. Its kernel then
 * treats the addresses that this replica holds like those of a neighbour.
 */
#ifndef GALELB_TURN_H
#define GALELB_TURN_H

#include "machine/neighbours.h"

/* Finds the address that an ARP request or a message of neighbour discovery is about. 0, or -1. */
static __always_inline int read_target(struct __sk_buff *skb, struct gale_address *target)
{
	struct neighbour_packet neighbour;
	struct arp_packet arp;

	if (skb->protocol == bpf_htons(ETH_P_ARP))
		return arp_read(skb, &arp, target);
	return skb->protocol == bpf_htons(ETH_P_IPV6) ? neighbour_read(skb, &neighbour, target) : -1;
}

/* Finds the address that this machine announces or answers for. 0, or -1. Its questions can name an address on lo as their sender. */
static __always_inline int read_claim(struct __sk_buff *skb, struct gale_address *address)
{
	struct neighbour_packet neighbour;
	struct arp_packet arp;

	if (skb->protocol == bpf_htons(ETH_P_IPV6))
		return neighbour_read(skb, &neighbour, address) || neighbour.message.type != ICMPV6_NEIGHBOUR_ADVERTISEMENT ? -1 : 0;
	if (skb->protocol != bpf_htons(ETH_P_ARP) || bpf_skb_load_bytes(skb, ARP_OFFSET, &arp, sizeof(arp)))
		return -1;
	address_from_ipv4(address, arp.sender[0] | (__u32)arp.sender[1] << 16);
	return arp.operation == bpf_htons(ARP_REPLY) || arp_is_announcement(&arp) ? 0 : -1;
}

/* A released address on lo becomes the kernel's when another program has put it on an interface. */
static __noinline int note_own_claim(struct __sk_buff *skb)
{
	struct gale_address address;
	struct gale_lease *lease;

	if (read_claim(skb, &address))
		return 0;
	lease = bpf_map_lookup_elem(&address_leases, &address);
	if (lease && lease->flags & GALE_LEASE_RELEASED)
		lease->flags &= ~(GALE_LEASE_ON_LOOPBACK | GALE_LEASE_HIDDEN);
	return 0;
}

static __always_inline int turn_frame(struct __sk_buff *skb)
{
	struct gale_config *settings = config_lookup();
	struct gale_address target;
	struct ethhdr *eth;
	int is_multicast;

	if (!settings)
		return TC_ACT_UNSPEC;
	if (unlikely(settings->flags & GALE_CONFIG_RELEASED))
		note_own_claim(skb);
	eth = (void *)(long)skb->data;
	if ((void *)(eth + 1) > (void *)(long)skb->data_end)
		return TC_ACT_UNSPEC;
	is_multicast = eth->h_dest[0] & 1;
	if (likely(!is_multicast && !mac_equal(eth->h_dest, eth->h_source)))
		return TC_ACT_UNSPEC;
	if (!(settings->flags & GALE_CONFIG_SHARED) || skb_is_tagged(skb))
		return TC_ACT_UNSPEC;
	if (!is_multicast)
		return bpf_redirect(skb->ifindex, BPF_F_INGRESS);
	if (read_target(skb, &target))
		return TC_ACT_UNSPEC;
	if (is_fixed_source(&target))
		return bpf_redirect(skb->ifindex, BPF_F_INGRESS);
	/* The kernel's questions get an answer, and the announcements of gale-lb replace its entry for the former holder. */
	if (is_held_at(settings, &target, skb->ifindex))
		bpf_clone_redirect(skb, skb->ifindex, BPF_F_INGRESS);
	return TC_ACT_UNSPEC;
}

#endif
