/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Connections that the replica's own host has opened. The kernel chooses their ports from ip_local_port_range, in which a service may have
 * ports too. User space marks such services with GALE_SERVICE_HOST_PORTS. For all others, this costs nothing.
 */
#ifndef GALELB_HOST_H
#define GALELB_HOST_H

#include "packets/hook.h"
#include "packets/packet.h"

/* The key of a packet has the layout of the tuple for IPv6. */
_Static_assert(offsetof(struct gale_flow_key, protocol) == sizeof(((struct bpf_sock_tuple *)0)->ipv6), "a key begins with a tuple");

/*
 * Whether the host has a socket for a packet that belongs to no flow. Listening sockets do not count: their port is the service's. A
 * datagram socket without a peer may be a server or a client. In a range of ports it counts as a client, because the kernel may have chosen
 * its port.
 */
static __noinline int_bool host_has_socket(struct public_md *ctx, struct packet *packet, __u32 service_flags)
{
	struct bpf_sock_tuple ipv4;
	struct bpf_sock_tuple *tuple = &ipv4;
	__u32 size = sizeof(ipv4.ipv4);
	struct bpf_sock *socket;
	int found;

	if (!packet)
		return false;
	ipv4.ipv4.saddr = packet->key.source.word[3];
	ipv4.ipv4.daddr = packet->key.destination.word[3];
	ipv4.ipv4.sport = packet->key.source_port;
	ipv4.ipv4.dport = packet->key.destination_port;
	if (packet->traits & PACKET_IPV6) {
		tuple = (struct bpf_sock_tuple *)&packet->key;
		size = sizeof(ipv4.ipv6);
	}
	if (packet->key.protocol == IPPROTO_TCP) {
		socket = bpf_skc_lookup_tcp(ctx, tuple, size, BPF_F_CURRENT_NETNS, 0);
		if (!socket)
			return false;
		found = socket->state != BPF_TCP_LISTEN;
		bpf_sk_release(socket);
		/* The verifier does not allow that both branches share an instruction that uses a socket. */
		asm volatile("" : "+r"(found));
		return found;
	}
	socket = bpf_sk_lookup_udp(ctx, tuple, size, BPF_F_CURRENT_NETNS, 0);
	if (!socket)
		return false;
	found = socket->state == BPF_TCP_ESTABLISHED || service_flags & GALE_SERVICE_RANGE;
	bpf_sk_release(socket);
	return found;
}

static __always_inline bool is_for_host(struct public_md *ctx, struct packet *packet, const struct gale_service *service)
{
	return unlikely(service->flags & GALE_SERVICE_HOST_PORTS) && host_has_socket(ctx, packet, service->flags);
}

#endif
