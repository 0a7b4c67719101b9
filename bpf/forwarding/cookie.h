/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * SYN cookies, while a service is flooded (docs/internals/syn-cookies.md). The replica answers a SYN itself, with a closed window, and
 * stores nothing. The client's acknowledgement then counts as a SYN, and opens a flow by the usual rules. cookie_flow.h has the rest.
 *
 * The lowest 4 bits of a cookie name one of 16 sets of options. The others are a hash plus the client's sequence number. Two periods are
 * valid, so 32 of all 2^32 acknowledgement numbers open a flow.
 */
#ifndef GALELB_COOKIE_H
#define GALELB_COOKIE_H

#include "flows/flood.h"
#include "flows/syn_outlook.h"
#include "packets/offer.h"
#include "packets/siphash.h"
#include "packets/stats.h"

enum {
	COOKIE_OPTION_BITS = 4,
	COOKIE_OPTIONS = (1 << COOKIE_OPTION_BITS) - 1,
	COOKIE_LARGER_MSS = 1, /* the lowest bit */
	COOKIE_PLAIN = 0,      /* the other three, without scale and SACK. From 1 on, they name the scales 5 to 10, and 12 */
	COOKIE_SCALE_MIN = 5,
	COOKIE_SCALE_EXACT_MAX = 10,
	COOKIE_SCALE_MAX = 12,
	COOKIE_SCALE_MAX_CODE = 7,
	COOKIE_MSS = 1220, /* fits the smallest MTU of IPv6 */
	COOKIE_MSS_IPV4 = 1460,
	COOKIE_MSS_IPV6 = 1440,
	COOKIE_OWN_SCALE = 7, /* of windows towards the client */
	COOKIE_WINDOW_SHIFT = 8,
	COOKIE_WAIVED_MS = 8, /* each processor gives one SYN in this time an ordinary handshake in place of a cookie */
};

/* How a segment relates to a cookie. Linux probes a closed window with the number before its first byte. */
enum cookie_lag { COOKIE_EXACT = 0, COOKIE_PROBE = 1, COOKIE_WRONG = 2 };

static __always_inline __u32 at_most(__u32 value, __u32 limit)
{
	return value < limit ? value : limit;
}

static __always_inline __u32 cookie_full_mss(const struct packet *packet)
{
	return packet->traits & PACKET_IPV6 ? COOKIE_MSS_IPV6 : COOKIE_MSS_IPV4;
}

/*
 * Returns the best set of options that a client has offered. With a scale that is too small by one, the node sees half of each window. With
 * a smaller one, the client would never enlarge its windows, so it gets none.
 */
static __always_inline __u32 cookie_options(const struct offer *offer, const struct packet *packet)
{
	bool fits_scale = offer->scale >= COOKIE_SCALE_MIN && offer->scale <= COOKIE_SCALE_MAX + 1;
	__u32 code = COOKIE_SCALE_MAX_CODE;

	if (offer->mss < COOKIE_MSS)
		return COOKIE_PLAIN;
	if (!fits_scale || !offer->has_sack)
		return COOKIE_PLAIN | COOKIE_LARGER_MSS;
	if (offer->scale < COOKIE_SCALE_MAX)
		code = at_most(offer->scale, COOKIE_SCALE_EXACT_MAX) - COOKIE_SCALE_MIN + 1;
	return code << 1 | (offer->mss >= cookie_full_mss(packet));
}

static __always_inline __u32 cookie_scale(__u32 cookie)
{
	__u32 code = (cookie & COOKIE_OPTIONS) >> 1;

	if (code == COOKIE_PLAIN)
		return NO_SCALE;
	return code == COOKIE_SCALE_MAX_CODE ? COOKIE_SCALE_MAX : code - 1 + COOKIE_SCALE_MIN;
}

static __always_inline __u32 cookie_mss(__u32 cookie, const struct packet *packet)
{
	if (cookie_scale(cookie) == NO_SCALE)
		return cookie & COOKIE_LARGER_MSS ? COOKIE_MSS : MSS_LENGTH_MIN;
	return cookie & COOKIE_LARGER_MSS ? cookie_full_mss(packet) : COOKIE_MSS;
}

static __always_inline __u32 window_bytes(__u32 window, __u32 scale)
{
	return scale == NO_SCALE ? window : window << (scale & NO_SCALE);
}

/*
 * Returns the cookie for the addresses and ports of the packet that has arrived. first follows the sequence number of the client's SYN.
 * Reads the parsed packet.
 */
__attribute__((noinline)) __u32 cookie_make(__u32 first, __u32 now_ms, __u32 options)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_floods *state = floods_lookup();
	__u64 period = now_ms >> GALE_COOKIE_PERIOD_SHIFT, length = 15, last;
	struct gale_cookie_secret *secret;
	const tag_word_t *key;
	struct siphash hash;

	if (!packet || !state)
		return 0;
	key = (const tag_word_t *)&packet->key;
	barrier_var(period);
	secret = state->secrets + period % GALE_COOKIE_SECRETS;
	siphash_begin(&hash, secret->low, secret->high);
	if (packet->traits & PACKET_IPV6) {
#pragma clang loop unroll(disable)
		for (int n = 0; n < 3; n++)
			siphash_add(&hash, key[n]);
		length += 24;
	}
	siphash_add(&hash, packet->traits & PACKET_IPV6 ? key[3] : key[1] >> 32 | key[3] >> 32 << 32);
	last = (__u32)key[4] | (period << COOKIE_OPTION_BITS | options) << 32 | length << SIPHASH_LENGTH_SHIFT;
	return (siphash_end(&hash, last) + first) << COOKIE_OPTION_BITS | options;
}

/*
 * Sends the segment that was built to the sender of the packet that has arrived, and counts that packet. Returns the verdict.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int public_reply(struct public_md *ctx, __u32 reason)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct ethhdr *eth = (void *)(long)ctx->data;

	if (!packet || (void *)(eth + 1) > (void *)(long)ctx->data_end)
		return PUBLIC_DROP;
	mac_swap(eth);
	if (public_segment_write(ctx))
		return public_exit(packet, GALE_DROP_REWRITE, PUBLIC_DROP);
	count_reason(reason, packet->ip_length);
	return public_send_back(ctx, packet);
}

/*
 * Turns the SYN that has arrived into a SYN/ACK with a cookie. Returns the verdict.
 * Reads the parsed packet, and offer of cpu_memory.
 */
__attribute__((noinline)) int cookie_send(struct public_md *ctx, __u32 service_id)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_flood *flood = flood_lookup(service_id);
	struct gale_config *settings = config_lookup();
	struct offer *offer = offer_lookup();
	__u32 now_ms = clock_ms(), cookie, mss;
	struct segment *segment;

	if (!packet || !flood)
		return PUBLIC_DROP;
	if (!settings || !offer)
		return PUBLIC_DROP;
	cookie = cookie_make(offer->sequence + 1, now_ms, cookie_options(offer, packet));
	flood_note_cookie(flood, service_id, now_ms);
	mss = flood_node_mss(flood, packet)->bytes;
	segment = segment_for_sender(packet);
	if (!segment)
		return PUBLIC_DROP;
	segment_begin(segment, cookie, offer->sequence + 1, TCP_SYN | TCP_ACK, 0);
	segment_add_offer(segment, at_most(mss ? mss : COOKIE_MSS, mss_for(packet, settings->public_mtu)),
			  cookie_scale(cookie) == NO_SCALE ? NO_SCALE : COOKIE_OWN_SCALE);
	return public_reply(ctx, GALE_ANSWERED_COOKIE);
}

/*
 * Answers or drops the SYN of a flooded service, and sets its verdict. Returns false if it opens a flow instead, because each cookie would
 * raise its MSS. Few SYNs may do that, or a flood would get around the cookies.
 */
static __always_inline bool cookie_takes_syn(struct public_md *ctx, struct packet *packet, __u32 service_id, int *verdict)
{
	struct cpu_memory *memory = cpu_memory();

	if (memory && segment_can_replace(packet) && !public_read_offer(ctx)) {
		if (likely(!memory->offer.mss || memory->offer.mss >= MSS_LENGTH_MIN)) {
			*verdict = cookie_send(ctx, service_id);
			return true;
		}
		if (clock_ms() - memory->cookie_waived_ms >= COOKIE_WAIVED_MS) {
			memory->cookie_waived_ms = clock_ms();
			syn_prepare(packet->traits | PACKET_COOKIE); /* chooses the node, as for a client that has a cookie */
			return false;
		}
	}
	*verdict = public_exit(packet, GALE_DROP_HANDSHAKES, PUBLIC_DROP);
	return true;
}

/* Returns enum cookie_lag for the packet that has arrived with these numbers. */
__attribute__((noinline)) int cookie_check(__u32 sequence, __u32 cookie)
{
	__u32 now_ms = clock_ms(), options = cookie & COOKIE_OPTIONS, lag;

	lag = (cookie - cookie_make(sequence, now_ms, options)) >> COOKIE_OPTION_BITS;
	if (lag >= COOKIE_WRONG)
		lag = (cookie - cookie_make(sequence, now_ms - (1 << GALE_COOKIE_PERIOD_SHIFT), options)) >> COOKIE_OPTION_BITS;
	return at_most(lag, COOKIE_WRONG);
}

/*
 * Counts the client of the packet that has arrived, and lists it for user space.
 * Reads the parsed packet and args->cookie.
 */
__attribute__((noinline)) int cookie_note_client(__u32 service_id)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flood *flood = flood_lookup(service_id);
	struct gale_floods *state = floods_lookup();
	struct flow_lock *lock = flow_lock(0);
	struct gale_cookie_client *client;

	if (!packet || !args || !flood)
		return 0;
	if (!state || !lock)
		return 0;
	atomic_add(&flood_counts(flood)->accepted, 1);
	bpf_spin_lock(&lock->lock);
	client = state->clients + state->clients_written % GALE_COOKIE_CLIENTS;
	client->key = packet->key;
	client->cookie = args->cookie.cookie;
	client->first = args->cookie.first;
	memory_fence();
	state->clients_written++;
	bpf_spin_unlock(&lock->lock);
	return 0;
}

/* What becomes of a segment after cookie_receive. */
enum cookie_outcome { COOKIE_GOES_ON = 0, COOKIE_NEEDS_PROMPT = 1, COOKIE_DOES_NOT_FIT = 2 };

/*
 * Ends a segment that does not go on, and returns its verdict. A probe gets a segment before the client's window. The client must
 * acknowledge that, with the exact numbers.
 * Reads the parsed packet and args->cookie.
 */
__attribute__((noinline)) int cookie_hold_back(struct public_md *ctx, __u32 outcome)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct segment *segment = packet ? segment_for_sender(packet) : NULL;

	if (!segment || !args)
		return PUBLIC_DROP;
	if (outcome != COOKIE_NEEDS_PROMPT)
		return public_exit(packet, GALE_DROP_COOKIE, PUBLIC_DROP);
	segment_begin(segment, args->cookie.cookie, args->cookie.first + 1, TCP_ACK, 0);
	return public_reply(ctx, GALE_ANSWERED_COOKIE);
}

/*
 * Lets the segment that has arrived count as a SYN, if it acknowledges a cookie. It has no flow, or with has_flow one that began with a
 * cookie, and whose node has not answered. Returns enum cookie_outcome. A probe opens no flow, because that would double the
 * chance of a forger.
 * Reads args->slot. Writes args->cookie, and the flags and traits of the parsed packet.
 */
__attribute__((noinline)) int cookie_receive(struct public_md *ctx, __u32 service_id, __u32 has_flow)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flood *flood = flood_lookup(service_id);
	struct gale_cookie_flow *known;
	__u32 cookie, sequence, window;
	struct tcphdr *tcp;
	int lag;

	if (!packet || !args || !flood)
		return COOKIE_GOES_ON;
	/* The client has its SYN/ACK, and another one from another node would reset it. */
	if (has_flow && packet->tcp_flags & TCP_SYN)
		return COOKIE_DOES_NOT_FIT;
	if ((packet->tcp_flags & (TCP_SYN | TCP_RST | TCP_ACK)) != TCP_ACK || !segment_can_replace(packet))
		return COOKIE_GOES_ON;
	if (!flood_stamp_is_recent(&flood->sent_ms, COOKIE_VALID_MS + FLOOD_SECOND_MS))
		return COOKIE_GOES_ON;
	tcp = (void *)(long)ctx->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(tcp);
	if ((void *)(tcp + 1) > (void *)(long)ctx->data_end)
		return COOKIE_GOES_ON;
	cookie = bpf_ntohl(tcp->ack_seq) - 1;
	sequence = bpf_ntohl(tcp->seq);
	if (has_flow) {
		known = cookie_flow(args->slot);
		if (!known || known->cookie != cookie)
			return COOKIE_GOES_ON;
		sequence = known->first; /* the segment may follow early data or a FIN */
	}
	window = at_most(window_bytes(bpf_ntohs(tcp->window), cookie_scale(cookie)), WINDOW_MAX);
	args->cookie = (struct gale_cookie_flow){ .cookie = cookie, .first = sequence, .window = window >> COOKIE_WINDOW_SHIFT };
	lag = cookie_check(sequence, cookie);
	if (lag == COOKIE_WRONG)
		return COOKIE_GOES_ON;
	if (lag == COOKIE_PROBE)
		return COOKIE_NEEDS_PROMPT;
	if (!has_flow)
		cookie_note_client(service_id);
	packet->traits |= PACKET_COOKIE;
	packet->tcp_flags = TCP_SYN;
	return COOKIE_GOES_ON;
}

#endif
