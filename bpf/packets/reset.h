/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* TCP resets that the programs themselves originate (RFC 9293, 3.10.7), in XDP (xdp_) and in TC (skb_). */
#ifndef GALELB_RESET_H
#define GALELB_RESET_H

#include "packets/segment.h"

/* Builds the reset that answers a segment, and swaps the MAC addresses of its frame. Returns the reset, or NULL. */
static __always_inline struct segment *reset_prepare(const struct packet *packet, void *data, void *end)
{
	struct tcphdr *tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	struct segment *reset;
	__u32 length;

	if (packet->tcp_flags & TCP_RST || packet->traits & PACKET_FRAGMENT_LATER)
		return NULL;
	reset = segment_for_sender(packet);
	barrier_var(tcp);
	if (!reset || (void *)(tcp + 1) > end || data + sizeof(struct ethhdr) > end)
		return NULL;
	if (packet->tcp_flags & TCP_ACK) {
		segment_begin(reset, bpf_ntohl(tcp->ack_seq), 0, TCP_RST, 0);
	} else {
		length = packet->ip_length - length_before_data(packet) + !!(packet->tcp_flags & TCP_SYN) + !!(packet->tcp_flags & TCP_FIN);
		segment_begin(reset, 0, bpf_ntohl(tcp->seq) + length, TCP_RST | TCP_ACK, 0);
	}
	packet_turn_macs(packet, data);
	return reset;
}

#ifndef GALE_PUBLIC_TC

/* Turns the frame into a reset for its sender, in XDP. The verdict, or -1. */
static __noinline int xdp_send_reset(struct xdp_md *ctx, struct packet *packet)
{
	if (!packet || !reset_prepare(packet, (void *)(long)ctx->data, (void *)(long)ctx->data_end) || xdp_segment_write(ctx))
		return -1;
	return XDP_TX;
}

#endif

/* The same in TC. IP options would have to be carried along; nobody sends them through a load balancer. */
static __noinline int skb_send_reset(struct __sk_buff *skb, struct packet *packet)
{
	if (!packet || packet->traits & PACKET_OPTIONS)
		return -1;
	if (!reset_prepare(packet, (void *)(long)skb->data, (void *)(long)skb->data_end) || skb_segment_write(skb))
		return -1;
	return skb_send_back(skb, packet);
}

#endif
