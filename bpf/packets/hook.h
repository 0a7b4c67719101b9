/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Abstracts the hook for clients' packets: XDP or, with GALE_PUBLIC_TC, TC at ingress. The decisions have one source for both; this file
 * has the differences, with common names. In TC, a packet may consist of several merged ones (GRO), its payload may not be directly
 * readable, its transport checksum may be partial (CHECKSUM_PARTIAL) or computed by the NIC over the whole packet (CHECKSUM_COMPLETE), and
 * its outer VLAN tag is outside the frame.
 */
#ifndef GALELB_HOOK_H
#define GALELB_HOOK_H

#include <linux/bpf.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include "packets/csum.h"
#include "packets/packet.h"

extern const volatile struct gale_options options;

enum { INSERT_BEHIND_MAX = 2048 }; /* the most bytes that may follow those of public_insert */

#ifdef GALE_PUBLIC_TC

#define public_md __sk_buff
#define public_clamp_mss skb_clamp_mss
#define public_make_reset skb_make_reset
#define public_encapsulate skb_encapsulate
#define public_rewrite skb_rewrite
#define public_send_framed skb_send_framed
#define public_send_icmp_error skb_send_icmp_error
#define public_send_reset skb_send_reset
#define public_send_back skb_send_back
#define public_segment_write skb_segment_write
#define public_read_offer skb_read_offer
#define public_leaving_length skb_leaving_length
#define public_segments skb_segments
#define public_csum_update bpf_csum_update
#define public_pull skb_pull
#define public_pull_headers(skb) skb_pull_headers(skb, 0)

/* Passes the packet on to the next filter. With one interface for both sides, that is the filter for nodes. */
enum { PUBLIC_PASS = TC_ACT_UNSPEC, PUBLIC_DROP = TC_ACT_SHOT };

static __always_inline __u32 public_ifindex(const struct __sk_buff *skb)
{
	return skb->ifindex;
}

/* Returns the verdict that sends the frame out of an interface. */
static __always_inline int public_send_to(const struct __sk_buff *skb, __u32 ifindex)
{
	return bpf_redirect(ifindex, 0);
}

/* Updates the transport checksum at this offset, whose sum has grown by diff, unless it is partial. 0, or negative. */
static __always_inline int public_l4_csum_update(struct __sk_buff *skb, __u32 offset, __u32 diff)
{
	return bpf_l4_csum_replace(skb, offset, 0, diff, 0);
}

/* Makes the packet end at offset, and then length bytes later. This discards a checksum over the whole packet. 0, or negative. */
static __always_inline int public_resize(struct __sk_buff *skb, __u32 offset, __u32 length)
{
	return bpf_skb_change_tail(skb, offset, 0) || (length && bpf_skb_change_tail(skb, offset + length, 0)) ? -1 : 0;
}

/*
 * Inserts at least 16 bytes at offset, into a packet that is not merged and ends at total. The rest moves back, because the kernel knows
 * where a partial checksum begins. This discards a checksum over the whole packet. 0, or negative.
 */
static __always_inline int public_insert(struct __sk_buff *skb, __u32 offset, __u32 length, __u32 total)
{
	__u64 part[2];

	if (public_resize(skb, total, length))
		return -1;
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < INSERT_BEHIND_MAX / sizeof(part) && total > offset; n++) {
		total -= sizeof(part);
		if (bpf_skb_load_bytes(skb, total, part, sizeof(part)) || bpf_skb_store_bytes(skb, total + length, part, sizeof(part), 0))
			return -1;
	}
	return 0;
}

/* Whether the packet has a partial checksum. Overwrites two bytes at offset, which must be even. 0, 1, or negative. */
static __always_inline int public_is_half_summed(struct __sk_buff *skb, __u32 offset)
{
	return skb_is_half_summed(skb, offset);
}

/* Returns the number of bytes in the frame from the IP header on. */
static __always_inline __u32 public_length(const struct __sk_buff *skb, const struct packet *packet, void *l3, void *end)
{
	return skb->len - packet->l3_offset;
}

/* The kernel has already compared the frame's MAC address with that of the receiving port. The ports of a bond may have several. */
static __always_inline int_bool public_is_for(const struct __sk_buff *skb, const void *frame, __u64 own)
{
	return skb->pkt_type == PACKET_HOST || frame_is_for(frame, own);
}

static __always_inline int_bool public_is_for_tc(const struct packet *packet, const void *l4, const void *end, __u32 mtu)
{
	return false;
}

/* The payload of each segment if several were merged, otherwise 0. */
static __always_inline __u32 public_segment_size(const struct __sk_buff *skb)
{
	return skb->gso_size;
}

static __always_inline __u8 public_traits(const struct __sk_buff *skb)
{
	return skb->vlan_present ? PACKET_VLAN : 0;
}

#else

#define public_md xdp_md
#define public_clamp_mss xdp_clamp_mss
#define public_make_reset xdp_make_reset
#define public_encapsulate xdp_encapsulate
#define public_rewrite xdp_rewrite
#define public_send_framed xdp_send_framed
#define public_send_icmp_error xdp_send_icmp_error
#define public_send_reset xdp_send_reset
#define public_send_back(ctx, packet) XDP_TX
#define public_segment_write xdp_segment_write
#define public_read_offer xdp_read_offer

enum { PUBLIC_PASS = XDP_PASS, PUBLIC_DROP = XDP_DROP };

static __always_inline __u32 public_ifindex(const struct xdp_md *ctx)
{
	return ctx->ingress_ifindex;
}

/* Some drivers transmit no redirected frames, or not from every processor, but all send their own frames back. */
static __always_inline int public_send_to(const struct xdp_md *ctx, __u32 ifindex)
{
	return ifindex == ctx->ingress_ifindex ? XDP_TX : bpf_redirect(ifindex, 0);
}

static __always_inline int public_l4_csum_update(struct xdp_md *ctx, __u32 offset, __u32 diff)
{
	__sum16 *check = (void *)(long)ctx->data + (offset & HEADER_OFFSET_MASK);

	if ((void *)(check + 1) > (void *)(long)ctx->data_end)
		return -1;
	*check = csum_update(*check, diff);
	return 0;
}

/*
 * The new bytes come from the headroom, because some drivers leave no room behind the frame. The headers are moved there: 14 bytes, and
 * then words of 4.
 */
static __always_inline int public_insert(struct xdp_md *ctx, __u32 offset, __u32 length, __u32 total)
{
	__u64 present = (void *)(long)ctx->data_end - (void *)(long)ctx->data;
	void *to, *from, *end;

	asm("" : "+r"(present)); /* as in public_length */
	if (bpf_xdp_adjust_tail(ctx, (int)total - (int)present))
		return -1;
	if (!length)
		return 0;
	if (bpf_xdp_adjust_head(ctx, -(int)length))
		return -1;
	to = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	from = to + (length & HEADER_OFFSET_MASK);
	if (to + sizeof(__u16) > end || from + sizeof(__u16) > end)
		return -1;
	*(__u16 *)to = *(__u16 *)from;
#pragma clang loop unroll(disable)
	for (__u32 moved = sizeof(__u16); moved < HEADERS_LENGTH_MAX + TCP_OPTIONS_MAX; moved += sizeof(__u32)) {
		__u32 *word = to + moved, *old = from + moved;

		if (moved >= offset)
			break;
		if ((void *)(word + 1) > end || (void *)(old + 1) > end)
			return -1;
		*word = *old;
	}
	return 0;
}

static __always_inline int public_resize(struct xdp_md *ctx, __u32 offset, __u32 length)
{
	return public_insert(ctx, offset, length, offset);
}

static __always_inline int public_is_half_summed(struct xdp_md *ctx, __u32 offset)
{
	return 0;
}

static __always_inline __u32 public_length(const struct xdp_md *ctx, const struct packet *packet, void *l3, void *end)
{
	__u64 length = end - l3;

	/* The verifier allows subtracting pointers only as 64 bits. */
	asm("" : "+r"(length));
	return length;
}

static __always_inline int_bool public_is_for(const struct xdp_md *ctx, const void *frame, __u64 own)
{
	return frame_is_for(frame, own);
}

/*
 * Whether to leave a packet to the program in TC that follows this one. Packets that were created in the kernel may have a partial checksum
 * (CHECKSUM_PARTIAL), which is that of the pseudo header. Merged packets have one too, or are larger than any received one. One complete
 * checksum in 65,536 equals it by chance; TC knows the difference and forwards that packet as well.
 */
static __always_inline int_bool public_is_for_tc(const struct packet *packet, const void *l4, const void *end, __u32 mtu)
{
	const struct gale_flow_key *key = &packet->key;
	__u64 sum = bpf_htons(key->protocol) + bpf_htons(packet->ip_length - (packet->l4_offset - packet->l3_offset));
	__u16 check;

	if (!options.tc_behind || packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER))
		return false;
	if (packet->ip_length > mtu)
		return true;
	if (key->protocol == IPPROTO_TCP) {
		const struct tcphdr *tcp = l4;

		if ((const void *)(tcp + 1) > end)
			return false;
		check = tcp->check;
	} else {
		const struct udphdr *udp = l4;

		if ((const void *)(udp + 1) > end)
			return false;
		check = udp->check;
	}
#pragma clang loop unroll(full)
	for (int word = 0; word < 4; word++)
		sum += (__u64)key->source.word[word] + key->destination.word[word];
	return check == csum_fold(sum);
}

static __always_inline __u8 public_traits(const struct xdp_md *ctx)
{
	return 0;
}

static __always_inline __u32 public_leaving_length(const struct xdp_md *ctx, const struct packet *packet)
{
	return packet->ip_length;
}

static __always_inline __u32 public_segments(const struct xdp_md *ctx)
{
	return 1;
}

static __always_inline __u32 public_segment_size(const struct xdp_md *ctx)
{
	return 0;
}

static __always_inline void public_csum_update(struct xdp_md *ctx, __wsum diff)
{
}

static __always_inline int public_pull(struct xdp_md *ctx, __u32 length)
{
	return 0;
}

static __always_inline int public_pull_headers(struct xdp_md *ctx)
{
	return 0;
}

#endif

#endif
