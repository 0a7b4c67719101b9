/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* At the ingress of a shared machine, after the other programs: does for moving addresses what the kernel does for its own. */
#ifndef GALELB_HELD_H
#define GALELB_HELD_H

#include "machine/neighbours.h"
#include "sides/public_icmp.h"

/* Whether the packet is for a service, or an ICMP error about one. With L2, netfilter may take it to a node in a container. */
static __noinline int_bool held_is_for_service(struct __sk_buff *skb, struct packet *packet, int is_icmp)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	struct packet *quoted = parsed_packet(PARSED_QUOTED);
	__u8 type;

	if (!packet || !quoted)
		return false;
	if (!is_icmp)
		return service_lookup(&packet->key) != NULL;
	if (bpf_skb_load_bytes(skb, packet->l4_offset, &type, sizeof(type)) || !icmp_is_error(packet, type))
		return false;
	quoted->traits = packet->traits & PACKET_IPV6;
	if (parse_quote(data, end, packet, quoted) || !address_equal(&quoted->key.destination, &packet->key.destination))
		return false;
	return service_lookup(&quoted->key) != NULL;
}

/*
 * Drops errors that concern no service, and answers pings of a source address. The public side has answered those of service addresses.
 * Any other message may answer a question that gale-lb has sent from the address. As a frame for another host, it reaches packet sockets,
 * but the kernel does not route it.
 */
static __always_inline int held_icmp(struct __sk_buff *skb, struct packet *packet)
{
	__u8 type;

	if (bpf_skb_load_bytes(skb, packet->l4_offset, &type, sizeof(type)) || icmp_is_error(packet, type))
		return TC_ACT_SHOT;
	if (icmp_is_echo_request(packet, type))
		return answer_echo(skb, packet);
	return bpf_skb_change_type(skb, PACKET_OTHERHOST) ? TC_ACT_SHOT : TC_ACT_UNSPEC;
}

/* Refuses packets for a port without a service, and packets of nodes without a flow. */
static __always_inline int held_refuse(struct __sk_buff *skb, struct packet *packet)
{
	int verdict;

	if (packet->traits & PACKET_FRAGMENT_LATER || is_malformed(packet, skb->len - packet->l3_offset))
		return TC_ACT_SHOT;
	verdict = packet->key.protocol == IPPROTO_TCP ? skb_send_reset(skb, packet) : skb_send_icmp_error(skb, packet, 0);
	return verdict < 0 ? TC_ACT_SHOT : verdict;
}

/* Reads the ports of TCP and UDP. 0, also for a whole ICMP message, or -1. */
static __always_inline int held_parse(void *l4, void *end, struct packet *packet, int is_icmp)
{
	if (is_icmp)
		return packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER) || !icmp_is_whole(packet) ? -1 : 0;
	if (packet->key.protocol != IPPROTO_TCP && packet->key.protocol != IPPROTO_UDP)
		return -1;
	return packet->traits & PACKET_FRAGMENT_LATER ? fragment_recall(packet) : parse_ports(l4, end, packet);
}

static __always_inline int held_packet(struct __sk_buff *skb)
{
	void *cursor = (void *)(long)skb->data, *end = (void *)(long)skb->data_end, *l3;
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_config *settings = config_lookup();
	struct gale_lease *lease;
	int protocol, is_silent, is_icmp;
	__u8 type;

	if (!packet || !settings || !(settings->flags & GALE_CONFIG_SHARED))
		return TC_ACT_UNSPEC;
	if (skb->pkt_type == PACKET_OTHERHOST || skb_is_tagged(skb))
		return TC_ACT_UNSPEC;
	if (skb->protocol == bpf_htons(ETH_P_ARP))
		return answer_arp(skb, settings);
	packet->traits = 0;
	protocol = parse_headers(&cursor, &l3, end, packet, 0);
	if (protocol < 0)
		return TC_ACT_UNSPEC;
	if (protocol == IPPROTO_ICMPV6 && !bpf_skb_load_bytes(skb, packet->l4_offset, &type, 1) && type == ICMPV6_NEIGHBOUR_SOLICITATION)
		return answer_solicitation(skb, settings);
	lease = bpf_map_lookup_elem(&address_leases, &packet->key.destination);
	if (likely(!lease) && !is_fixed_source(&packet->key.destination))
		return TC_ACT_UNSPEC;
	if (lease && lease->flags & GALE_LEASE_FLOATING)
		return TC_ACT_UNSPEC;
	/* A node of an L2 service has the address on its loopback interface. */
	if (skb->pkt_type != PACKET_HOST || machine_has(&packet->key.destination))
		return TC_ACT_UNSPEC;
	is_silent = lease && lease_is_silent(lease);
	if (is_silent && !skb_is_local(skb))
		return TC_ACT_UNSPEC;
	/* From here on, a machine that routes packets would send the frame to itself again. */
	is_icmp = protocol == (packet->traits & PACKET_IPV6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
	if (held_parse(cursor, end, packet, is_icmp))
		return TC_ACT_SHOT;
	if (held_is_for_service(skb, packet, is_icmp))
		return TC_ACT_UNSPEC;
	if (is_silent)
		return TC_ACT_SHOT;
	return is_icmp ? held_icmp(skb, packet) : held_refuse(skb, packet);
}

#endif
