/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * TCP segments that the programs themselves originate. A segment is built in cpu_memory, and then replaces the packet that has arrived, in
 * XDP (xdp_) or in TC (skb_). The link header and the parsed packet stay as they are, so one packet can become several segments in turn.
 */
#ifndef GALELB_SEGMENT_H
#define GALELB_SEGMENT_H

#include "packets/cpu_memory.h"
#include "packets/hook.h"
#include "packets/reply.h"

enum {
	FRAME_LENGTH_MIN = 60, /* not every driver pads what XDP sends */
	FRAME_PADDING_MAX = 6, /* behind 14 + 20 + 20 bytes */
	TCP_WORDS = sizeof(struct tcphdr) / 4,
	TCP_CONTROL_WORD = 3, /* the length of the header, the flags and the window */
};

/* Returns the segment, addressed from the destination of a packet to its source, or NULL. */
static __always_inline struct segment *segment_for_sender(const struct packet *packet)
{
	struct segment *segment = field_at(cpu_memory(), offsetof(struct cpu_memory, segment));

	if (!segment)
		return NULL;
	segment->key.source = packet->key.destination;
	segment->key.destination = packet->key.source;
	segment->key.source_port = packet->key.destination_port;
	segment->key.destination_port = packet->key.source_port;
	segment->l3_offset = packet->l3_offset;
	segment->is_ipv6 = packet->traits & PACKET_IPV6;
	return segment;
}

/* The same from the packet's source to its destination. */
static __always_inline struct segment *segment_for_receiver(const struct packet *packet)
{
	struct segment *segment = field_at(cpu_memory(), offsetof(struct cpu_memory, segment));

	if (!segment)
		return NULL;
	segment->key = packet->key;
	segment->l3_offset = packet->l3_offset;
	segment->is_ipv6 = packet->traits & PACKET_IPV6;
	return segment;
}

/* Whether a segment can replace a TCP packet in both hooks, with its header at the same offset. */
static __always_inline bool segment_can_replace(const struct packet *packet)
{
	return !(packet->traits & (PACKET_OPTIONS | PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER));
}

/* Sets a header without options, and no data. The numbers are in host order. */
static __always_inline void segment_begin(struct segment *segment, __u32 sequence, __u32 acknowledged, __u8 flags, __u16 window)
{
	segment->header.seq = bpf_htonl(sequence);
	segment->header.ack_seq = bpf_htonl(acknowledged);
	segment->words[TCP_CONTROL_WORD] = bpf_htonl(TCP_WORDS << 28 | flags << 16 | window);
	segment->header.urg_ptr = 0;
	segment->length = sizeof(struct tcphdr);
}

static __always_inline __u32 segment_l4_offset(const struct segment *segment)
{
	return segment->l3_offset + (segment->is_ipv6 ? sizeof(struct ipv6hdr) : sizeof(struct iphdr));
}

/* Writes an IP header and the segment into a frame that is long enough. is_partial: the kernel completes the checksum. 0, or -1. */
static __always_inline int segment_store(struct segment *segment, void *data, void *end, int is_partial)
{
	void *l3 = data + (segment->l3_offset & HEADER_OFFSET_MASK);
	const struct gale_flow_key *key = &segment->key;
	struct tcphdr *tcp;
	__u64 sum = 0;
	__u32 pseudo;

	barrier_var(l3);
	/* An IPv4 header and a TCP header are as long as an IPv6 header. */
	if (l3 + sizeof(struct ipv6hdr) > end)
		return -1;
	if (segment->is_ipv6)
		write_ipv6(l3, &key->source, &key->destination, segment->length, IPPROTO_TCP);
	else
		write_ipv4(l3, &key->source, &key->destination, sizeof(struct iphdr) + segment->length, IPPROTO_TCP);
	segment->header.source = key->source_port;
	segment->header.dest = key->destination_port;
	segment->header.check = 0;
	pseudo = pseudo_sum(key, segment->length, IPPROTO_TCP, 0);
	tcp = data + (segment_l4_offset(segment) & HEADER_OFFSET_MASK);
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < SEGMENT_WORDS; n++) {
		__be32 *word = (__be32 *)tcp + n;

		barrier_var(word);
		if (n * 4 >= segment->length || (void *)(word + 1) > end)
			break;
		*word = segment->words[n];
		sum += segment->words[n];
	}
	barrier_var(tcp);
	if ((void *)(tcp + 1) > end)
		return -1;
	tcp->check = is_partial ? csum_fold(pseudo) : ~csum_fold(sum + pseudo);
	return 0;
}

/*
 * Replaces the packet by the segment. A partial checksum (CHECKSUM_PARTIAL) stays partial, because older kernels cannot clear it, or allow
 * no other length afterwards. So the packet must be TCP without PACKET_OPTIONS. 0, or -1.
 * Reads segment of cpu_memory, and writes the ports and the checksum of its header.
 */
__attribute__((noinline)) int skb_segment_write(struct __sk_buff *skb)
{
	struct segment *segment = field_at(cpu_memory(), offsetof(struct cpu_memory, segment));
	__u32 l4_offset;
	int is_partial;

	if (!segment)
		return -1;
	l4_offset = segment_l4_offset(segment);
	/* Only a change of length discards a checksum over the whole packet (CHECKSUM_COMPLETE). */
	if (bpf_skb_change_tail(skb, l4_offset + offsetof(struct tcphdr, urg_ptr), 0) ||
	    bpf_skb_change_tail(skb, l4_offset + segment->length, 0))
		return -1;
	is_partial = skb_is_half_summed(skb, l4_offset + offsetof(struct tcphdr, urg_ptr));
	return is_partial < 0 ? -1 : segment_store(segment, (void *)(long)skb->data, (void *)(long)skb->data_end, is_partial);
}

#ifndef GALE_PUBLIC_TC

/* Clears what is left of the sender's payload where the frame is kept at its minimum length. */
static __always_inline void clear_padding(void *from, void *end)
{
	__u8 *pad = from;

	barrier_var(pad);
#pragma clang loop unroll(full)
	for (int n = 0; n < FRAME_PADDING_MAX; n++, pad++) {
		if ((void *)(pad + 1) > end)
			break;
		*pad = 0;
	}
}

/*
 * The same in XDP, for any packet.
 * Reads segment of cpu_memory, and writes the ports and the checksum of its header.
 */
__attribute__((noinline)) int xdp_segment_write(struct xdp_md *ctx)
{
	struct segment *segment = field_at(cpu_memory(), offsetof(struct cpu_memory, segment));
	__u32 present = public_length(ctx, NULL, (void *)(long)ctx->data, (void *)(long)ctx->data_end), length, padded;

	if (!segment)
		return -1;
	length = segment_l4_offset(segment) + segment->length;
	padded = length < FRAME_LENGTH_MIN ? FRAME_LENGTH_MIN : length;
	if (present > padded && bpf_xdp_adjust_tail(ctx, (int)padded - (int)present))
		return -1;
	if (present < length && public_resize(ctx, segment->l3_offset, length - segment->l3_offset))
		return -1;
	clear_padding((void *)(long)ctx->data + (length & HEADER_OFFSET_MASK), (void *)(long)ctx->data_end);
	return segment_store(segment, (void *)(long)ctx->data, (void *)(long)ctx->data_end, 0);
}

#endif

#endif
