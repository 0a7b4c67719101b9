/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Headers of packets that the programs themselves originate. A reply goes from a packet's destination to its source. */
#ifndef GALELB_REPLY_H
#define GALELB_REPLY_H

#include "packets/csum.h"
#include "packets/machine.h"
#include "packets/packet.h"

enum { REPLY_TTL = 64, IPV4_WITHOUT_OPTIONS = 0x45 };

/*
 * Sums the pseudo header of a packet with these addresses and length bytes after the IP header. Turning source and destination around does
 * not change it. A mapped IPv4 address adds 0xffff, which is zero in ones complement.
 */
static __always_inline __u32 pseudo_sum(const struct gale_flow_key *key, __u32 length, __u32 protocol, __u32 sum)
{
	__u64 total = (__u64)sum + bpf_htonl(length) + bpf_htonl(protocol);

#pragma clang loop unroll(full)
	for (int n = 0; n < 4; n++)
		total += (__u64)key->source.word[n] + key->destination.word[n];
	return csum_shorten(total);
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
	__u64 sum = (__u64)from->word[3] + to->word[3];

	__builtin_memset(ip, 0, sizeof(*ip));
	*(__u8 *)ip = IPV4_WITHOUT_OPTIONS;
	ip->tot_len = bpf_htons(length);
	ip->frag_off = bpf_htons(IPV4_DONT_FRAGMENT);
	ip->ttl = REPLY_TTL;
	ip->protocol = protocol;
	ip->saddr = from->word[3];
	ip->daddr = to->word[3];
	sum += bpf_htonl((IPV4_WITHOUT_OPTIONS << 8) + length + IPV4_DONT_FRAGMENT + (REPLY_TTL << 8) + protocol);
	ip->check = ~csum_fold(sum);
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
