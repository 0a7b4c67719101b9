/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * At ingress, after the other programs, so that forwarded packets never get here. On a shared machine, it does for moving addresses what
 * the kernel does for its own. With refuse_other_ports, it keeps the machine's servers from service and source addresses.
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

/*
 * Whether the kernel has the destination only because gale-lb has added it for services or for NAT. own_addresses hears of an address a
 * moment later than its lease.
 */
static __noinline int_bool is_added_address(const struct packet *packet, __u32 flags)
{
	struct gale_lease *lease;

	if (!packet)
		return false;
	lease = flags & GALE_CONFIG_LEASES ? bpf_map_lookup_elem(&address_leases, &packet->key.destination) : NULL;
	if (!lease)
		return is_routed_address(packet);
	if (lease->flags & (GALE_LEASE_FLOATING | GALE_LEASE_RELEASED))
		return false;
	return machine_has(&packet->key.destination) || (!(flags & GALE_CONFIG_SHARED) && !lease_is_over(lease));
}

/*
 * The kernel has this address. It gets ICMP, packets of services, and those of connections that the machine has opened or had before. Only
 * a SYN opens a TCP connection, and the kernel refuses other segments itself, unless netfilter takes them to a container.
 */
static __always_inline int held_added(struct __sk_buff *skb, void *l4, void *end, struct packet *packet)
{
	if (skb->pkt_type != PACKET_HOST || held_parse(l4, end, packet, false))
		return TC_ACT_SHOT;
	if (held_is_for_service(skb, packet, false))
		return TC_ACT_UNSPEC;
	if (packet->key.protocol == IPPROTO_TCP)
		return (packet->tcp_flags & (TCP_SYN | TCP_ACK)) == TCP_SYN ? held_refuse(skb, packet) : TC_ACT_UNSPEC;
	return host_has_socket(skb, packet, 0) ? TC_ACT_UNSPEC : held_refuse(skb, packet);
}

/* Whether a server of this machine has the packet's port. No connection has the source port 0, so the kernel finds only such a socket. */
static __noinline int_bool held_has_server(struct __sk_buff *skb, const struct packet *packet)
{
	struct bpf_sock_tuple tuple = {};
	__u32 size = sizeof(tuple.ipv4);
	struct bpf_sock *socket;

	if (!packet)
		return false;
	if (packet->traits & PACKET_IPV6) {
		__builtin_memcpy(tuple.ipv6.daddr, &packet->key.destination, sizeof(tuple.ipv6.daddr));
		tuple.ipv6.dport = packet->key.destination_port;
		size = sizeof(tuple.ipv6);
	} else {
		tuple.ipv4.daddr = packet->key.destination.word[3];
		tuple.ipv4.dport = packet->key.destination_port;
	}
	if (packet->key.protocol == IPPROTO_TCP)
		socket = bpf_sk_lookup_tcp(skb, &tuple, size, BPF_F_CURRENT_NETNS, 0);
	else
		socket = bpf_sk_lookup_udp(skb, &tuple, size, BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return false;
	bpf_sk_release(socket);
	return true;
}

/* Adds a port to used_ports. If two processors take the same element, the next packet adds the port that was overwritten. */
static __noinline int held_add_port(__u32 protocol, __u32 port)
{
	struct gale_small_tables *tables = small_tables();
	__u32 entry = 1 << 24 | protocol << 16 | port;

	if (!tables)
		return 0;
	for (int i = 0; i < GALE_USED_PORTS_MAX; i++) {
		if (!tables->used_ports[i])
			tables->used_ports[i] = entry;
		if (tables->used_ports[i] == entry)
			break;
	}
	return 0;
}

/* Notes a packet whose sender held_added would turn away. A SYN proves no use: it may be from a scanner, and a firewall may drop it. */
static __always_inline void held_note(struct __sk_buff *skb, void *l4, void *end, struct packet *packet)
{
	if (packet->key.protocol != IPPROTO_TCP && packet->key.protocol != IPPROTO_UDP) {
		held_add_port(packet->key.protocol, 0);
		return;
	}
	if (parse_ports(l4, end, packet) || (packet->key.protocol == IPPROTO_TCP && packet->tcp_flags & (TCP_SYN | TCP_RST)))
		return;
	if (!held_is_for_service(skb, packet, false) && held_has_server(skb, packet))
		held_add_port(packet->key.protocol, bpf_ntohs(packet->key.destination_port));
}

static __always_inline int held_packet(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_config *settings = config_lookup();
	int protocol, is_shared, is_silent, is_icmp, is_guarded;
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
	/* Later fragments are of no use without the first one. */
	is_guarded = settings->flags & (GALE_CONFIG_ONLY_SERVICES | GALE_CONFIG_NOTE_PORTS) && !(packet->traits & PACKET_FRAGMENT_LATER);
	if (is_guarded && !is_icmp && is_added_address(packet, settings->flags)) {
		if (has_stopped(settings))
			return TC_ACT_UNSPEC;
		if (settings->flags & GALE_CONFIG_ONLY_SERVICES)
			return held_added(skb, cursor, end, packet);
		held_note(skb, cursor, end, packet);
		return TC_ACT_UNSPEC;
	}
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
