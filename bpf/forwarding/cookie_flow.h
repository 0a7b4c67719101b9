/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Flows that began with a SYN cookie (cookie.h). The replica makes the handshake with the node in place of the client, and then opens the
 * client's window. From then on, it translates the node's sequence numbers and the windows.
 *
 * The PROXY protocol sees the node's numbers. So a client's segments come here first, and those of a node last.
 */
#ifndef GALELB_COOKIE_FLOW_H
#define GALELB_COOKIE_FLOW_H

#include "flows/client_limit.h"
#include "flows/handshake_counts.h"
#include "flows/inherited_port.h"
#include "flows/persistence.h"
#include "forwarding/cookie.h"
#include "forwarding/proxy.h"
#include "packets/icmp.h"

/* A result beside 0 and the reasons to drop a segment: the replica replaces it by a step of the handshake. */
enum { COOKIE_HANDSHAKE = -1 };

static __always_inline bool is_syn_ack(const struct packet *packet)
{
	return (packet->tcp_flags & (TCP_SYN | TCP_ACK | TCP_RST)) == (TCP_SYN | TCP_ACK);
}

/* Whether a flow may still need steps of its handshake. state is that before the present segment. */
static __always_inline bool cookie_awaits_node(const struct gale_cookie_flow *flow, __u8 state)
{
	return !flow->has_node_spoken && state <= GALE_FLOW_ESTABLISHED;
}

/* A node without scaling, such as one that sends cookies itself, reads the client's windows as bytes. */
static __always_inline __u32 cookie_window_to_node(const struct gale_cookie_flow *flow, __u32 window)
{
	return flow->node_scale == NO_SCALE ? at_most(window_bytes(window, cookie_scale(flow->cookie)), WINDOW_MAX) : window;
}

static __always_inline __u32 cookie_window_to_client(const struct gale_cookie_flow *flow, __u32 bytes)
{
	return at_most(cookie_scale(flow->cookie) == NO_SCALE ? bytes : bytes >> COOKIE_OWN_SCALE, WINDOW_MAX);
}

/* Sets a number and the window of a segment. Returns by how much its sum changes. */
static __always_inline __u64 cookie_set(struct tcphdr *tcp, __be32 *number, __u32 value, __u32 window)
{
	__u64 diff = (__u64)csum_word_diff(*number, bpf_htonl(value)) + csum_word_diff(tcp->window, bpf_htons(window));

	*number = bpf_htonl(value);
	tcp->window = bpf_htons(window);
	return diff;
}

/*
 * Replaces the client's segment that has arrived by the SYN of the flow that was found last. 0, or the reason to drop it.
 * Reads args->slot. Writes the lengths and flags of the parsed packet.
 */
__attribute__((noinline)) int cookie_write_syn(struct public_md *ctx)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	struct segment *segment = packet ? segment_for_receiver(packet) : NULL;
	struct gale_config *settings = config_lookup();

	if (!flow || !segment || !settings)
		return GALE_DROP_REWRITE;
	segment_begin(segment, flow->first - 1, 0, TCP_SYN, flow->window << COOKIE_WINDOW_SHIFT);
	segment_add_offer(segment, at_most(cookie_mss(flow->cookie, packet), mss_for(packet, settings->public_mtu)),
			  cookie_scale(flow->cookie));
	packet->tcp_flags = TCP_SYN;
	packet->tcp_data_offset = segment->length;
	packet->ip_length = length_before_data(packet);
	return public_segment_write(ctx) ? GALE_DROP_REWRITE : 0;
}

/*
 * Follows a client's segment with an acknowledgement, until both ends have spoken. Returns whether it must become a SYN. That holds for a
 * probe that the node may take for the end of its handshake: one with cookies of its own would then expect a byte that never comes.
 * Reads the parsed packet, and args->found and slot.
 */
__attribute__((noinline)) int_bool cookie_follow_client(__u32 sequence, __u32 acknowledged)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	__u32 payload;

	if (!packet || !flow || packet->tcp_flags & (TCP_SYN | TCP_RST))
		return false;
	payload = packet->ip_length - length_before_data(packet);
	if (acknowledged == flow->cookie + 1 && !(packet->tcp_flags & TCP_FIN)) {
		if (sequence == flow->first - 1)
			return !payload && segment_can_replace(packet) && cookie_awaits_node(flow, args->found.state);
		/* Other systems probe with their first byte. */
		if (sequence == flow->first && payload == 1)
			return false;
	}
	/* The cookie went back to the neighbour that had delivered the SYN. Only this shows that the route to the client works. */
	if (!flow->has_client_spoken) {
		flow->has_client_spoken = 1;
		count_handshake(args->found.service_id, args->found.node_index, STEP_COMPLETED);
	}
	return false;
}

/*
 * Keeps the client's SYN that has arrived, for cookie_is_outlived. Its flow was found last. Returns 0.
 * Reads the parsed packet, and args->key, slot, version and port_index.
 */
__attribute__((noinline)) int cookie_keep_syn(struct public_md *ctx)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;

	if (packet && args)
		kept_syn_store(args, data + (packet->l4_offset & HEADER_OFFSET_MASK), end, 0);
	return 0;
}

/*
 * Translates the client's segment that has arrived. Its flow was found last. 0, COOKIE_HANDSHAKE, or the reason to drop it.
 * Reads the parsed packet, and args->found and slot.
 */
__attribute__((noinline)) int cookie_to_node(struct public_md *ctx)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	struct tcphdr *tcp;
	__u64 diff;
	void *end;

	if (!packet || !flow)
		return GALE_DROP_REWRITE;
	if (packet->traits & PACKET_COOKIE)
		return COOKIE_HANDSHAKE;
	if (packet->traits & PACKET_FRAGMENT_LATER || is_explaining())
		return 0;
	if (unlikely(is_syn(packet)))
		return cookie_keep_syn(ctx);
	if (!(packet->tcp_flags & TCP_ACK) || args->found.state == GALE_FLOW_SYN_SENT)
		return 0;
	if (packet->tcp_data_offset > sizeof(*tcp) && public_pull(ctx, packet->l4_offset + packet->tcp_data_offset))
		return GALE_DROP_REWRITE;
	tcp = (void *)(long)ctx->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	end = (void *)(long)ctx->data_end;
	barrier_var(tcp);
	if ((void *)(tcp + 1) > end)
		return GALE_DROP_REWRITE;
	if (unlikely(!flow->has_client_spoken || !flow->has_node_spoken) &&
	    cookie_follow_client(bpf_ntohl(tcp->seq), bpf_ntohl(tcp->ack_seq)))
		return COOKIE_HANDSHAKE;
	diff = cookie_set(tcp, &tcp->ack_seq, bpf_ntohl(tcp->ack_seq) - flow->shift, cookie_window_to_node(flow, bpf_ntohs(tcp->window)));
	diff += sack_lower(tcp, end, flow->shift);
	return public_l4_csum_update(ctx, packet->l4_offset + offsetof(struct tcphdr, check), csum_fold(diff)) ? GALE_DROP_REWRITE : 0;
}

/*
 * Reads the node's SYN/ACK that has arrived, before it changes the half-open flow that was found last. That flow may have no cookie. 0, or
 * the reason to drop it.
 * Reads the parsed packet, and args->found, slot and has_cookie.
 */
__attribute__((noinline)) int cookie_read_answer(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct offer *offer = offer_lookup();
	struct gale_cookie_flow *flow;
	struct gale_next_hop *hop;
	struct gale_flood *flood;

	if (!packet || !args || !offer)
		return 0;
	if (is_explaining())
		return 0;
	if (!segment_can_replace(packet) || skb_read_offer(skb))
		return args->has_cookie ? GALE_DROP_COOKIE : 0;
	hop = next_hop_lookup(args->found.node_index);
	flood = flood_lookup(args->found.service_id);
	if (hop && flood && offer->mss >= MSS_LENGTH_MIN)
		flood_note_mss(flood_node_mss(flood, packet), at_most(offer->mss, mss_for(packet, hop->mtu)), clock_ms());
	if (!args->has_cookie)
		return 0;
	flow = cookie_flow(args->slot);
	/* The node may still answer a SYN of the flood that had this port before. */
	if (!flow || offer->acknowledged != flow->first)
		return GALE_DROP_COOKIE;
	if (args->found.state == GALE_FLOW_SYN_SENT) {
		flow->shift = flow->cookie - offer->sequence;
		flow->node_scale = cookie_scale(flow->cookie) == NO_SCALE ? NO_SCALE : offer->scale;
		memory_fence();
	}
	return 0;
}

/* Calls cookie_read_answer for each SYN/ACK of a flow with a cookie, and for a sample of the others. */
static __always_inline int cookie_note_answer(struct __sk_buff *skb, const struct packet *packet, const struct flow_args *args)
{
	if (likely(!args->has_cookie && args->port_index % NODE_MSS_SAMPLES))
		return 0;
	return is_syn_ack(packet) ? cookie_read_answer(skb) : 0;
}

/*
 * Whether the node's SYN/ACK that has arrived answers a new SYN of the client, whose confirmed flow with a cookie was found last. Both ends
 * have then forgotten the first connection. Any other SYN/ACK is a repeated or stray one.
 * Reads the parsed packet, and args->found, slot, version and port_index.
 */
__attribute__((noinline)) int_bool cookie_is_outlived(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	struct kept_syn syn;
	struct tcphdr *tcp;

	if (!packet || !flow || is_explaining())
		return false;
	tcp = (void *)(long)skb->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(tcp);
	if ((void *)(tcp + 1) > (void *)(long)skb->data_end || bpf_ntohl(tcp->ack_seq) == flow->first)
		return false;
	return kept_syn_take(args, &syn) && bpf_ntohl(tcp->ack_seq) - bpf_ntohl(syn.sequence) - 1 < SYN_REACH;
}

/*
 * Confirms the flow that a node's SYN/ACK has found last. 0, or the reason to drop that. The flow then stays in SYN_RECEIVED, where the
 * client's next segment meets the same limits in flow_continue.
 * Reads args->found, slot, version and port_index. Overwrites args->key.
 */
__attribute__((noinline)) int cookie_confirm(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	struct gale_service *service;
	int reason;

	if (!args || !settings)
		return GALE_DROP_COOKIE;
	flow_reverse_key(&args->found, IPPROTO_TCP, &args->key);
	service = service_find(&args->key.destination, args->key.destination_port, IPPROTO_TCP);
	if (!service)
		return GALE_DROP_COOKIE;
	reason = client_refusal(service);
	if (reason)
		return reason;
	if (unlikely(settings->flags & GALE_CONFIG_LIMITS) && node_lets_wait(args->found.node_index))
		return GALE_DROP_NODE_FULL;
	if (flow_confirm(GALE_FLOW_ESTABLISHED, clock_ms()))
		return GALE_DROP_TABLE_FULL;
	client_confirm(&args->key, service, args->found.node_index);
	return 0;
}

/* Swaps the MAC addresses of a frame, if it has any. */
static __always_inline void skb_turn_macs(struct __sk_buff *skb, const struct packet *packet)
{
	struct ethhdr *eth = (void *)(long)skb->data;

	if ((void *)(eth + 1) <= (void *)(long)skb->data_end)
		packet_turn_macs(packet, eth);
}

/*
 * Acknowledges the node's SYN/ACK that has arrived, and turns it into a segment that opens the client's window. Its flow was found last. 0,
 * or the reason to drop it.
 * Reads the parsed packet, and args->found, slot and version. Overwrites args->other_key and change.
 */
__attribute__((noinline)) int cookie_open(struct __sk_buff *skb, __u32 node_window)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	struct segment *segment = packet ? segment_for_sender(packet) : NULL;
	__u32 window;

	if (!flow || !segment)
		return GALE_DROP_REWRITE;
	window = flow->window << COOKIE_WINDOW_SHIFT;
	if (flow->node_scale != NO_SCALE)
		window >>= cookie_scale(flow->cookie);
	segment_begin(segment, flow->first, flow->cookie - flow->shift + 1, TCP_ACK, window);
	if (args->found.direction & GALE_PROXY_HEADER) {
		flow_reverse_key(&args->found, IPPROTO_TCP, &args->other_key);
		proxy_write_header(segment->words + TCP_WORDS, segment->words + SEGMENT_WORDS, &args->other_key);
		segment->length += proxy_length(&args->other_key);
		flow_change_proxy(FLOW_ARGS_PACKET, GALE_PROXY_SENT, 0);
	}
	skb_turn_macs(skb, packet);
	if (skb_segment_write(skb) || (int)bpf_clone_redirect(skb, skb->ifindex, 0) < 0)
		return GALE_DROP_REWRITE;
	skb_turn_macs(skb, packet);
	segment = segment_for_receiver(packet);
	if (!segment)
		return GALE_DROP_REWRITE;
	segment_begin(segment, flow->cookie + 1, flow->first, TCP_ACK, cookie_window_to_client(flow, node_window));
	return skb_segment_write(skb) ? GALE_DROP_REWRITE : 0;
}

/*
 * Translates the node's segment that has arrived. Its flow was found last. 0, COOKIE_HANDSHAKE, or the reason to drop it.
 * Reads the parsed packet, and args->found and slot. With COOKIE_HANDSHAKE, writes the window to offer of cpu_memory.
 */
__attribute__((noinline)) int cookie_translate_answer(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	struct offer *offer = offer_lookup();
	__u32 sequence, window = 0;
	bool answers_syn;
	struct tcphdr *tcp;
	__u64 diff;

	if (!packet || !flow || !offer)
		return GALE_DROP_REWRITE;
	tcp = (void *)(long)skb->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(tcp);
	if ((void *)(tcp + 1) > (void *)(long)skb->data_end)
		return GALE_DROP_REWRITE;
	answers_syn = packet->tcp_flags & TCP_ACK && bpf_ntohl(tcp->ack_seq) == flow->first;
	if (answers_syn && is_syn_ack(packet) && cookie_awaits_node(flow, args->found.state)) {
		offer->window = bpf_ntohs(tcp->window);
		return segment_can_replace(packet) ? COOKIE_HANDSHAKE : GALE_DROP_COOKIE;
	}
	if (unlikely(args->found.state == GALE_FLOW_SYN_SENT)) {
		/* The client believes that it is connected, so of all other answers it understands only a reset. */
		if (!answers_syn || !(packet->tcp_flags & TCP_RST))
			return GALE_DROP_COOKIE;
		sequence = flow->cookie + 1;
	} else {
		if (unlikely(!flow->has_node_spoken) && !(packet->tcp_flags & (TCP_SYN | TCP_RST)))
			flow->has_node_spoken = 1;
		sequence = bpf_ntohl(tcp->seq) + flow->shift;
		window = cookie_window_to_client(flow, window_bytes(bpf_ntohs(tcp->window), flow->node_scale));
	}
	diff = cookie_set(tcp, &tcp->seq, sequence, window);
	return bpf_l4_csum_replace(skb, packet->l4_offset + offsetof(struct tcphdr, check), 0, csum_fold(diff), 0) ? GALE_DROP_REWRITE : 0;
}

/*
 * Prepares a node's segment for its client. 0, or the reason to drop it. It calls its steps one after the other, so that their stacks do
 * not add up.
 * Reads args->found, and what its steps read.
 */
__attribute__((noinline)) int cookie_to_client(struct __sk_buff *skb)
{
	int result = is_explaining() ? 0 : cookie_translate_answer(skb);
	struct flow_args *args;
	struct offer *offer;

	if (likely(result != COOKIE_HANDSHAKE))
		return result;
	args = flow_args(FLOW_ARGS_PACKET);
	offer = offer_lookup();
	if (!args || !offer)
		return GALE_DROP_REWRITE;
	result = flow_is_half_open(&args->found) ? cookie_confirm() : 0;
	return result ? result : cookie_open(skb, offer->window);
}

/*
 * Translates the sequence number of a node's segment that an ICMP error quotes. Its flow was found last. Returns by how much the sum of the
 * quote changes.
 * Reads the parsed packet that is quoted, and args->slot.
 */
__attribute__((noinline)) __u32 cookie_translate_quote(struct public_md *ctx)
{
	struct packet *quoted = parsed_packet(PARSED_QUOTED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_cookie_flow *flow = args ? cookie_flow(args->slot) : NULL;
	void *transport;

	if (!quoted || !flow)
		return 0;
	transport = (void *)(long)ctx->data + (quoted->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(transport);
	return quoted_number_add(transport, (void *)(long)ctx->data_end, quoted, offsetof(struct tcphdr, seq), -flow->shift);
}

#endif
