/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Datagrams that are larger than the MTU of the interface at which they arrive. Connection tracking on a bridge has reassembled them, or
 * they come from the loopback interface. An ICMP error would not help their sender. They arrive once more instead, in fragments.
 */
#ifndef GALELB_SPLIT_H
#define GALELB_SPLIT_H

#include "packets/csum.h"
#include "packets/machine.h"
#include "packets/parsed.h"
#include "packets/stats.h"
#include "services/node.h"

enum {
	PART_BYTES = 1024, /* fits every IPv6 path, also in a tunnel */
	PARTS_MAX = 65536 / PART_BYTES,
	PIECES_MAX = 2 * PARTS_MAX,	 /* of tunnel_fragments.h, where every second one can be nearly empty */
	PART_SUM_BYTES = PART_BYTES / 2, /* the most that bpf_csum_diff takes */
};

struct datagram_part {
	__u64 word[PART_BYTES / sizeof(__u64)];
};

/* The datagram from its UDP header on, or the pieces and the plan of tunnel_fragments.h. Only the programs use this map. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, PIECES_MAX + 1);
	__type(key, __u32);
	__type(value, struct datagram_part);
} datagram_parts SEC(".maps");

static __always_inline __u32 datagram_length(const struct packet *packet)
{
	return packet->ip_length - (packet->l4_offset - packet->l3_offset);
}

/* From 1 to PART_BYTES, in a way that older verifiers can follow. */
static __always_inline __u64 part_length(const struct packet *packet, __u32 number)
{
	__u64 last = datagram_length(packet) - number * PART_BYTES - 1;

	if (last >= PART_BYTES)
		last = PART_BYTES - 1;
	asm volatile("" : "+r"(last));
	return (last & (PART_BYTES - 1)) + 1;
}

static __always_inline __u16 part_sum(struct datagram_part *part)
{
	__u32 sum = bpf_csum_diff(NULL, 0, (__be32 *)part, PART_SUM_BYTES, 0);

	return csum_fold((__u32)bpf_csum_diff(NULL, 0, (void *)part + PART_SUM_BYTES, PART_SUM_BYTES, sum));
}

/*
 * Copies a part of the arrived packet to datagram_parts. Returns its sum, or -1.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int part_save(struct __sk_buff *skb, __u32 number)
{
	struct datagram_part *part = bpf_map_lookup_elem(&datagram_parts, &number);
	struct packet *packet = parsed_packet(PARSED_ARRIVED);

	if (!part || !packet)
		return -1;
	if (number * PART_BYTES >= datagram_length(packet))
		return 0;
	__builtin_memset(part, 0, sizeof(*part));
	if (bpf_skb_load_bytes(skb, packet->l4_offset + number * PART_BYTES, part, part_length(packet, number)))
		return -1;
	return part_sum(part);
}

/* Writes the IP headers of a fragment with length bytes from offset on. 0, or -1. */
static __always_inline int part_write_headers(struct __sk_buff *skb, const struct packet *packet, __u32 offset, __u32 length, __u32 id)
{
	void *l3 = (void *)(long)skb->data + sizeof(struct ethhdr), *end = (void *)(long)skb->data_end;
	int has_more = offset + length < datagram_length(packet);

	if (packet->traits & PACKET_IPV6) {
		struct ipv6hdr *ip = l3;
		struct fragment_header *fragment = (void *)(ip + 1);

		if ((void *)(fragment + 1) > end)
			return -1;
		*(__be32 *)ip = bpf_htonl(6 << 28 | packet->traffic_class << 20);
		ip->payload_len = bpf_htons(sizeof(*fragment) + length);
		ip->nexthdr = IPPROTO_FRAGMENT;
		ip->hop_limit = packet->ttl;
		__builtin_memcpy(&ip->saddr, &packet->key.source, 16);
		__builtin_memcpy(&ip->daddr, &packet->key.destination, 16);
		*fragment = (struct fragment_header){ IPPROTO_UDP, 0, bpf_htons(offset | (has_more ? IPV6_MORE_FRAGMENTS : 0)), id };
	} else {
		struct iphdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		*(__u8 *)ip = 0x45;
		ip->tos = packet->traffic_class;
		ip->tot_len = bpf_htons(sizeof(*ip) + length);
		ip->id = id;
		ip->frag_off = bpf_htons(offset / 8 | (has_more ? IPV4_MORE_FRAGMENTS : 0));
		ip->ttl = packet->ttl;
		ip->protocol = IPPROTO_UDP;
		ip->check = 0;
		ip->saddr = packet->key.source.word[3];
		ip->daddr = packet->key.destination.word[3];
		ip->check = ~csum_fold(bpf_csum_diff(NULL, 0, (__be32 *)ip, sizeof(*ip), 0));
	}
	return 0;
}

/*
 * Makes the frame a fragment of the arrived packet, and lets a copy arrive. 0, or -1.
 * Reads the parsed packet and datagram_parts.
 */
__attribute__((noinline)) int part_send(struct __sk_buff *skb, __u32 number, __u32 id)
{
	struct datagram_part *part = bpf_map_lookup_elem(&datagram_parts, &number);
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	__u32 start;

	if (!part || !packet)
		return -1;
	if (number * PART_BYTES >= datagram_length(packet))
		return 0;
	start = packet->l4_offset + (packet->traits & PACKET_IPV6 ? sizeof(struct fragment_header) : 0);
	if (bpf_skb_change_tail(skb, start + part_length(packet, number), 0) ||
	    bpf_skb_store_bytes(skb, start, part, part_length(packet, number), 0))
		return -1;
	if (part_write_headers(skb, packet, number * PART_BYTES, part_length(packet, number), id))
		return -1;
	return bpf_clone_redirect(skb, skb->ifindex, BPF_F_INGRESS) ? -1 : 0;
}

/*
 * Lets the arrived packet arrive again in fragments. The frame is of no use afterwards. 0, or -1.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int skb_split(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	__u32 zero = 0, sum = 0, id;
	struct udphdr *udp;
	int part;

	if (!packet)
		return -1;
#pragma clang loop unroll(disable)
	for (__u32 number = 0; number < PARTS_MAX; number++) {
		part = part_save(skb, number);
		if (part < 0)
			return -1;
		sum += part;
	}
	udp = bpf_map_lookup_elem(&datagram_parts, &zero);
	if (!udp)
		return -1;
	/* No NIC can complete the checksum of fragments. The field has the sum of the pseudo header. */
	if (skb_is_half_summed(skb, packet->l4_offset) > 0)
		udp->check = (__u16)~csum_fold(sum) ?: 0xffff;
	if (skb_cut(skb, packet, PART_BYTES))
		return -1;
	id = bpf_get_prandom_u32();
#pragma clang loop unroll(disable)
	for (__u32 number = 0; number < PARTS_MAX; number++) {
		if (part_send(skb, number, id))
			return -1;
	}
	return 0;
}

static __always_inline bool skb_needs_split(const struct __sk_buff *skb, const struct packet *packet)
{
	struct gale_config *settings = config_lookup();
	__u32 mtu;

	if (!settings || packet->key.protocol != IPPROTO_UDP)
		return false;
	if (skb->gso_size || packet->l3_offset != sizeof(struct ethhdr) ||
	    packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER | PACKET_OPTIONS))
		return false;
	mtu = machine_mtu(settings, skb->ifindex);
	return mtu && packet->ip_length > mtu;
}

/* Returns the verdict. Each fragment is counted when it arrives. TCX would ignore TC_ACT_STOLEN, and pass on the original. */
static __always_inline int split_datagram(struct __sk_buff *skb, const struct packet *packet)
{
	if (skb_split(skb))
		count_reason(GALE_DROP_TOO_BIG, packet->ip_length);
	return TC_ACT_SHOT;
}

#endif
