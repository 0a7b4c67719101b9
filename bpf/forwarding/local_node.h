/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Frames for a node on this machine. They arrive at the private interface, like those from other replicas, so that firewall and connection
 * tracking notice no failover. In TC, gale_tc_turn does that. What XDP redirects does not pass that program, so XDP marks the frame with a
 * source MAC address of zeros, and passes it to gale_tc_public.
 */
#ifndef GALELB_LOCAL_NODE_H
#define GALELB_LOCAL_NODE_H

#include "packets/hook.h"
#include "packets/machine.h"
#include "packets/stats.h"
#include "services/node.h"

/* A result of public_shortcut that is no verdict. */
enum { PUBLIC_CONTINUE = -2 };

/*
 * XDP sets the group bit in the source MAC address of a frame that gale_tc_public must forward. No sender has such an address. One that
 * forges it gains nothing, because both programs apply the same rules.
 */
enum { MAC_LEFT_TO_TC = 1 };

static __always_inline bool frame_is_marked(struct public_md *ctx)
{
	struct ethhdr *eth = (void *)(long)ctx->data;
	const __u16 *mac = (const __u16 *)eth->h_source;

	if ((void *)(eth + 1) > (void *)(long)ctx->data_end || likely(mac[2]) || (mac[1] | mac[0]))
		return false;
	return machine_is_shared() && !is_explaining();
}

#ifdef GALE_PUBLIC_TC

/* Returns the verdict for a frame that has the MAC addresses of its next hop. */
static __always_inline int redirect_to_hop(struct __sk_buff *skb, const struct gale_next_hop *hop)
{
	return bpf_redirect(hop->ifindex, 0);
}

/* The same for L2. Its packets keep the service address, so they would be balanced again if they entered this interface once more. */
static __always_inline int redirect_to_l2_hop(struct __sk_buff *skb, const struct gale_next_hop *hop)
{
	if (unlikely(hop->is_local) && hop->ifindex == skb->ifindex && !is_explaining())
		return PUBLIC_PASS;
	return redirect_to_hop(skb, hop);
}

/* Whether XDP has left the frame to this program. Restores its source MAC address. */
static __always_inline bool take_from_xdp(struct __sk_buff *skb)
{
	struct ethhdr *eth = (void *)(long)skb->data;

	if ((void *)(eth + 1) > (void *)(long)skb->data_end || likely(!(eth->h_source[0] & MAC_LEFT_TO_TC)))
		return false;
	eth->h_source[0] &= ~MAC_LEFT_TO_TC;
	return true;
}

/* Returns the verdict for a frame about which XDP has decided, or PUBLIC_CONTINUE. Local frames bypass native XDP. */
static __always_inline int public_shortcut(struct __sk_buff *skb)
{
	struct gale_config *settings;

	if (options.xdp_ahead == GALE_XDP_NONE || take_from_xdp(skb))
		return PUBLIC_CONTINUE;
	settings = config_lookup();
	if (!settings || (settings->flags & (GALE_CONFIG_XDP_ATTACHED | GALE_CONFIG_XDP_BYPASSED)) != GALE_CONFIG_XDP_ATTACHED)
		return PUBLIC_CONTINUE;
	if (frame_is_marked(skb))
		return skb->ifindex == settings->private_ifindex ? PUBLIC_PASS : skb_enter(skb, settings, settings->private_ifindex);
	return options.xdp_ahead == GALE_XDP_COMPLETE && !skb_is_local(skb) ? PUBLIC_PASS : PUBLIC_CONTINUE;
}

#else

static __always_inline int redirect_to_hop(struct xdp_md *ctx, const struct gale_next_hop *hop)
{
	struct ethhdr *eth;

	if (likely(!hop->is_local) || is_explaining())
		return public_send_to(ctx, hop->ifindex);
	eth = (void *)(long)ctx->data;
	if ((void *)(eth + 1) > (void *)(long)ctx->data_end)
		return XDP_DROP;
	__builtin_memset(eth->h_source, 0, ETH_ALEN);
	return XDP_PASS;
}

#define redirect_to_l2_hop redirect_to_hop

/* Returns the verdict for a frame that only gale_tc_public can forward. That program counts it. */
static __always_inline int leave_to_tc(struct xdp_md *ctx)
{
	struct ethhdr *eth = (void *)(long)ctx->data;

	if ((void *)(eth + 1) > (void *)(long)ctx->data_end || eth->h_source[0] & MAC_LEFT_TO_TC) {
		count_reason(GALE_DROP_MALFORMED, 0);
		return XDP_DROP;
	}
	eth->h_source[0] |= MAC_LEFT_TO_TC;
	return XDP_PASS;
}

/* A mark from outside would open the private interface to a neighbour. Generic XDP sees local frames, but cannot answer them. */
static __always_inline int public_shortcut(struct xdp_md *ctx)
{
	struct gale_config *settings;

	if (unlikely(frame_is_marked(ctx))) {
		count_reason(GALE_DROP_MALFORMED, 0);
		return XDP_DROP;
	}
	settings = config_lookup();
	if (unlikely(settings && settings->flags & GALE_CONFIG_XDP_BYPASSED) && !is_explaining())
		return XDP_PASS;
	return options.tc_behind && frame_is_local((void *)(long)ctx->data, (void *)(long)ctx->data_end) ? XDP_PASS : PUBLIC_CONTINUE;
}

#endif

#endif
