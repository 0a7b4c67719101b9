/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Reads and writes what a SYN or SYN/ACK offers: MSS, window scale and SACK. In XDP (xdp_) and in TC (skb_). */
#ifndef GALELB_OFFER_H
#define GALELB_OFFER_H

#include "packets/options.h"
#include "packets/parsed.h"
#include "packets/segment.h"

enum {
	TCP_OPTION_SCALE = 3,
	TCP_OPTION_SCALE_LENGTH = 3,
	TCP_OPTION_SACK_PERMITTED = 4,
	SCALE_MAX = 14,
	NO_SCALE = 15,
	WINDOW_MAX = 0xffff,
	MSS_WORD = 0x02040000,	 /* without its value */
	SCALE_WORD = 0x01030300, /* likewise, behind one byte of padding */
	SACK_PERMITTED_WORD = 0x01010402,
};

static __always_inline struct offer *offer_lookup(void)
{
	return field_at(cpu_memory(), offsetof(struct cpu_memory, offer));
}

/* Fills in the offer from the segment that has arrived. 0, or -1. */
static __always_inline int offer_read(const struct packet *packet, void *data, void *end)
{
	struct tcphdr *tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	struct offer *offer = offer_lookup();
	__u32 offset = sizeof(*tcp), step;
	__u8 *option;

	barrier_var(tcp);
	if (!offer || (void *)(tcp + 1) > end)
		return -1;
	offer->sequence = bpf_ntohl(tcp->seq);
	offer->acknowledged = bpf_ntohl(tcp->ack_seq);
	offer->window = bpf_ntohs(tcp->window);
	offer->mss = 0;
	offer->scale = NO_SCALE;
	offer->has_sack = 0;
#pragma clang loop unroll(disable)
	for (int n = 0; n < OPTIONS_WALKED_MAX; n++) {
		barrier_var(offset);
		offset &= OPTION_OFFSET_MASK;
		option = (void *)tcp + offset;
		barrier_var(option);
		if ((void *)(option + 2) > end || option[0] == OPTION_END)
			break;
		step = option[0] == OPTION_PADDING ? 1 : option[1];
		offset += step;
		/* Read in each round, so that the verifier learns no bounds by which its paths would differ. */
		if (!step || offset > *(const volatile __u8 *)&packet->tcp_data_offset)
			break;
		if (option[0] == TCP_OPTION_SACK_PERMITTED)
			offer->has_sack = 1;
		else if (option[0] == TCP_OPTION_SCALE && option[1] == TCP_OPTION_SCALE_LENGTH &&
			 (void *)(option + TCP_OPTION_SCALE_LENGTH) <= end)
			offer->scale = option[2] < SCALE_MAX ? option[2] : SCALE_MAX;
		else if (option[0] == TCP_OPTION_MSS && option[1] == TCP_OPTION_MSS_LENGTH &&
			 (void *)(option + TCP_OPTION_MSS_LENGTH) <= end)
			offer->mss = option[2] << 8 | option[3];
	}
	return 0;
}

/*
 * Reads the offer of the segment that has arrived. 0, or -1.
 * Reads the parsed packet. Writes offer of cpu_memory.
 */
__attribute__((noinline)) int skb_read_offer(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);

	if (!packet || skb_pull(skb, packet->l4_offset + packet->tcp_data_offset))
		return -1;
	return offer_read(packet, (void *)(long)skb->data, (void *)(long)skb->data_end);
}

#ifndef GALE_PUBLIC_TC

/*
 * The same in XDP.
 * Reads the parsed packet. Writes offer of cpu_memory.
 */
__attribute__((noinline)) int xdp_read_offer(struct xdp_md *ctx)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);

	return packet ? offer_read(packet, (void *)(long)ctx->data, (void *)(long)ctx->data_end) : -1;
}

#endif

/* Adds options to a segment that has none. With a scale, it permits SACK too. */
static __always_inline void segment_add_offer(struct segment *segment, __u32 mss, __u32 scale)
{
	segment->words[TCP_WORDS] = bpf_htonl(MSS_WORD | mss);
	segment->words[TCP_WORDS + 1] = bpf_htonl(SACK_PERMITTED_WORD);
	segment->words[TCP_WORDS + 2] = bpf_htonl(SCALE_WORD | scale);
	segment->length = (TCP_WORDS + (scale == NO_SCALE ? 1 : 3)) * 4;
	segment->header.doff = segment->length / 4;
}

#endif
