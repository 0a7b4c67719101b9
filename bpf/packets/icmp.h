/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * ICMP and ICMPv6. An error quotes the packet it is about: at least its IP header and eight bytes (RFC 792,
 * RFC 4443), which is enough to find the flow. The quote is translated like the packet was, backwards.
 */
#ifndef GALELB_ICMP_H
#define GALELB_ICMP_H

#include "packets/csum.h"
#include "packets/packet.h"

struct icmp_header {
	__u8 type;
	__u8 code;
	__sum16 check;
	__be32 rest;
};

enum icmp_type {
	ICMP_ECHO_REPLY = 0,
	ICMP_UNREACHABLE = 3,
	ICMP_ECHO_REQUEST = 8,
	ICMP_TIME_EXCEEDED = 11,
	ICMP_PARAMETER = 12,
	ICMPV6_UNREACHABLE = 1,
	ICMPV6_TOO_BIG = 2,
	ICMPV6_PARAMETER = 4,
	ICMPV6_ECHO_REQUEST = 128,
	ICMPV6_ECHO_REPLY = 129,
};

enum {
	ICMP_CODE_PORT_UNREACHABLE = 3,
	ICMP_CODE_FRAGMENTATION_NEEDED = 4,
	ICMPV6_CODE_PORT_UNREACHABLE = 4,
	QUOTE_TRANSPORT_LENGTH = 8,
	ICMP_PULL_LENGTH = 192, /* Ethernet, IPv6, ICMPv6, and a quote with its TCP checksum */
};

static __always_inline int_bool icmp_is_error(const struct packet *packet, __u8 type)
{
	if (packet->traits & PACKET_IPV6)
		return type >= ICMPV6_UNREACHABLE && type <= ICMPV6_PARAMETER;
	return type == ICMP_UNREACHABLE || type == ICMP_TIME_EXCEEDED || type == ICMP_PARAMETER;
}

static __always_inline bool icmp_is_echo_request(const struct packet *packet, __u8 type)
{
	return type == (packet->traits & PACKET_IPV6 ? ICMPV6_ECHO_REQUEST : ICMP_ECHO_REQUEST);
}

static __always_inline bool icmp_is_port_unreachable(const struct packet *packet, const struct icmp_header *icmp)
{
	if (packet->traits & PACKET_IPV6)
		return icmp->type == ICMPV6_UNREACHABLE && icmp->code == ICMPV6_CODE_PORT_UNREACHABLE;
	return icmp->type == ICMP_UNREACHABLE && icmp->code == ICMP_CODE_PORT_UNREACHABLE;
}

/* Whether the packet could not be delivered, for another reason than its size. */
static __always_inline bool icmp_is_unreachable(const struct packet *packet, const struct icmp_header *icmp)
{
	if (packet->traits & PACKET_IPV6)
		return icmp->type == ICMPV6_UNREACHABLE;
	return icmp->type == ICMP_UNREACHABLE && icmp->code != ICMP_CODE_FRAGMENTATION_NEEDED;
}

/* Whether the ICMP header is within the packet. The frame may be longer than the length in its IP header. */
static __always_inline bool icmp_is_whole(const struct packet *packet)
{
	return packet->ip_length >= packet->l4_offset - packet->l3_offset + sizeof(struct icmp_header);
}

/*
 * Parses the packet that an error quotes. Source and destination of its key are swapped, so that it finds the same flow entry as packets
 * from that side. Its ip_length is the length of the quote. Data after the quote is not part of it, nor of the error's checksum. 0, or -1.
 */
static __always_inline int parse_quote(void *data, void *end, const struct packet *error, struct packet *quoted)
{
	__u32 offset = error->l4_offset + sizeof(struct icmp_header);
	void *l3 = data + (offset & HEADER_OFFSET_MASK);
	struct udphdr *ports;

	quoted->traits |= PACKET_QUOTED;
	quoted->l3_offset = offset;
	quoted->ip_length = error->l3_offset + error->ip_length - offset;
	if (quoted->traits & PACKET_IPV6) {
		struct ipv6hdr *ip = l3;

		if ((void *)(ip + 1) > end || ip->version != 6)
			return -1;
		address_from_ipv6(&quoted->key.source, &ip->daddr);
		address_from_ipv6(&quoted->key.destination, &ip->saddr);
		quoted->key.protocol = ip->nexthdr;
		quoted->l4_offset = offset + sizeof(*ip);
		if (ip->nexthdr == IPPROTO_FRAGMENT) {
			struct fragment_header *fragment = (void *)(ip + 1);

			if ((void *)(fragment + 1) > end || fragment->offset & bpf_htons(IPV6_FRAGMENT_OFFSET))
				return -1;
			quoted->key.protocol = fragment->next_header;
			quoted->l4_offset += sizeof(*fragment);
		}
	} else {
		struct iphdr *ip = l3;

		if ((void *)(ip + 1) > end || ip->version != 4 || ip->ihl < 5)
			return -1;
		if (ip->frag_off & bpf_htons(IPV4_FRAGMENT_OFFSET))
			return -1;
		address_from_ipv4(&quoted->key.source, ip->daddr);
		address_from_ipv4(&quoted->key.destination, ip->saddr);
		quoted->key.protocol = ip->protocol;
		quoted->l4_offset = offset + ip->ihl * 4;
	}
	if (quoted->key.protocol != IPPROTO_TCP && quoted->key.protocol != IPPROTO_UDP)
		return -1;
	ports = data + (quoted->l4_offset & HEADER_OFFSET_MASK);
	if ((void *)ports + QUOTE_TRANSPORT_LENGTH > end || quoted->l4_offset - offset + QUOTE_TRANSPORT_LENGTH > quoted->ip_length)
		return -1;
	quoted->key.source_port = ports->dest;
	quoted->key.destination_port = ports->source;
	quoted->key.zero[0] = 0;
	quoted->key.zero[1] = 0;
	quoted->key.zero[2] = 0;
	quoted->tcp_flags = 0;
	return 0;
}

/* Subtracts in ones complement. */
static __always_inline __u64 csum_negative(__u64 diff)
{
	return (__u16)~csum_fold(diff);
}

/* Updates the transport checksum at offset, if the quote contains it. Returns by how much it changed. */
static __always_inline __u64 translate_quoted_check(void *transport, void *end, const struct packet *quoted, __u32 offset, __u64 diff)
{
	__sum16 *field = transport + offset;

	if ((void *)(field + 1) > end || quoted->l4_offset - quoted->l3_offset + offset + sizeof(*field) > quoted->ip_length)
		return 0;
	*field = csum_update(*field, diff);
	return csum_negative(diff);
}

/* Adds to the number at an offset of a quoted segment, if the quote contains it. Returns by how much the sum of the quote changes. */
static __always_inline __u32 quoted_number_add(void *transport, void *end, const struct packet *quoted, __u32 offset, __u32 addend)
{
	__be32 *number = transport + offset, old;
	__u64 diff;

	if ((void *)(number + 1) > end || quoted->l4_offset - quoted->l3_offset + offset + sizeof(*number) > quoted->ip_length)
		return 0;
	old = *number;
	*number = bpf_htonl(bpf_ntohl(old) + addend);
	diff = csum_word_diff(old, *number);
	return csum_fold(diff + translate_quoted_check(transport, end, quoted, offsetof(struct tcphdr, check), diff));
}

/*
 * Translates the sequence number of a client's segment, or the acknowledgement of a node's, which count the PROXY protocol header for the
 * node only. Returns by how much the sum of the quote changes.
 */
static __noinline __u32 translate_quoted_number(void *transport, void *end, struct packet *quoted, int is_client)
{
	__u32 offset = is_client ? offsetof(struct tcphdr, seq) : offsetof(struct tcphdr, ack_seq);
	__u32 length;

	if (!quoted)
		return 0;
	length = proxy_length(&quoted->key);
	return quoted_number_add(transport, end, quoted, offset, is_client ? -length : length);
}

/*
 * Translates the quote back to what the receiver of the error had sent. flow is the entry that the quote's key has found. Adds the change
 * of everything in the ICMP checksum to *diff. 0, or -1.
 */
static __always_inline int translate_quote(void *data, void *end, struct packet *quoted, const struct gale_flow *flow, __u64 *diff)
{
	void *l3 = data + (quoted->l3_offset & HEADER_OFFSET_MASK);
	struct udphdr *ports = data + (quoted->l4_offset & HEADER_OFFSET_MASK);
	__u64 transport_diff = (__u64)flow->address_csum_diff + flow->port_csum_diff;

	if ((void *)(ports + 1) > end)
		return -1;
	if (quoted->traits & PACKET_IPV6) {
		struct ipv6hdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		__builtin_memcpy(&ip->saddr, &flow->destination, 16);
		__builtin_memcpy(&ip->daddr, &flow->source, 16);
		*diff += flow->address_csum_diff;
	} else {
		struct iphdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		/* The header's checksum changes by the opposite of its addresses, so both cancel out in the ICMP checksum. */
		ip->saddr = flow->destination.word[3];
		ip->daddr = flow->source.word[3];
		ip->check = csum_update(ip->check, flow->address_csum_diff);
	}
	ports->source = flow->destination_port;
	ports->dest = flow->source_port;
	*diff += flow->port_csum_diff;
	if (quoted->key.protocol == IPPROTO_TCP)
		*diff += translate_quoted_check(ports, end, quoted, offsetof(struct tcphdr, check), transport_diff);
	else if (ports->check)
		*diff += translate_quoted_check(ports, end, quoted, offsetof(struct udphdr, check), transport_diff);
	if (unlikely(flow->direction & GALE_PROXY_SENT))
		*diff += translate_quoted_number(ports, end, quoted, flow->direction & GALE_FLOW_REVERSE);
	return 0;
}

/* Rewrites the error's own IP header, from the translated address to the receiver. 0, or -1. */
static __always_inline int translate_error(void *data, void *end, const struct packet *packet, const struct gale_flow *flow, __u64 diff)
{
	void *l3 = data + (packet->l3_offset & HEADER_OFFSET_MASK);
	struct icmp_header *icmp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	__s64 addresses;

	if ((void *)(icmp + 1) > end)
		return -1;
	if (packet->traits & PACKET_IPV6) {
		struct ipv6hdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		/* ICMPv6 sums a pseudo header, ICMP does not. */
		addresses = bpf_csum_diff((__be32 *)&packet->key.source, 32, (__be32 *)&flow->source, 32, 0);
		__builtin_memcpy(&ip->saddr, &flow->source, 16);
		__builtin_memcpy(&ip->daddr, &flow->destination, 16);
		ip->hop_limit--;
		diff += (__u32)addresses;
	} else {
		struct iphdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		addresses = bpf_csum_diff((__be32 *)&packet->key.source, 32, (__be32 *)&flow->source, 32, 0);
		ip->saddr = flow->source.word[3];
		ip->daddr = flow->destination.word[3];
		ip->ttl--;
		ip->check = csum_update(ip->check, (__u32)addresses + csum_ttl_diff());
	}
	icmp->check = csum_update(icmp->check, diff);
	return 0;
}

#endif
