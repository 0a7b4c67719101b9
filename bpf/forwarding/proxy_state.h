/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Decides which segments of a client may follow its PROXY protocol header. Servers trust the first bytes of a connection, so those must
 * never be the client's.
 *
 * A node that has answered with a SYN cookie begins a connection with any segment whose two numbers have the same distance as in its
 * SYN/ACK. Linux does so for two minutes, also after the first such connection has ended. So the client's data passes only while the node
 * is known to have the connection that got the header, or if its numbers have another distance.
 */
#ifndef GALELB_PROXY_STATE_H
#define GALELB_PROXY_STATE_H

#include "flows/conntrack.h"

enum {
	PROXY_EARLY_BYTES = 65535, /* the largest window of a SYN/ACK */
	PROXY_EARLY_MS = 1000,	   /* a reset may answer early data for this long */
	PROXY_RESET_MS = 200,	   /* segments that a node sent before a reset may arrive for this long */
	COOKIE_SLACK = 3,	   /* Linux takes a distance that differs by this much for a cookie with another MSS */
};

/* What the node gets for a segment of the client. */
enum proxy_action {
	PROXY_SHIFT,  /* the segment, with a sequence number that counts the header */
	PROXY_KEEP,   /* the segment as it is */
	PROXY_OPEN,   /* a SYN without data */
	PROXY_HEADER, /* the header */
	PROXY_JOINED, /* the header, and behind it the data of the segment */
	PROXY_PROBE,  /* an empty segment with the header's number: a node that still has the connection acknowledges it */
	PROXY_DROP,
};

/* For the flow of a client's packet: its direction is 0, so every bit that is set is one of enum gale_flow_proxy. */
static __always_inline bool flow_has_proxy_header(const struct gale_flow *flow)
{
	return flow->direction;
}

static __always_inline struct gale_proxy_check *proxy_check(__u64 slot)
{
	__u32 number = slot >> SLOT_BITS;
	struct gale_proxy_checks *checks = bpf_map_lookup_elem(&proxy_checks, &number);

	asm volatile("" : "+r"(slot));
	return checks ? checks->slot + (slot & SLOT_MASK) : NULL;
}

/* Whether the node has the header, and nothing says that it has lost the connection. */
static __always_inline bool proxy_is_open(__u32 proxy)
{
	return (proxy & (GALE_PROXY_TAKEN | GALE_PROXY_DOUBTED)) == GALE_PROXY_TAKEN;
}

/* Sets and clears bits of the flow that was found last. Another processor may change the others at the same time. */
static __always_inline void proxy_change(__u32 proxy, __u32 set, __u32 clear)
{
	if (~proxy & set || proxy & clear)
		flow_change_proxy(FLOW_ARGS_PACKET, set, clear);
}

static __always_inline void proxy_note_time(struct gale_proxy_check *check)
{
	if (!is_explaining())
		check->since_ms = clock_ms();
}

/* Whether a segment, or one of those that were merged, has the distance of a SYN cookie. excess is that of the first over the cookie's. */
static __always_inline int_bool proxy_fits_cookie(__u32 excess, __u32 payload, __u32 segment_size)
{
	excess += COOKIE_SLACK;
	if (segment_size && excess < payload)
		excess %= segment_size;
	return excess <= 2 * COOKIE_SLACK;
}

/* Whether a client's segment has data or a FIN within its first bytes, and acknowledges only the node's SYN/ACK. */
static __always_inline bool proxy_is_first_data(const struct gale_proxy_check *check, const __u32 *start, __u32 flags, __u32 sequence,
						__u32 acknowledged, __u32 payload)
{
	if (!payload && !(flags & TCP_FIN))
		return false;
	return acknowledged - *start == check->distance && sequence - *start <= PROXY_EARLY_BYTES;
}

/* Whether a segment begins right behind the header, and could follow it as early data if the header had been sent. */
static __always_inline bool proxy_may_join(const struct gale_proxy_check *check, const __u32 *start, __u32 proxy, __u32 flags,
					   __u32 sequence, __u32 acknowledged)
{
	if ((proxy & (GALE_PROXY_ANSWERED | GALE_PROXY_DOUBTED | GALE_PROXY_EARLY)) != GALE_PROXY_ANSWERED)
		return false;
	return (flags & (TCP_ACK | TCP_URG)) == TCP_ACK && sequence == *start && acknowledged - *start == check->distance;
}

/* Decides about a client's segment, whose flow was found last. Returns enum proxy_action. Inlined, because its caller is low on stack. */
static __always_inline int proxy_admit(__u32 flags, __u32 sequence, __u32 acknowledged, __u32 payload, __u32 segment_size)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_proxy_check *check;
	__u32 proxy, set = 0, *start;
	enum proxy_action action;

	if (!args)
		return PROXY_DROP;
	start = proxy_start(args->slot);
	check = proxy_check(args->slot);
	if (!start || !check)
		return PROXY_DROP;
	proxy = args->found.direction;
	if (flags & (TCP_SYN | TCP_RST)) {
		if (args->found.state != GALE_FLOW_SYN_SENT) {
			if (flags & TCP_RST)
				proxy_note_time(check);
			set = GALE_PROXY_DOUBTED;
		}
		action = proxy & (GALE_PROXY_SENT | GALE_PROXY_TAKEN) ? PROXY_SHIFT : PROXY_KEEP;
		if (flags & TCP_SYN)
			action = PROXY_OPEN;
	} else if (proxy_is_open(proxy)) {
		/* The node has sent its FIN, and may have forgotten the connection. Even an empty segment could begin another one. */
		if (proxy & GALE_PROXY_ANSWERED &&
		    proxy_fits_cookie(acknowledged - sequence - proxy_length(&args->key) - check->distance, payload, segment_size))
			set = GALE_PROXY_NO_LATE_DATA;
		action = payload && (proxy | set) & GALE_PROXY_NO_LATE_DATA ? PROXY_DROP : PROXY_SHIFT;
	} else if (proxy & GALE_PROXY_TAKEN) {
		action = PROXY_PROBE;
	} else if ((proxy & (GALE_PROXY_SENT | GALE_PROXY_ANSWERED | GALE_PROXY_DOUBTED)) == (GALE_PROXY_SENT | GALE_PROXY_ANSWERED) &&
		   proxy_is_first_data(check, start, flags, sequence, acknowledged, payload)) {
		/* Most clients send their first data before the node can acknowledge the header. */
		proxy_note_time(check);
		set = GALE_PROXY_EARLY;
		action = PROXY_SHIFT;
	} else {
		/* Once a header was lost, data waits until the node has one. */
		set = proxy & GALE_PROXY_EARLY ? 0 : GALE_PROXY_SENT;
		action = proxy_may_join(check, start, proxy, flags, sequence, acknowledged) && payload ? PROXY_JOINED : PROXY_HEADER;
	}
	proxy_change(proxy, set, 0);
	return action;
}

/*
 * Follows a node's segment that is a reset, or has an acknowledgement. Its flow was found last. Returns whether the acknowledgement counts
 * the header.
 * Reads args->key, slot and version. Overwrites args->change.
 */
__attribute__((noinline)) int_bool proxy_follow(__u32 flags, __u32 sequence, __u32 acknowledged, __u32 proxy)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	__u32 set = 0, clear = 0, distance = sequence + 1 - acknowledged, *start;
	struct gale_proxy_check *check;
	int has_moved, acknowledges_start;

	if (!args)
		return false;
	start = proxy_start(args->slot);
	check = proxy_check(args->slot);
	if (!start || !check)
		return false;
	if (flags & TCP_RST) {
		proxy_note_time(check);
		set = GALE_PROXY_DOUBTED;
	} else if (proxy & GALE_PROXY_DOUBTED && (flags & TCP_SYN || acknowledged != *start)) {
		/* A connection that acknowledges only the first number has begun with a probe. */
		if (ms_since_event(check->since_ms, clock_ms()) >= PROXY_RESET_MS)
			clear = GALE_PROXY_DOUBTED;
	}
	if ((flags & (TCP_SYN | TCP_ACK)) == (TCP_SYN | TCP_ACK)) {
		has_moved = proxy & GALE_PROXY_ANSWERED && distance != check->distance;
		/* A repeated one may be late. */
		acknowledges_start = !set && proxy_is_open(proxy) && acknowledged == *start;
		if (acknowledges_start && !has_moved)
			return false;
		/* With two distances, the client may know a cookie that proxy_checks does not have. */
		set |= GALE_PROXY_ANSWERED | (has_moved ? GALE_PROXY_NO_LATE_DATA : 0);
		clear |= GALE_PROXY_SENT | GALE_PROXY_TAKEN | (acknowledged != *start ? GALE_PROXY_EARLY : 0);
		if (!is_explaining()) {
			*start = acknowledged;
			check->distance = distance;
		}
	} else if (flags & TCP_ACK) {
		if (proxy & GALE_PROXY_TAKEN || (__s32)(acknowledged - *start) >= (__s32)proxy_length(&args->key)) {
			set |= GALE_PROXY_SENT | GALE_PROXY_TAKEN;
			clear |= GALE_PROXY_EARLY;
		} else {
			clear |= GALE_PROXY_SENT;
		}
	}
	proxy_change(proxy, set, clear);
	return !!(set & GALE_PROXY_TAKEN);
}

/*
 * Whether to drop a node's segment, whose flow was found last. A node that has answered with a SYN cookie and missed the header resets the
 * data behind it. The client repeats that data, and the node gets the header again. If it resets that too, the client is told.
 */
static __always_inline bool proxy_hides_reset(__u32 proxy, __u8 flags)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_proxy_check *check = args ? proxy_check(args->slot) : NULL;

	if (!check || (flags & (TCP_RST | TCP_ACK)) != TCP_RST)
		return false;
	if (proxy & (GALE_PROXY_TAKEN | GALE_PROXY_DOUBTED) || ms_since_event(check->since_ms, clock_ms()) >= PROXY_EARLY_MS)
		return false;
	proxy_change(proxy, 0, GALE_PROXY_SENT);
	return true;
}

#endif
