/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Headers of packets that the programs themselves originate. A reply goes from a packet's destination to its source. */
#ifndef GALELB_REPLY_H
#define GALELB_REPLY_H

#include "packets/csum.h"
#include "packets/machine.h"
#include "packets/packet.h"

enum { REPLY_TTL = 64 };

/*
 * Sums the pseudo header of a packet with these addresses and length bytes after the IP header. Turning source and destination around does
 * not change it. A mapped IPv4 address adds 0xffff, which is zero in ones complement.
 */
static __always_inline __u32 pseudo_sum(const struct gale_flow_key *key, __u32 length, __u32 protocol, __u32 sum)
{
	__be32 pseudo[2] = { bpf_htonl(length), bpf_htonl(protocol) };

	sum = bpf_csum_diff(NULL, 0, (__be32 *)&key->source, 32, sum);
	return bpf_csum_diff(NULL, 0, pseudo, sizeof(pseudo), sum);
}

static __always_inline void mac_swap(struct ethhdr *eth)
{
	__u8 mac[ETH_ALEN];

	__builtin_memcpy(mac, eth->h_dest, ETH_ALEN);
	__builtin_memcpy(eth->h_dest, eth->h_source, ETH_ALEN);
	__builtin_memcpy(eth->h_source, mac, ETH_ALEN);
}

/* Where there is an Ethernet header. */
static __always_inline void packet_turn_macs(const struct packet *packet, void *data)
{
	if (packet->l3_offset)
		mac_swap(data);
}

static __always_inline void write_ipv4(struct iphdr *ip, const struct gale_address *from, const struct gale_address *to, __u16 length,
				       __u8 protocol)
{
	__builtin_memset(ip, 0, sizeof(*ip));
	*(__u8 *)ip = 0x45;
	ip->tot_len = bpf_htons(length);
	ip->frag_off = bpf_htons(IPV4_DONT_FRAGMENT);
	ip->ttl = REPLY_TTL;
	ip->protocol = protocol;
	ip->saddr = from->word[3];
	ip->daddr = to->word[3];
	ip->check = ~csum_fold(bpf_csum_diff(NULL, 0, (__be32 *)ip, sizeof(*ip), 0));
}

static __always_inline void write_ipv6(struct ipv6hdr *ip, const struct gale_address *from, const struct gale_address *to,
				       __u16 payload_length, __u8 protocol)
{
	__builtin_memset(ip, 0, sizeof(*ip));
	*(__u8 *)ip = 0x60;
	ip->payload_len = bpf_htons(payload_length);
	ip->nexthdr = protocol;
	ip->hop_limit = REPLY_TTL;
	__builtin_memcpy(&ip->saddr, from, 16);
	__builtin_memcpy(&ip->daddr, to, 16);
}

static __always_inline void reply_write_ipv4(const struct packet *packet, struct iphdr *ip, __u16 length, __u8 protocol)
{
	write_ipv4(ip, &packet->key.destination, &packet->key.source, length, protocol);
}

static __always_inline void reply_write_ipv6(const struct packet *packet, struct ipv6hdr *ip, __u16 payload_length, __u8 protocol)
{
	write_ipv6(ip, &packet->key.destination, &packet->key.source, payload_length, protocol);
}

#endif
