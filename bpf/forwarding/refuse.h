/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Refuses a client's packet. It is counted and, depending on the configuration, answered: TCP with a reset, UDP with port unreachable. */
#ifndef GALELB_REFUSE_H
#define GALELB_REFUSE_H

#include "packets/hook.h"
#include "forwarding/icmp_send.h"
#include "forwarding/split.h"
#include "services/node.h"
#include "packets/reset.h"
#include "flows/handshakes.h"
#include "flows/log_refusal.h"
#include "packets/stats.h"

/* Returns the configured policy for a reason: enum gale_refusal. */
static __always_inline __u8 refusal_policy(__u32 reason)
{
	struct gale_config *settings = config_lookup();

	if (!settings)
		return GALE_REFUSE_DROP;
	switch (reason) {
	case GALE_DROP_FAMILY:
	case GALE_DROP_NO_NODES: return settings->on_no_nodes;
	case GALE_DROP_NODE_REFUSED: return settings->on_node_failure;
	case GALE_DROP_NO_FLOW: return settings->flags & GALE_CONFIG_MOVING ? GALE_REFUSE_DROP : settings->on_no_flow;
	case GALE_DROP_CLIENT_CONNECTIONS:
	case GALE_DROP_TABLE_FULL:
	case GALE_DROP_PORTS:
	case GALE_DROP_DEAD_MAN: return GALE_REFUSE_RESET; /* a client that gets an answer tries another replica at once */
	default: return GALE_REFUSE_DROP;
	}
}

/*
 * The packet is larger than the MTU of its next hop. The sender is told the MTU, also if IPv4 would allow routers to fragment, which only
 * L3 does: senders then use smaller packets. Errors are never answered with errors (RFC 1122, 3.2.2).
 */
static __always_inline int refuse_too_big(struct public_md *ctx, struct packet *packet)
{
	int verdict = -1;

#ifdef GALE_PUBLIC_TC
	if (skb_needs_split(ctx, packet))
		return split_datagram(ctx, packet);
#endif
	if (!(packet->traits & PACKET_FRAGMENT_LATER) && (packet->key.protocol == IPPROTO_TCP || packet->key.protocol == IPPROTO_UDP))
		verdict = public_send_icmp_error(ctx, packet, packet->mtu);
	count_reason(verdict < 0 ? GALE_DROP_TOO_BIG : GALE_ANSWERED_TOO_BIG, packet->ip_length);
	return verdict < 0 ? PUBLIC_DROP : verdict;
}

enum {
	RESET_COST_MS = 1,	    /* 1,000 a second for all senders */
	REPEATED_RESET_COST_MS = 4, /* 250 a second for each of the buckets that connections share */
};

/*
 * Whether a segment without a flow gets its reset. Anybody can forge such segments, but after a failover all real clients may send them at
 * once. So a segment above the limit is remembered like a dropped SYN, and the next one of its connection has another limit.
 * Reads opening->packet.
 */
__attribute__((noinline)) int_bool stray_reset_is_allowed(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	__u16 *stored, mark;

	if (!opening || !settings || opening->packet.tcp_flags & TCP_RST)
		return false;
	if (error_spend(ERROR_RESET, 0, RESET_COST_MS))
		return true;
	stored = dropped_syn_place(settings, &opening->packet.key, &mark);
	if (!stored)
		return false;
	mark ^= 2; /* a SYN from this port is still a first one */
	if (*stored == mark)
		return error_spend(ERROR_REPEATED_RESET, mark >> 8, REPEATED_RESET_COST_MS);
	*stored = mark;
	return false;
}

/*
 * Refuses the packet in opening. A global function, so that the verifier checks it once instead of for each reason and state.
 * Reads opening->packet.
 */
__attribute__((noinline)) int refuse_opening(struct public_md *ctx, __u32 reason)
{
	struct flow_opening *opening = flow_opening();
	struct packet *packet;
	int verdict = -1;

	if (!opening)
		return PUBLIC_DROP;
	packet = &opening->packet;
	if (reason == GALE_DROP_TOO_BIG)
		return refuse_too_big(ctx, packet);
	count_reason(reason, packet->ip_length);
	if (packet->traits & PACKET_FRAGMENT_LATER || refusal_policy(reason) == GALE_REFUSE_DROP)
		return PUBLIC_DROP;
	if (packet->key.protocol == IPPROTO_TCP) {
		if (reason == GALE_DROP_NO_FLOW && !stray_reset_is_allowed())
			return PUBLIC_DROP;
		verdict = public_send_reset(ctx, packet);
		if (verdict >= 0)
			count_reason(GALE_RESET_SENT, 0);
	} else if (packet->key.protocol == IPPROTO_UDP) {
		verdict = public_send_icmp_error(ctx, packet, 0);
		if (verdict >= 0)
			count_reason(GALE_UNREACHABLE_SENT, 0);
	}
	return verdict < 0 ? PUBLIC_DROP : verdict;
}

static __noinline int refuse(struct public_md *ctx, struct packet *packet, __u32 reason)
{
	struct flow_opening *opening = flow_opening();

	if (!packet || !opening)
		return PUBLIC_DROP;
	opening->packet = *packet;
	return refuse_opening(ctx, reason);
}

/* Like refuse, for a reason that keeps a client from its service. */
static __always_inline int refuse_client(struct public_md *ctx, struct packet *packet, const struct gale_service *service, __u32 reason)
{
	log_refusal(ctx, service, reason);
	return refuse(ctx, packet, reason);
}

#endif
