/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Parses packets. Each function takes the cursor and the end of the packet, checks the bounds before it reads, and moves the cursor behind
 * what it has read. A negative result means that the packet is not for us.
 */
#ifndef GALELB_PACKET_H
#define GALELB_PACKET_H

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/tcp.h>
#include <linux/udp.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>
#include "maps/layout.h"

#define likely(x) __builtin_expect(!!(x), 1)
#define unlikely(x) __builtin_expect(!!(x), 0)
#define maybe_unused __attribute__((unused)) /* used only by some programs */

enum {
	PACKET_VLAN_DEPTH_MAX = 2,
	IPV4_FRAGMENT_OFFSET = 0x1fff,
	IPV4_MORE_FRAGMENTS = 0x2000,
	IPV4_DONT_FRAGMENT = 0x4000,
	TCP_FIN = 0x01,
	TCP_SYN = 0x02,
	TCP_RST = 0x04,
	TCP_ACK = 0x10,
	TCP_URG = 0x20,
	TCP_FLAGS_OFFSET = 13,
	HEADER_OFFSET_MASK = 0x3ff, /* no header starts after this; the verifier requires a bound */
};

/* Properties of a parsed packet. */
enum packet_trait {
	PACKET_IPV6 = 1,
	PACKET_FRAGMENT_FIRST = 2,
	PACKET_FRAGMENT_LATER = 4, /* carries no ports: those of the key are 0 */
	PACKET_OPTIONS = 8,	   /* IPv4 options or IPv6 extension headers */
	PACKET_VLAN = 16,
	PACKET_BLOCKED = 32, /* its source is in blocks, with the index in block */
	PACKET_QUOTED = 64,  /* quoted by an ICMP error, so its TCP flags are unknown */
	PACKET_COOKIE = 128, /* it acknowledges a SYN cookie, and its tcp_flags say that it is a SYN */
};

struct packet {
	struct gale_flow_key key;
	__u16 l3_offset;
	__u16 l4_offset;
	__u32 ip_length; /* of the whole IP packet, as its header says; of IPv6 it may exceed 16 bits */
	__u8 traits;	 /* enum packet_trait */
	__u8 tcp_flags;
	__u8 ttl;
	__u8 traffic_class; /* IPv4 TOS, IPv6 traffic class */
	__u16 mtu;	    /* the MTU for a "packet too big" answer */
	__be32 fragment_id;
	__u32 fragment_new_id;
	__u32 block;
	__u8 tcp_data_offset; /* in bytes; for UDP as if there were no options */
};

enum { IPV6_FRAGMENT_OFFSET = 0xfff8, IPV6_MORE_FRAGMENTS = 1 };

struct fragment_header {
	__u8 next_header;
	__u8 reserved;
	__be16 offset;
	__be32 id;
};

struct vlan_header {
	__be16 tci;
	__be16 encapsulated_protocol;
};

static __always_inline void address_from_ipv4(struct gale_address *address, __be32 ipv4)
{
	address->word[0] = 0;
	address->word[1] = 0;
	address->word[2] = bpf_htonl(0x0000ffff);
	address->word[3] = ipv4;
}

static __always_inline void address_from_ipv6(struct gale_address *address, const struct in6_addr *ipv6)
{
	__builtin_memcpy(address, ipv6, sizeof(*address));
}

static __always_inline int_bool address_is_ipv4(const struct gale_address *address)
{
	return address->word[0] == 0 && address->word[1] == 0 && address->word[2] == bpf_htonl(0x0000ffff);
}

static __always_inline int_bool address_equal(const struct gale_address *a, const struct gale_address *b)
{
	int same_prefix = a->word[0] == b->word[0] && a->word[1] == b->word[1];

	return same_prefix && a->word[2] == b->word[2] && a->word[3] == b->word[3];
}

static __always_inline bool address_is_zero(const struct gale_address *address)
{
	return (address->word[0] | address->word[1] | address->word[2] | address->word[3]) == 0;
}

/* The length of a client's PROXY protocol header (forwarding/proxy.h). */
enum { PROXY_LENGTH_IPV4 = 28, PROXY_LENGTH_IPV6 = 52 };

static __always_inline __u32 proxy_length(const struct gale_flow_key *key)
{
	return address_is_ipv4(&key->source) ? PROXY_LENGTH_IPV4 : PROXY_LENGTH_IPV6;
}

static __always_inline bool is_syn(const struct packet *packet)
{
	return (packet->tcp_flags & (TCP_SYN | TCP_ACK | TCP_FIN | TCP_RST)) == TCP_SYN;
}

/* Later fragments open no flow. The first one did, or was dropped. */
static __always_inline int_bool is_opening(const struct packet *packet)
{
	return packet->key.protocol == IPPROTO_UDP ? !(packet->traits & PACKET_FRAGMENT_LATER) : is_syn(packet);
}

static __always_inline __be16 packet_ethertype(const struct packet *packet)
{
	return packet->traits & PACKET_IPV6 ? bpf_htons(ETH_P_IPV6) : bpf_htons(ETH_P_IP);
}

/*
 * Whether a frame is for this machine, whose MAC address is own. Switches also send frames for other machines here while they do not know
 * their port. Forwarding these would break or duplicate connections of other replicas. VRRP addresses (RFC 5798, 7.3) are accepted, because
 * an interface on top of this one may have them.
 */
static __always_inline int_bool frame_is_for(const void *frame, __u64 own)
{
	const __u16 *words = frame;
	__u64 address = words[0] | (__u64)words[1] << 16 | (__u64)words[2] << 32;

	if (address == own || !own)
		return true;
	return words[0] == 0 && words[1] == bpf_htons(0x5e00);
}

/* The ethertype behind at most two VLAN tags, or -1. */
static __always_inline int parse_ethernet(void **cursor, void *end, struct packet *packet)
{
	struct ethhdr *eth = *cursor;
	__be16 protocol;

	if ((void *)(eth + 1) > end)
		return -1;
	*cursor = eth + 1;
	protocol = eth->h_proto;
#pragma clang loop unroll(full)
	for (int depth = 0; depth < PACKET_VLAN_DEPTH_MAX; depth++) {
		struct vlan_header *vlan = *cursor;

		if (likely(protocol != bpf_htons(ETH_P_8021Q) && protocol != bpf_htons(ETH_P_8021AD)))
			break;
		if ((void *)(vlan + 1) > end)
			return -1;
		*cursor = vlan + 1;
		protocol = vlan->encapsulated_protocol;
		packet->traits |= PACKET_VLAN;
	}
	return protocol;
}

/* The ethertype of a packet that begins with its IP header, by the version in its first byte, or -1. */
static __always_inline int version_ethertype(const void *ip, const void *end)
{
	const __u8 *first = ip;

	if ((const void *)(first + 1) > end)
		return -1;
	switch (*first >> 4) {
	case 4: return bpf_htons(ETH_P_IP);
	case 6: return bpf_htons(ETH_P_IPV6);
	default: return -1;
	}
}

/* The ethertype, with the cursor moved past the link header. A headerless interface (WireGuard, TUN) has none. */
static __always_inline int parse_link(void **cursor, void *end, struct packet *packet, int headerless)
{
	return headerless ? version_ethertype(*cursor, end) : parse_ethernet(cursor, end, packet);
}

/* The IP protocol, with source, destination and traits filled in, or -1. */
static __always_inline int parse_ipv4(void **cursor, void *end, struct packet *packet)
{
	struct iphdr *ip = *cursor;
	__u32 header_length, length;
	__u16 fragment;

	if ((void *)(ip + 1) > end)
		return -1;
	header_length = ip->ihl * 4;
	length = bpf_ntohs(ip->tot_len);
	if (ip->version != 4 || header_length < sizeof(*ip) || length < header_length)
		return -1;
	packet->ip_length = length;
	packet->ttl = ip->ttl;
	packet->traffic_class = ip->tos;
	address_from_ipv4(&packet->key.source, ip->saddr);
	address_from_ipv4(&packet->key.destination, ip->daddr);
	fragment = bpf_ntohs(ip->frag_off);
	if (unlikely(fragment & (IPV4_FRAGMENT_OFFSET | IPV4_MORE_FRAGMENTS))) {
		packet->traits |= fragment & IPV4_FRAGMENT_OFFSET ? PACKET_FRAGMENT_LATER : PACKET_FRAGMENT_FIRST;
		packet->fragment_id = ip->id;
	}
	*cursor = ip + 1;
	if (unlikely(header_length > sizeof(*ip))) {
		packet->traits |= PACKET_OPTIONS;
		*cursor = (void *)ip + header_length;
	}
	return ip->protocol;
}

/* Parses an IPv6 fragment header and returns the next header. A complete packet in one fragment is not treated as a fragment. */
static __always_inline int parse_ipv6_fragment(void **cursor, void *end, struct packet *packet)
{
	struct fragment_header *header = *cursor;
	__u16 offset;

	if ((void *)(header + 1) > end)
		return -1;
	offset = bpf_ntohs(header->offset);
	packet->traits |= PACKET_OPTIONS;
	if (offset & IPV6_FRAGMENT_OFFSET)
		packet->traits |= PACKET_FRAGMENT_LATER;
	else if (offset & IPV6_MORE_FRAGMENTS)
		packet->traits |= PACKET_FRAGMENT_FIRST;
	packet->fragment_id = header->id;
	*cursor = header + 1;
	return header->next_header;
}

/*
 * Like parse_ipv4. The only supported extension header is a fragment header directly after the IPv6 header; other packets are not for us.
 */
static __always_inline int parse_ipv6(void **cursor, void *end, struct packet *packet)
{
	struct ipv6hdr *ip = *cursor;

	if ((void *)(ip + 1) > end || ip->version != 6)
		return -1;
	packet->ip_length = sizeof(*ip) + bpf_ntohs(ip->payload_len);
	packet->ttl = ip->hop_limit;
	packet->traffic_class = bpf_ntohs(*(__be16 *)ip) >> 4;
	packet->traits |= PACKET_IPV6;
	address_from_ipv6(&packet->key.source, &ip->saddr);
	address_from_ipv6(&packet->key.destination, &ip->daddr);
	*cursor = ip + 1;
	if (unlikely(ip->nexthdr == IPPROTO_FRAGMENT))
		return parse_ipv6_fragment(cursor, end, packet);
	return ip->nexthdr;
}

/* The IP protocol at the cursor, or -1. */
static __always_inline int parse_ip(void **cursor, void *end, int ethertype, struct packet *packet)
{
	if (ethertype == bpf_htons(ETH_P_IP))
		return parse_ipv4(cursor, end, packet);
	if (ethertype == bpf_htons(ETH_P_IPV6))
		return parse_ipv6(cursor, end, packet);
	return -1;
}

/* The IP protocol, with l3 at the IP header and the cursor behind it, or -1. */
static __always_inline int parse_headers(void **cursor, void **l3, void *end, struct packet *packet, int headerless)
{
	void *data = *cursor;
	int protocol = parse_link(cursor, end, packet, headerless);

	*l3 = *cursor;
	protocol = parse_ip(cursor, end, protocol, packet);
	packet->key.protocol = protocol;
	packet->key.zero[0] = 0;
	packet->key.zero[1] = 0;
	packet->key.zero[2] = 0;
	packet->l3_offset = *l3 - data;
	packet->l4_offset = *cursor - data;
	return protocol;
}

/* The length from the IP header to the data. */
static __always_inline __u32 length_before_data(const struct packet *packet)
{
	__u32 headers = packet->l4_offset - packet->l3_offset;

	if (!(packet->traits & PACKET_FRAGMENT_LATER))
		headers += packet->key.protocol == IPPROTO_TCP ? packet->tcp_data_offset : sizeof(struct udphdr);
	return headers;
}

/*
 * Whether the lengths in the headers contradict each other or the frame, which has length bytes from the IP header on. Checked only for
 * packets to a service; others are for the kernel.
 */
static __always_inline int_bool is_malformed(const struct packet *packet, __u32 length)
{
	return packet->ip_length > length || packet->ip_length < length_before_data(packet) ||
	       packet->tcp_data_offset < sizeof(struct tcphdr);
}

/* Ports, and a TCP packet's flags; the cursor stays at the header. 0, or -1. */
static __always_inline int parse_ports(void *cursor, void *end, struct packet *packet)
{
	struct udphdr *udp = cursor;

	if (packet->key.protocol == IPPROTO_TCP) {
		if (cursor + sizeof(struct tcphdr) > end)
			return -1;
		packet->tcp_flags = ((__u8 *)cursor)[TCP_FLAGS_OFFSET];
		packet->tcp_data_offset = (((__u8 *)cursor)[TCP_FLAGS_OFFSET - 1] >> 4) * 4;
	} else {
		if ((void *)(udp + 1) > end)
			return -1;
		packet->tcp_flags = 0;
		packet->tcp_data_offset = sizeof(struct tcphdr);
	}
	packet->key.source_port = udp->source;
	packet->key.destination_port = udp->dest;
	return 0;
}

/* Ethernet with two tags, IPv4 with all options, TCP without any. */
enum {
	HEADERS_LENGTH_MAX = sizeof(struct ethhdr) + PACKET_VLAN_DEPTH_MAX * sizeof(struct vlan_header) + 60 + sizeof(struct tcphdr),
	TCP_OPTIONS_MAX = 40,
};

/* Returns how many bytes the headers need, as far as they are already readable. */
static __always_inline __u32 headers_length(void *data, void *end, int headerless)
{
	__u32 l3_offset = headerless ? 0 : sizeof(struct ethhdr);
	struct ethhdr *eth = data;
	struct iphdr *ipv4 = data + l3_offset;
	struct ipv6hdr *ipv6 = data + l3_offset;
	int ethertype;

	if ((void *)(ipv6 + 1) > end)
		return HEADERS_LENGTH_MAX;
	ethertype = headerless ? version_ethertype(data, end) : eth->h_proto;
	if (ethertype == bpf_htons(ETH_P_IP) && ipv4->ihl * 4 == sizeof(*ipv4))
		return l3_offset + sizeof(*ipv4) + (ipv4->protocol == IPPROTO_TCP ? sizeof(struct tcphdr) : sizeof(struct udphdr));
	if (ethertype == bpf_htons(ETH_P_IPV6) && (ipv6->nexthdr == IPPROTO_TCP || ipv6->nexthdr == IPPROTO_UDP))
		return l3_offset + sizeof(*ipv6) + (ipv6->nexthdr == IPPROTO_TCP ? sizeof(struct tcphdr) : sizeof(struct udphdr));
	return HEADERS_LENGTH_MAX;
}

/* Makes length bytes readable in TC, or as many as there are. 0, or negative. */
static __always_inline int skb_pull(struct __sk_buff *skb, __u32 length)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;

	if (likely(skb->len <= end - data))
		return 0;
	return bpf_skb_pull_data(skb, skb->len < length ? skb->len : length);
}

/*
 * Makes the headers readable that are outside the packet's linear part, but no more: packets of local senders have their payload outside,
 * and pulling one byte of it copies data. 0, or negative.
 */
static __always_inline int skb_pull_headers(struct __sk_buff *skb, int headerless)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	__u32 length = headers_length(data, end, headerless);

	return likely(data + length <= end) ? 0 : skb_pull(skb, length);
}

/*
 * Whether the packet has a partial checksum (CHECKSUM_PARTIAL). The kernel then ignores updates of a sum that is not for the pseudo header.
 * Overwrites two bytes at offset, which must be even. 0, 1, or negative.
 */
static __always_inline int skb_is_half_summed(struct __sk_buff *skb, __u32 offset)
{
	__u16 sum = 0;

	if (bpf_skb_store_bytes(skb, offset, &sum, sizeof(sum), 0) || bpf_l4_csum_replace(skb, offset, 0, bpf_htons(1), sizeof(sum)) ||
	    bpf_skb_load_bytes(skb, offset, &sum, sizeof(sum)))
		return -1;
	return sum == 0;
}

/*
 * Cuts the packet to length bytes, at least 20 after the IP header, so that an answer with its own checksums can be written into it. The
 * Ethernet header, if any, stays. Cutting discards a checksum over the whole packet (CHECKSUM_COMPLETE). With a partial checksum, the
 * kernel does not allow removing the checksum field, which also shows that it is partial; it does allow removing everything before that
 * field. Kernels before 2025 then allow no other length, so the length is set first. Kernels before 2023 do not allow it at all: there is
 * no answer. 0, or -1.
 */
static __always_inline int skb_cut(struct __sk_buff *skb, const struct packet *packet, __u32 length)
{
	__u32 l4_offset = packet->l4_offset & HEADER_OFFSET_MASK;
	__u32 check = packet->key.protocol == IPPROTO_TCP ? offsetof(struct tcphdr, check) : offsetof(struct udphdr, check);
	__u32 taken = l4_offset + sizeof(__be16);

	if (likely(!bpf_skb_change_tail(skb, l4_offset + check, 0)))
		return bpf_skb_change_tail(skb, length, 0) ? -1 : 0;
	if (bpf_skb_change_tail(skb, taken + length, 0) || bpf_skb_adjust_room(skb, -(__s32)taken, BPF_ADJ_ROOM_MAC, 0))
		return -1;
	return skb_is_half_summed(skb, l4_offset) ? -1 : 0;
}

/* The IP length of the packets that leave. If several were merged, that of one segment. */
static __always_inline __u32 skb_leaving_length(const struct __sk_buff *skb, const struct packet *packet)
{
	return likely(!skb->gso_size) ? packet->ip_length : length_before_data(packet) + skb->gso_size;
}

static __always_inline __u32 skb_segments(const struct __sk_buff *skb)
{
	return skb->gso_segs ? skb->gso_segs : 1;
}

#endif
