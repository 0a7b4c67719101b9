/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Answers ARP requests (RFC 826) and neighbour solicitations (RFC 4861) for moving addresses that are on no interface. */
#ifndef GALELB_NEIGHBOURS_H
#define GALELB_NEIGHBOURS_H

#include "packets/machine.h"
#include "packets/reply.h"
#include "services/lease.h"

enum {
	ARP_REPLY = 2,
	ARP_OFFSET = offsetof(struct ethhdr, h_proto),
	NEIGHBOUR_HOP_LIMIT = 255,
	NEIGHBOUR_SOLICITED = 0x40000000,
	NEIGHBOUR_OVERRIDE = 0x20000000,
	OPTION_TARGET_MAC = 2,
	VLAN_ID_MASK = 0xfff,
};

struct neighbour_packet {
	struct ipv6hdr ip;
	struct neighbour_message message;
	/* Only in advertisements of this file. */
	__u8 option;
	__u8 option_length; /* in units of 8 bytes */
	__u16 mac[3];
};

/* Whether the frame belongs to a VLAN on top of this interface. */
static __always_inline bool skb_is_tagged(const struct __sk_buff *skb)
{
	return skb->vlan_present && skb->vlan_tci & VLAN_ID_MASK;
}

/* Reads an ARP request and the address that it asks for. 0, or -1 for other frames. */
static __always_inline int arp_read(struct __sk_buff *skb, struct arp_packet *arp, struct gale_address *target)
{
	if (bpf_skb_load_bytes(skb, ARP_OFFSET, arp, sizeof(*arp)) || arp->operation != bpf_htons(ARP_REQUEST))
		return -1;
	if (arp->protocol != bpf_htons(ETH_P_IP) || arp->hardware_length != ETH_ALEN || arp->protocol_length != 4)
		return -1;
	address_from_ipv4(target, arp->target[0] | (__u32)arp->target[1] << 16);
	return 0;
}

/* Reads a neighbour solicitation or advertisement without its options, and its target. 0, or -1 for other IPv6 packets. */
static __always_inline int neighbour_read(struct __sk_buff *skb, struct neighbour_packet *packet, struct gale_address *target)
{
	if (bpf_skb_load_bytes(skb, sizeof(struct ethhdr), packet, offsetof(struct neighbour_packet, option)))
		return -1;
	if (packet->ip.nexthdr != IPPROTO_ICMPV6 || packet->ip.hop_limit != NEIGHBOUR_HOP_LIMIT || packet->message.code)
		return -1;
	if (packet->message.type != ICMPV6_NEIGHBOUR_SOLICITATION && packet->message.type != ICMPV6_NEIGHBOUR_ADVERTISEMENT)
		return -1;
	address_from_ipv6(target, &packet->message.target);
	return address_is_ipv4(target) ? -1 : 0;
}

/* Whether this replica has a moving address now, and at this interface. */
static __always_inline bool is_held_at(const struct gale_config *settings, const struct gale_address *address, __u32 ifindex)
{
	struct gale_lease *lease = bpf_map_lookup_elem(&address_leases, address);
	__u64 now = bpf_ktime_get_boot_ns(), *kept;
	__u32 zero = 0;

	kept = bpf_map_lookup_elem(&keep_until, &zero);
	if (!lease || !kept || lease_is_silent(lease))
		return false;
	/* The kernel has this one, and answers itself. */
	if (lease->flags & GALE_LEASE_FLOATING)
		return false;
	/* gale-lb has died. On an interface, the address would have expired. */
	if (now > lease->until_ns && now > *kept)
		return false;
	return ifindex == lease_ifindex(settings, lease);
}

/* Returns the MAC address with which to answer a question, or NULL. All replicas have the same fixed source, so each tells only itself. */
static __always_inline __u8 *answering_mac(struct __sk_buff *skb, const struct gale_config *settings, const struct gale_address *target,
					   const void *asker)
{
	__u8 *mac = machine_mac(settings, skb->ifindex);

	if (!mac)
		return NULL;
	if (is_fixed_source(target))
		return mac_equal(asker, mac) ? mac : NULL;
	return is_held_at(settings, target, skb->ifindex) ? mac : NULL;
}

static __always_inline int send_frame(struct __sk_buff *skb, const void *to, const void *from)
{
	if (bpf_skb_store_bytes(skb, 0, to, ETH_ALEN, 0) || bpf_skb_store_bytes(skb, ETH_ALEN, from, ETH_ALEN, 0))
		return TC_ACT_SHOT;
	return bpf_redirect(skb->ifindex, 0);
}

static __noinline int answer_arp(struct __sk_buff *skb, const struct gale_config *settings)
{
	struct gale_address target;
	struct arp_packet arp;
	__u8 *mac;

	if (!settings || arp_read(skb, &arp, &target) || arp_is_announcement(&arp))
		return TC_ACT_UNSPEC;
	mac = answering_mac(skb, settings, &target, arp.sender_mac);
	if (!mac)
		return TC_ACT_UNSPEC;
	arp.operation = bpf_htons(ARP_REPLY);
	mac_copy(arp.target_mac, arp.sender_mac);
	mac_copy(arp.sender_mac, mac);
	__builtin_memcpy(arp.target, arp.sender, sizeof(arp.target));
	__builtin_memcpy(arp.sender, &target.word[3], sizeof(arp.sender));
	return bpf_skb_store_bytes(skb, ARP_OFFSET, &arp, sizeof(arp), 0) ? TC_ACT_SHOT : send_frame(skb, arp.target_mac, mac);
}

static __noinline int answer_solicitation(struct __sk_buff *skb, const struct gale_config *settings)
{
	const __u32 length = sizeof(struct neighbour_packet) - sizeof(struct ipv6hdr);
	struct neighbour_packet packet;
	struct gale_flow_key answer;
	__u16 asker[3];
	__u32 sum;
	__u8 *mac;

	if (!settings || neighbour_read(skb, &packet, &answer.source) || packet.message.type != ICMPV6_NEIGHBOUR_SOLICITATION)
		return TC_ACT_UNSPEC;
	if (bpf_skb_load_bytes(skb, ETH_ALEN, asker, ETH_ALEN))
		return TC_ACT_UNSPEC;
	mac = answering_mac(skb, settings, &answer.source, asker);
	if (!mac)
		return TC_ACT_UNSPEC;
	address_from_ipv6(&answer.destination, &packet.ip.saddr);
	packet.message.flags = bpf_htonl(NEIGHBOUR_SOLICITED | NEIGHBOUR_OVERRIDE);
	/* Duplicate address detection has no source address, so the answer goes to all nodes (RFC 4861, 7.2.4). */
	if (address_is_zero(&answer.destination)) {
		packet.message.flags = bpf_htonl(NEIGHBOUR_OVERRIDE);
		answer.destination.word[0] = bpf_htonl(0xff020000);
		answer.destination.word[3] = bpf_htonl(1);
		asker[0] = 0x3333;
		asker[1] = 0;
		asker[2] = bpf_htons(1);
	}
	__builtin_memcpy(&packet.ip.saddr, &answer.source, sizeof(answer.source));
	__builtin_memcpy(&packet.ip.daddr, &answer.destination, sizeof(answer.destination));
	packet.ip.payload_len = bpf_htons(length);
	packet.message.type = ICMPV6_NEIGHBOUR_ADVERTISEMENT;
	packet.message.check = 0;
	packet.option = OPTION_TARGET_MAC;
	packet.option_length = 1;
	mac_copy(packet.mac, mac);
	sum = bpf_csum_diff(NULL, 0, (__be32 *)&packet.message, length, 0);
	packet.message.check = ~csum_fold(pseudo_sum(&answer, length, IPPROTO_ICMPV6, sum));
	if (public_resize(skb, sizeof(struct ethhdr) + sizeof(struct ipv6hdr), length) ||
	    bpf_skb_store_bytes(skb, sizeof(struct ethhdr), &packet, sizeof(packet), 0))
		return TC_ACT_SHOT;
	return send_frame(skb, asker, mac);
}

#endif
