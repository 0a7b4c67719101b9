/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * FINs and resets, and how a flow recovers from a stray one, which its receiver ignores. The programs do not follow the windows of a
 * connection, so each such segment closes the flow. It was a stray one if its side then sends a segment that cannot have been sent before.
 */
#ifndef GALELB_STRAY_H
#define GALELB_STRAY_H

#include "flows/conntrack.h"

enum {
	CLOSING_FLOWS = 1 << 16,
	CLOSING_AGE_SHIFT = 6,	      /* from milliseconds */
	UNACKNOWLEDGED_MAX = 1 << 24, /* bytes that a sender may still repeat: four times the largest send buffer of Linux by default */
	LATE_MS = 1000,		      /* a reset may overtake a segment by this time */
	REPEATED_MS = 30000,	      /* lost data may follow its FIN for this long */
};

/* The last FIN or reset of one side. */
struct closing {
	__u32 end; /* the sequence number behind its data */
	__u16 tag; /* of its flow */
	__u16 age; /* of its flow at that time */
};

/* Value of closings, by index in flow_ports. A slot has no room for this. Flows share the elements, so the latest one has it. */
struct closing_set {
	struct closing of[2][2]; /* by enum gale_flow_direction; the FIN and the reset */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, CLOSING_FLOWS);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct closing_set);
} closings SEC(".maps");

/* Returns the FIN and the reset of the side by whose packet a flow was found last. */
static __always_inline struct closing *closings_lookup(const struct flow_args *args)
{
	__u32 index = args->port_index % CLOSING_FLOWS;
	struct closing_set *set = bpf_map_lookup_elem(&closings, &index);

	return set ? set->of[args->found.direction & GALE_FLOW_REVERSE] : NULL;
}

/* Never 0. */
static __always_inline __u16 closing_tag(const struct flow_args *args)
{
	return hash_word(args->slot, args->version) | 1;
}

static __always_inline __u16 closing_age(const struct flow_args *args)
{
	return (clock_ms() - args->found.created_ms) >> CLOSING_AGE_SHIFT;
}

/* Whether a segment is beyond a FIN or reset, or further behind it than a sender's window reaches. A FIN takes one number. */
static __always_inline bool closing_excludes(const struct closing *closing, __u32 end)
{
	return closing->end + 1 - end > UNACKNOWLEDGED_MAX;
}

static __always_inline bool closing_is_older(const struct closing *closing, const struct flow_args *args, int time_ms)
{
	return (__s16)(closing_age(args) - closing->age) > time_ms >> CLOSING_AGE_SHIFT;
}

/* An unknown reset has passed another replica, or some time ago. If it was real after all, the other side answers with its own. */
static __always_inline bool reset_is_stray(const struct closing *reset, const struct flow_args *args, __u32 end)
{
	return reset->tag != closing_tag(args) || closing_excludes(reset, end) || closing_is_older(reset, args, LATE_MS);
}

/* An unknown FIN stays: segments do follow a real one, and nothing would close the flow again. */
static __always_inline bool fin_is_stray(const struct closing *fin, const struct flow_args *args, __u32 end)
{
	if (fin->tag != closing_tag(args) || end - fin->end <= 1)
		return false;
	return closing_excludes(fin, end) || closing_is_older(fin, args, REPEATED_MS);
}

/*
 * Returns the bits of enum flow_close that a segment of the flow that was found last disproves. end is the number behind its data.
 * Reads args->found, slot, version and port_index.
 */
__attribute__((noinline)) int stray_closings(__u32 end)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct closing *sent;
	__u32 from_node, how = 0;

	if (!args)
		return 0;
	sent = closings_lookup(args);
	if (!sent)
		return 0;
	from_node = args->found.direction & GALE_FLOW_REVERSE;
	if (args->found.state == GALE_FLOW_CLOSED) {
		/* The node must first show that it has the connection. If its packets pass another replica, only a report can tell. */
		if (!from_node && args->found.direction & GALE_PROXY_DOUBTED)
			return 0;
		if (from_node != flow_is_reset_by_node(&args->found) || !reset_is_stray(sent + 1, args, end))
			return 0;
		how = CLOSE_RESET;
	}
	if ((from_node ? args->found.fin_node : args->found.fin_client) == FIN_SEEN && fin_is_stray(sent, args, end))
		how |= from_node ? CLOSE_NODE_FIN : CLOSE_CLIENT_FIN;
	return how;
}

/* Whether a flow has a FIN of the side by whose packet it was found, or a reset. */
static __always_inline bool sender_may_have_closed(const struct gale_flow *flow)
{
	return flow->state == GALE_FLOW_CLOSED || (flow->direction & GALE_FLOW_REVERSE ? flow->fin_node : flow->fin_client);
}

/* The sequence number behind the data of a segment. */
static __always_inline __u32 segment_end(const struct packet *packet, void *data, void *data_end)
{
	struct tcphdr *tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);

	barrier_var(tcp);
	return (void *)(tcp + 1) <= data_end ? bpf_ntohl(tcp->seq) + packet->ip_length - length_before_data(packet) : 0;
}

/* Follows a segment of the confirmed flow that was found last: takes back what it disproves, and records its own FIN or reset. */
static __always_inline void flow_track_close(const struct packet *packet, struct flow_args *args, __u32 end)
{
	__u32 from_node = args->found.direction & GALE_FLOW_REVERSE, how;
	struct closing *sent;

	if ((packet->tcp_flags & (TCP_SYN | TCP_RST | TCP_ACK)) == TCP_ACK && sender_may_have_closed(&args->found)) {
		how = stray_closings(end);
		/* The port first: from then on no other flow takes it. */
		if (how && !is_explaining() && !port_set(args, GALE_PORT_HELD))
			flow_resume(FLOW_ARGS_PACKET, how);
	}
	if (!(packet->tcp_flags & (TCP_FIN | TCP_RST)))
		return;
	sent = is_explaining() ? NULL : closings_lookup(args);
	if (sent) {
		sent += packet->tcp_flags / TCP_RST & 1;
		sent->end = end;
		sent->tag = packet->traits & PACKET_FRAGMENT_FIRST ? 0 : closing_tag(args); /* a fragment does not show its end */
		sent->age = closing_age(args);
	}
	if (packet->tcp_flags & TCP_RST)
		how = from_node ? CLOSE_NODE_RESET : CLOSE_RESET;
	else
		how = from_node ? CLOSE_NODE_FIN : CLOSE_CLIENT_FIN;
	flow_close(FLOW_ARGS_PACKET, how);
}

#endif
