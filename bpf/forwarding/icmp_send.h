/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* ICMP errors that the programs themselves originate, in XDP (xdp_) and in TC (skb_). */
#ifndef GALELB_ICMP_SEND_H
#define GALELB_ICMP_SEND_H

#include "packets/icmp.h"
#include "forwarding/icmp_limit.h"
#include "packets/reply.h"

enum {
	ERROR_IPV4 = sizeof(struct iphdr) + sizeof(struct icmp_header),
	ERROR_IPV6 = sizeof(struct ipv6hdr) + sizeof(struct icmp_header),
	ERROR_LENGTH_IPV4 = 576,  /* at most, with the quote: RFC 1812, 4.3.2.3 */
	ERROR_LENGTH_IPV6 = 1280, /* RFC 4443, 2.4 c */
	QUOTE_MAX = ERROR_LENGTH_IPV6 - ERROR_IPV6,
	SUM_STEP = 16,
	SUM_STEPS_MAX = (QUOTE_MAX + sizeof(struct icmp_header)) / SUM_STEP,
	VLAN_LENGTH = sizeof(struct vlan_header),
};

/* Moves the Ethernet header with its tags to the frame's new start, which is distance bytes before. 0, or -1. */
static __always_inline int move_ethernet(void *data, void *end, __u32 length, __u32 distance)
{
	const __u32 outer_tag = sizeof(struct ethhdr), inner_tag = outer_tag + VLAN_LENGTH, longest = inner_tag + VLAN_LENGTH;
	void *old = data + distance;

	barrier_var(old);
	if (data + longest > end || old + longest > end)
		return -1;
	__builtin_memcpy(data, old, sizeof(struct ethhdr));
	if (length > outer_tag)
		__builtin_memcpy(data + outer_tag, old + outer_tag, VLAN_LENGTH);
	if (length > inner_tag)
		__builtin_memcpy(data + inner_tag, old + inner_tag, VLAN_LENGTH);
	return 0;
}

/* Returns how much of the packet an error may quote, including options and extension headers. */
static __always_inline __u32 quote_length(const struct packet *packet)
{
	__u32 most = packet->traits & PACKET_IPV6 ? QUOTE_MAX : ERROR_LENGTH_IPV4 - ERROR_IPV4;

	return packet->ip_length < most ? packet->ip_length : most;
}

/*
 * Sums length bytes of ICMP header and quote. In a frame, which ends at end, the verifier must see that they exist. The rest after the loop
 * is checked again, so that the verifier does not follow it once for each number of steps.
 */
static __always_inline __u32 error_sum(const void *bytes, int in_frame, const void *end, __u32 length)
{
	const __u32 *words;
	const __u16 *halves;
	const __u8 *last;
	__u64 sum = 0;

	if (length > QUOTE_MAX + sizeof(struct icmp_header))
		return 0;
#pragma clang loop unroll(disable)
	for (__u32 step = 0; step < SUM_STEPS_MAX; step++) {
		words = bytes + step * SUM_STEP;
		barrier_var(words);
		if ((step + 1) * SUM_STEP > length || (in_frame && (const void *)(words + 4) > end))
			break;
		sum += (__u64)words[0] + words[1] + words[2] + words[3];
	}
	halves = bytes + (length & ~(SUM_STEP - 1));
	length &= SUM_STEP - 1;
#pragma clang loop unroll(disable)
	for (int half = 0; half < (SUM_STEP - 1) / 2; half++) {
		barrier_var(halves);
		if (length < 2 || (in_frame && (const void *)(halves + 1) > end))
			break;
		sum += *halves++;
		length -= 2;
	}
	last = (const __u8 *)halves + 1;
	asm volatile("" : "+r"(last)); /* the verifier accepts only this form as a proof */
	if (length == 1 && !(in_frame && (const void *)last > end))
		sum += bpf_htons(*(const __u8 *)halves << 8);
	return csum_fold(sum);
}

/* An ICMP header but for its checksum; too big when mtu is given, else port unreachable. */
static __always_inline void write_icmp(const struct packet *packet, struct icmp_header *icmp, __u32 mtu)
{
	if (packet->traits & PACKET_IPV6) {
		icmp->type = mtu ? ICMPV6_TOO_BIG : ICMPV6_UNREACHABLE;
		icmp->code = mtu ? 0 : ICMPV6_CODE_PORT_UNREACHABLE;
	} else {
		icmp->type = ICMP_UNREACHABLE;
		icmp->code = mtu ? ICMP_CODE_FRAGMENTATION_NEEDED : ICMP_CODE_PORT_UNREACHABLE;
	}
	icmp->check = 0;
	icmp->rest = bpf_htonl(mtu); /* RFC 1191: the low 16 bits */
}

/*
 * Returns the checksum of an error from the sum of its header and quote, which have length bytes. For ICMPv6 it includes a pseudo header,
 * in which the order of source and destination does not matter.
 */
static __always_inline __sum16 icmp_check(const struct packet *packet, __u32 length, __u32 sum)
{
	return ~csum_fold(packet->traits & PACKET_IPV6 ? pseudo_sum(&packet->key, length, IPPROTO_ICMPV6, sum) : sum);
}

/* Sums an error in a frame. A global function, so that the verifier checks it once instead of on each path that leads here. */
__attribute__((noinline)) int xdp_error_sum(struct xdp_md *ctx, __u32 offset, __u32 length)
{
	return error_sum((void *)(long)ctx->data + (offset & HEADER_OFFSET_MASK), 1, (void *)(long)ctx->data_end, length);
}

/*
 * Answers a packet with an ICMP error that quotes it: too big if mtu is given, otherwise port unreachable. Returns the verdict, or -1.
 * After -1 the frame may be incomplete and must be dropped.
 */
maybe_unused static __noinline int xdp_send_icmp_error(struct xdp_md *ctx, struct packet *packet, __u32 mtu)
{
	__u32 l3_offset, quote, length;
	struct icmp_header *icmp;
	void *data, *end, *l3;
	int delta, ipv6;

	if (!packet)
		return -1;
	ipv6 = packet->traits & PACKET_IPV6;
	l3_offset = packet->l3_offset & HEADER_OFFSET_MASK;
	quote = quote_length(packet);
	length = sizeof(*icmp) + quote;
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	delta = (int)(l3_offset + quote) - (int)(end - data);
	if (delta > 0 || !error_is_allowed(packet, mtu ? TOO_BIG_COST_MS : UNREACHABLE_COST_MS))
		return -1;
	if (delta < 0 && bpf_xdp_adjust_tail(ctx, delta))
		return -1;
	if (bpf_xdp_adjust_head(ctx, ipv6 ? -ERROR_IPV6 : -ERROR_IPV4))
		return -1;
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	if (move_ethernet(data, end, l3_offset, ipv6 ? ERROR_IPV6 : ERROR_IPV4))
		return -1;
	mac_swap(data);
	l3 = data + l3_offset;
	if (l3 + ERROR_IPV6 > end)
		return -1;
	if (ipv6) {
		reply_write_ipv6(packet, l3, length, IPPROTO_ICMPV6);
		icmp = l3 + sizeof(struct ipv6hdr);
	} else {
		reply_write_ipv4(packet, l3, sizeof(struct iphdr) + length, IPPROTO_ICMP);
		icmp = l3 + sizeof(struct iphdr);
	}
	write_icmp(packet, icmp, mtu);
	icmp->check = icmp_check(packet, length, xdp_error_sum(ctx, (void *)icmp - data, length));
	return XDP_TX;
}

/*
 * Buffer for answers in TC, since the quote may be in several parts of the packet and the stack is too small. The quote is always at the
 * same position, directly after the headers. It is followed by as many bytes as the verifier assumes that the sum may read.
 */
struct error_answer {
	__u8 headers[ERROR_IPV6];
	__u8 quote[QUOTE_MAX];
	__u8 zero[SUM_STEP];
};

_Static_assert(sizeof(struct error_answer) == ANSWER_BYTES, "cpu_memory has room for it");

static __always_inline struct error_answer *error_answer(void)
{
	struct cpu_memory *memory = cpu_memory();

	return memory ? (void *)memory->answer : NULL;
}

/*
 * Returns the sum of an ICMP error that is being built, from its ICMP header on.
 * Reads answer of cpu_memory.
 */
__attribute__((noinline)) int skb_error_sum(__u32 length)
{
	struct error_answer *answer = error_answer();

	return answer ? error_sum(answer->quote - sizeof(struct icmp_header), 0, NULL, length) : 0;
}

/* As xdp_send_icmp_error. */
static __noinline int skb_send_icmp_error(struct __sk_buff *skb, struct packet *packet, __u32 mtu)
{
	struct error_answer *answer = error_answer();
	__u32 l3_offset, quote, length;
	struct icmp_header *icmp;
	void *data, *end;
	int error;

	if (!packet || !answer)
		return -1;
	l3_offset = packet->l3_offset & HEADER_OFFSET_MASK;
	quote = quote_length(packet);
	length = sizeof(*icmp) + quote;
	icmp = (void *)(answer->quote - sizeof(*icmp));
	if (!error_is_allowed(packet, mtu ? TOO_BIG_COST_MS : UNREACHABLE_COST_MS))
		return -1;
	/* The verifier must see from one comparison that it is 1 to QUOTE_MAX: before 5.11, it learns nothing from a test for 0. */
	quote--;
	asm volatile("" : "+r"(quote));
	if (quote >= QUOTE_MAX)
		return -1;
	quote++;
	if (bpf_skb_load_bytes(skb, l3_offset, answer->quote, quote))
		return -1;
	write_icmp(packet, icmp, mtu);
	icmp->check = icmp_check(packet, length, skb_error_sum(length));
	if (packet->traits & PACKET_IPV6) {
		reply_write_ipv6(packet, (void *)answer->headers, length, IPPROTO_ICMPV6);
		error = skb_cut(skb, packet, l3_offset + ERROR_IPV6 + quote) ||
			bpf_skb_store_bytes(skb, l3_offset, answer->headers, ERROR_IPV6 + quote, 0);
	} else {
		reply_write_ipv4(packet, (void *)(answer->quote - ERROR_IPV4), sizeof(struct iphdr) + length, IPPROTO_ICMP);
		error = skb_cut(skb, packet, l3_offset + ERROR_IPV4 + quote) ||
			bpf_skb_store_bytes(skb, l3_offset, answer->quote - ERROR_IPV4, ERROR_IPV4 + quote, 0);
	}
	if (error)
		return -1;
	data = (void *)(long)skb->data;
	end = (void *)(long)skb->data_end;
	if (data + sizeof(struct ethhdr) > end)
		return -1;
	packet_turn_macs(packet, data);
	return skb_send_back(skb, packet);
}

#endif
