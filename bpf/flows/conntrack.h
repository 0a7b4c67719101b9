/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Changes of flows. They apply to the flow that was found last. */
#ifndef GALELB_CONNTRACK_H
#define GALELB_CONNTRACK_H

#include "flows/flow_change.h"
#include "flows/flow_seen.h"
#include "flows/flow_end.h"

/* Returns the key of packets of the other direction. */
static __always_inline void flow_reverse_key(const struct gale_flow *flow, __u8 protocol, struct gale_flow_key *other)
{
	other->source = flow->destination;
	other->destination = flow->source;
	other->source_port = flow->destination_port;
	other->destination_port = flow->source_port;
	other->protocol = protocol;
	other->zero[0] = 0;
	other->zero[1] = 0;
	other->zero[2] = 0;
}

/*
 * The differences by which a rewrite changes checksums, in ones complement; key and flow hold addresses and ports in the same order. The
 * sums are the kernel's own helper's, which would be called twice.
 */
static __always_inline void flow_set_diffs(const struct gale_flow_key *key, struct gale_flow *flow)
{
	__u64 addresses = 0, ports;

#pragma clang loop unroll(full)
	for (int word = 0; word < 4; word++)
		addresses += (__u64)flow->source.word[word] + flow->destination.word[word] + (__u32)~key->source.word[word] +
			     (__u32)~key->destination.word[word];
	addresses = (addresses & 0xffffffff) + (addresses >> 32);
	flow->address_csum_diff = addresses + (addresses >> 32);
	ports = (__u64)((__u32)flow->source_port + flow->destination_port) + (__u32) ~((__u32)key->source_port + key->destination_port);
	flow->port_csum_diff = ports + (ports >> 32);
}

static __always_inline bool flow_is_stale(const struct gale_flow *flow, __u32 now_ms)
{
	return (__u32)(now_ms - flow->last_seen_ms) >= LAST_SEEN_GRAIN_MS;
}

/* Notes a packet of the confirmed flow that was found last. The time stamp of a copy is ahead, so it may look recent by chance. */
static __always_inline void flow_touch(const struct flow_args *args, __u32 now_ms)
{
	if (unlikely(flow_is_stale(&args->found, now_ms) || args->is_copy))
		flow_note_seen(args->slot, now_ms);
}

/*
 * The same for a client's packet that may be a SYN. A SYN does not show that a connection is in use. It must not confirm a copy, or keep a
 * flow here that expires at the replica which gets the node's answer.
 */
static __always_inline void flow_touch_unless_syn(const struct flow_args *args, const struct packet *packet, __u32 now_ms)
{
	if (likely(!(packet->tcp_flags & TCP_SYN)))
		flow_touch(args, now_ms);
}

static __always_inline bool flow_is_half_open(const struct gale_flow *flow)
{
	return state_is_half_open(flow->state);
}

/* Whether both sides have closed the flow, or the node has reset it. A reset from the client may be forged, and its node may ignore it. */
static __always_inline bool flow_is_over(const struct gale_flow *flow)
{
	if (flow->state == GALE_FLOW_TIME_WAIT)
		return true;
	return flow->state == GALE_FLOW_CLOSED && flow->fin_client && flow->fin_node;
}

static __always_inline bool flow_is_reset_by_node(const struct gale_flow *flow)
{
	return (flow->fin_client | flow->fin_node) & FIN_IMPLIED;
}

/* Confirms the half-open flow that was found last. 0, or -1 if it has just lost its port or slot, or may not keep that. */
static __always_inline int flow_confirm(__u8 state, __u32 now_ms)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);

	if (!args)
		return -1;
	if (is_explaining())
		return 0;
	if (state == GALE_FLOW_ESTABLISHED && flow_takes_reserve())
		return -1;
	/* The port first: from then on no other flow takes it. */
	return port_set(args, GALE_PORT_HELD) || flow_advance(FLOW_ARGS_PACKET, state, 0, now_ms) ? -1 : 0;
}

/* Whether a half-open UDP flow is still a brief exchange. */
static __always_inline int_bool flow_is_brief(const struct gale_flow *flow, __u32 now_ms)
{
	return 1 + flow->client_datagrams + flow->node_datagrams < BRIEF_DATAGRAMS && ms_since(flow->created_ms, now_ms) < BRIEF_MS;
}

/* Whether the service of a UDP flow, which a packet of either side has found, has the port of DNS. */
static __always_inline bool flow_is_dns(const struct packet *packet, const struct gale_flow *flow)
{
	return (flow->direction & GALE_FLOW_REVERSE ? flow->source_port : packet->key.destination_port) == bpf_htons(PORT_DNS);
}

/*
 * Handles a datagram of the half-open flow that was found last. Most UDP flows are brief exchanges, such as DNS. They stay half-open, so
 * that others can take their ports. An answered flow that goes on is confirmed, except at the port of DNS: a busy resolver draws the same
 * port again within seconds, and its unrelated look-ups would pass for one lasting flow.
 */
static __always_inline void flow_note_datagram(const struct packet *packet, const struct gale_flow *flow, __u32 now_ms)
{
	if (packet->traits & PACKET_FRAGMENT_LATER)
		return;
	if (flow->node_datagrams && !flow_is_brief(flow, now_ms) && !flow_is_dns(packet, flow))
		flow_confirm(GALE_FLOW_UDP, now_ms);
	else
		flow_count_datagram(FLOW_ARGS_PACKET, flow->direction & GALE_FLOW_REVERSE, now_ms);
}

#endif
