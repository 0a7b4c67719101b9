/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Fragments. Only the first one has ports. They are stored by (source, destination, id, protocol) for the later ones. A later fragment that
 * arrives before the first one is passed to the kernel. Behind NAT all clients look like one sender, so fragmented datagrams get a new id
 * from this replica.
 */
#ifndef GALELB_FRAGMENT_H
#define GALELB_FRAGMENT_H

#include "packets/csum.h"
#include "maps/maps.h"
#include "packets/packet.h"
#include "packets/trace.h"

static __always_inline void fragment_key(const struct packet *packet, struct fragment_key *key)
{
	key->source = packet->key.source;
	key->destination = packet->key.destination;
	key->id = packet->fragment_id;
	key->protocol = packet->key.protocol;
	key->zero[0] = 0;
	key->zero[1] = 0;
	key->zero[2] = 0;
}

/* IPv4 ids repeat after 65,536 datagrams. One counter for all processors, since separate ranges for each would repeat much earlier. */
static __always_inline __u32 fragment_new_id(void)
{
	__u32 zero = 0, id;
	struct flow_lock *first = bpf_map_lookup_elem(&flow_locks, &zero);

	if (!first || is_explaining())
		return 0;
	bpf_spin_lock(&first->lock);
	id = ++first->datagram_id;
	bpf_spin_unlock(&first->lock);
	return id;
}

/* Stores the ports of a first fragment. */
static __noinline int fragment_remember(struct packet *packet)
{
	struct fragment_key key;
	struct fragment value;

	if (!packet)
		return -1;
	packet->fragment_new_id = fragment_new_id();
	fragment_key(packet, &key);
	value.source_port = packet->key.source_port;
	value.destination_port = packet->key.destination_port;
	value.new_id = packet->fragment_new_id;
	if (is_explaining())
		return 0;
	return bpf_map_update_elem(&fragments, &key, &value, BPF_ANY);
}

/* Called for each first fragment before its service is known. Other ports stored under its id belong to an earlier datagram. */
static __noinline int fragment_forget(struct packet *packet)
{
	struct fragment_key key;
	struct fragment *value;

	if (!packet || is_explaining())
		return 0;
	fragment_key(packet, &key);
	/* An earlier program on this machine may have stored the ports of this very fragment. The later fragments need them. */
	value = bpf_map_lookup_elem(&fragments, &key);
	if (value && value->source_port == packet->key.source_port && value->destination_port == packet->key.destination_port)
		return 0;
	return bpf_map_delete_elem(&fragments, &key);
}

/* Fills in the ports of a later fragment. 0, or -1 if the first one is unknown. */
static __noinline int fragment_recall(struct packet *packet)
{
	struct fragment_key key;
	struct fragment *value;

	if (!packet)
		return -1;
	fragment_key(packet, &key);
	value = bpf_map_lookup_elem(&fragments, &key);
	if (!value)
		return -1;
	packet->key.source_port = value->source_port;
	packet->key.destination_port = value->destination_port;
	packet->fragment_new_id = value->new_id;
	packet->tcp_flags = TCP_ACK;
	packet->tcp_data_offset = sizeof(struct tcphdr);
	return 0;
}

/* Ports, for a later fragment those of its first. 0, or the reason to pass the packet. */
static __always_inline int parse_transport(void *cursor, void *end, struct packet *packet)
{
	if (unlikely(packet->traits & PACKET_FRAGMENT_LATER)) {
		if (fragment_recall(packet))
			return GALE_PASS_FRAGMENT;
	} else if (parse_ports(cursor, end, packet)) {
		return GALE_PASS_UNPARSED;
	}
	if (unlikely(packet->traits & PACKET_FRAGMENT_FIRST))
		fragment_forget(packet);
	return 0;
}

/* The difference that the new id makes in a checksum over an IPv6 packet. */
static __always_inline __wsum fragment_id_diff(const struct packet *packet)
{
	__be32 old = packet->fragment_id, new = bpf_htonl(packet->fragment_new_id);

	return bpf_csum_diff(&old, sizeof(old), &new, sizeof(new), 0);
}

/* Replaces the sender's id by the replica's. 0, or -1. */
static __always_inline int fragment_rewrite_id(void *l3, void *end, const struct packet *packet)
{
	if (packet->traits & PACKET_IPV6) {
		struct fragment_header *header = l3 + sizeof(struct ipv6hdr);

		if ((void *)(header + 1) > end)
			return -1;
		header->id = bpf_htonl(packet->fragment_new_id);
	} else {
		struct iphdr *ip = l3;
		__be16 id = bpf_htons(packet->fragment_new_id);

		if ((void *)(ip + 1) > end)
			return -1;
		ip->check = csum_update(ip->check, (__u64)id + (__u16)~ip->id);
		ip->id = id;
	}
	return 0;
}

#endif
