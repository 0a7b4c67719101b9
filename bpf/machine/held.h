/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * At ingress, after the other programs, so that forwarded packets never get here. On a shared machine, it does for moving addresses what
 * the kernel does for its own. With refuse_other_ports, it keeps the machine's servers from the service addresses on lo.
 */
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

/* Whether gale-lb has put the destination on lo: the machine has it, and the entry for its pings says that it is not the machine's own. */
static __noinline int_bool is_routed_address(const struct packet *packet)
{
	struct gale_service *pings;

	if (!packet || !machine_has(&packet->key.destination))
		return false;
	pings = service_find(&packet->key.destination, 0, packet->traits & PACKET_IPV6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
	return pings && pings->flags & GALE_SERVICE_CONTROL_PORTS;
}

/* The kernel has this address. It gets ICMP, packets of services, and those of connections that the machine has opened or had before. */
static __always_inline int held_routed(struct __sk_buff *skb, void *l4, void *end, struct packet *packet, int is_icmp)
{
	/* Later fragments are of no use without the first one. */
	if (is_icmp || packet->traits & PACKET_FRAGMENT_LATER)
		return TC_ACT_UNSPEC;
	if (skb->pkt_type != PACKET_HOST || held_parse(l4, end, packet, false))
		return TC_ACT_SHOT;
	if (held_is_for_service(skb, packet, false) || (!is_syn(packet) && host_has_socket(skb, packet, 0)))
		return TC_ACT_UNSPEC;
	return held_refuse(skb, packet);
}

static __always_inline int held_packet(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_config *settings = config_lookup();
	int protocol, is_shared, is_silent, is_icmp;
	struct gale_lease *lease;
	void *cursor, *end, *l3;
	__u8 type;

	if (!packet || !settings || skb->pkt_type == PACKET_OTHERHOST)
		return TC_ACT_UNSPEC;
	is_shared = settings->flags & GALE_CONFIG_SHARED && !skb_is_tagged(skb);
	if (skb->protocol == bpf_htons(ETH_P_ARP))
		return is_shared ? answer_arp(skb, settings) : TC_ACT_UNSPEC;
	/* Behind XDP, no program may have made the headers readable. */
	if (skb_pull_headers(skb, 0))
		return TC_ACT_UNSPEC;
	cursor = (void *)(long)skb->data;
	end = (void *)(long)skb->data_end;
	packet->traits = 0;
	protocol = parse_headers(&cursor, &l3, end, packet, 0);
	if (protocol < 0)
		return TC_ACT_UNSPEC;
	is_icmp = protocol == (packet->traits & PACKET_IPV6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
	if (settings->flags & GALE_CONFIG_ONLY_SERVICES && is_routed_address(packet) && !has_stopped(settings))
		return held_routed(skb, cursor, end, packet, is_icmp);
	if (!is_shared)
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
	if (held_parse(cursor, end, packet, is_icmp))
		return TC_ACT_SHOT;
	if (held_is_for_service(skb, packet, is_icmp))
		return TC_ACT_UNSPEC;
	if (is_silent)
		return TC_ACT_SHOT;
	return is_icmp ? held_icmp(skb, packet) : held_refuse(skb, packet);
}

#endif
