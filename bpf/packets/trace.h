/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Traces single packets: what arrived, what was decided and what left. Only galelb_trace.bpf.c does so; in the other programs these
 * functions are empty. The data of the current packet is collected in trace_scratch. With the option explain, trace_scratch is also the
 * result: nothing is sent, and no other map is written.
 */
#ifndef GALELB_TRACE_H
#define GALELB_TRACE_H

#include <linux/pkt_cls.h>
#include "packets/hook.h"
#include "maps/maps.h"
#include "packets/packet.h"

extern const volatile struct gale_options options;

#ifndef GALE_TRACED

static __always_inline bool is_explaining(void)
{
	return false;
}

static __always_inline void trace_reason(__u32 reason)
{
}

static __always_inline void trace_service(__u32 service_id)
{
}

static __always_inline void trace_node(__u32 node_index)
{
}

static __always_inline void trace_public_begin(struct public_md *ctx)
{
}

static __always_inline void trace_public_end(struct public_md *ctx, int verdict)
{
}

static __always_inline void trace_private_begin(struct __sk_buff *skb)
{
}

static __always_inline void trace_private_end(struct __sk_buff *skb, int verdict)
{
}

#else

static __always_inline bool is_explaining(void)
{
	return options.explain;
}

static __always_inline struct gale_trace_scratch *trace_scratch_lookup(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&trace_scratch, &zero);
}

/* The first reason is the decision. A second one is the answer that was sent. A port is reused before the decision. */
static __always_inline void trace_reason(__u32 reason)
{
	struct gale_trace_scratch *scratch = trace_scratch_lookup();

	if (!scratch)
		return;
	if (scratch->packet.reason == GALE_REASONS && reason != GALE_PORT_REUSED_ANSWERED && reason != GALE_PORT_REUSED_WAITING)
		scratch->packet.reason = reason;
	else
		scratch->packet.answer = reason;
}

static __always_inline void trace_service(__u32 service_id)
{
	struct gale_trace_scratch *scratch = trace_scratch_lookup();

	if (scratch)
		scratch->packet.service_id = service_id;
}

/* The packet is about the last node that was looked up. */
static __always_inline void trace_node(__u32 node_index)
{
	struct gale_trace_scratch *scratch = trace_scratch_lookup();

	if (scratch)
		scratch->packet.node_index = node_index;
}

/* The upper half of wanted is the index of the node's second address, or 0. */
static __always_inline bool trace_has_node(__u32 wanted, __u32 node_index)
{
	return (__u16)wanted == node_index || (node_index && wanted >> 16 == node_index);
}

/* Addresses and ports as far as they can be read, all zero of what is not IP. Returns the IP packet's length. */
static __always_inline __u32 trace_parse(void *data, void *end, int headerless, struct gale_flow_key *key, __u8 *tcp_flags)
{
	struct packet packet = {};
	void *cursor = data, *l3;
	int protocol = parse_headers(&cursor, &l3, end, &packet, headerless);

	if (protocol < 0)
		return 0;
	if ((protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) && !(packet.traits & PACKET_FRAGMENT_LATER))
		parse_ports(cursor, end, &packet);
	*key = packet.key;
	*tcp_flags = packet.tcp_flags;
	return packet.ip_length;
}

static __always_inline struct gale_trace_scratch *trace_fresh(__u32 side, __u32 ifindex)
{
	struct gale_trace_scratch *scratch = trace_scratch_lookup();

	if (!scratch)
		return NULL;
	__builtin_memset(&scratch->packet, 0, sizeof(scratch->packet));
	scratch->packet.at_ns = bpf_ktime_get_ns();
	scratch->packet.ifindex = ifindex;
	scratch->packet.side = side;
	scratch->packet.service_id = GALE_TRACE_ANY;
	scratch->packet.node_index = GALE_TRACE_ANY;
	scratch->packet.reason = GALE_REASONS;
	scratch->packet.answer = GALE_REASONS;
	return scratch;
}

static __noinline int trace_public_begin(struct public_md *ctx)
{
	struct gale_trace_scratch *scratch = trace_fresh(GALE_TRACE_PUBLIC, public_ifindex(ctx));

	public_pull_headers(ctx);
	if (scratch)
		scratch->packet.length =
		    trace_parse((void *)(long)ctx->data, (void *)(long)ctx->data_end, 0, &scratch->packet.came, &scratch->packet.tcp_flags);
	return 0;
}

static __noinline int trace_private_begin(struct __sk_buff *skb)
{
	struct gale_trace_scratch *scratch = trace_fresh(GALE_TRACE_PRIVATE, skb->ifindex);

	skb_pull_headers(skb, options.private_headerless);
	if (scratch)
		scratch->packet.length = trace_parse((void *)(long)skb->data, (void *)(long)skb->data_end, options.private_headerless,
						     &scratch->packet.came, &scratch->packet.tcp_flags);
	return 0;
}

static __always_inline bool trace_matches_address(const struct gale_trace_filter *filter, const struct gale_address *address)
{
#pragma clang loop unroll(full)
	for (int word = 0; word < 4; word++) {
		if ((address->word[word] & filter->mask.word[word]) != filter->address.word[word])
			return false;
	}
	return true;
}

static __always_inline bool trace_key_has_port(const struct gale_trace_filter *filter, const struct gale_flow_key *key)
{
	return filter->port == key->source_port || filter->port == key->destination_port;
}

static __always_inline bool trace_key_has_address(const struct gale_trace_filter *filter, const struct gale_flow_key *key)
{
	return trace_matches_address(filter, &key->source) || trace_matches_address(filter, &key->destination);
}

static __always_inline bool trace_matches(const struct gale_trace_filter *filter, const struct gale_trace *packet)
{
	const struct gale_flow_key *came = &packet->came, *left = &packet->left;

	if (!(filter->reasons >> (packet->reason & 63) & 1) && !(filter->reasons >> (packet->answer & 63) & 1))
		return false;
	if (filter->service_id != GALE_TRACE_ANY && filter->service_id != packet->service_id)
		return false;
	if (filter->node_index != GALE_TRACE_ANY && !trace_has_node(filter->node_index, packet->node_index))
		return false;
	if (filter->protocol && filter->protocol != came->protocol)
		return false;
	if (filter->port && !trace_key_has_port(filter, came) && !trace_key_has_port(filter, left))
		return false;
	return trace_key_has_address(filter, came) || trace_key_has_address(filter, left);
}

static __always_inline void trace_emit(struct gale_trace_scratch *scratch)
{
	const struct gale_trace_filter *filter = &scratch->filter;

	if (is_explaining() || !trace_matches(filter, &scratch->packet))
		return;
	if (filter->one_in > 1 && scratch->matched++ % filter->one_in)
		return;
	if (bpf_ringbuf_output(&traces, &scratch->packet, sizeof(scratch->packet), 0))
		scratch->lost++;
}

static __noinline int trace_public_end(struct public_md *ctx, int verdict)
{
	struct gale_trace_scratch *scratch = trace_scratch_lookup();
	__u8 flags;

	if (!scratch)
		return 0;
	/* Reported with XDP verdicts, also for decisions in TC. */
	if (verdict == PUBLIC_DROP)
		scratch->packet.verdict = XDP_DROP;
	else
		scratch->packet.verdict = verdict == PUBLIC_PASS ? XDP_PASS : XDP_REDIRECT;
	if (verdict != PUBLIC_DROP && verdict != PUBLIC_PASS)
		trace_parse((void *)(long)ctx->data, (void *)(long)ctx->data_end, 0, &scratch->packet.left, &flags);
	trace_emit(scratch);
	return 0;
}

static __noinline int trace_private_end(struct __sk_buff *skb, int verdict)
{
	void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	struct gale_trace_scratch *scratch = trace_scratch_lookup();
	__u8 flags;

	if (!scratch)
		return 0;
	scratch->packet.verdict = verdict;
	/* Packets to clients already have an Ethernet header; packets back to a node on a headerless interface have none. */
	if (verdict == TC_ACT_REDIRECT)
		trace_parse(data, end, options.private_headerless && version_ethertype(data, end) >= 0, &scratch->packet.left, &flags);
	trace_emit(scratch);
	return 0;
}

#endif

#endif
