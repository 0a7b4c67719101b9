/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The first look at a SYN with L4: its node, and whether it has a flow, needs a cookie or is dropped. */
#ifndef GALELB_SYN_OUTLOOK_H
#define GALELB_SYN_OUTLOOK_H

#include "flows/flood.h"
#include "flows/source.h"
#include "services/choice.h"
#include "services/limit.h"
#include "services/service.h"

/* Whether flow_apply_policy has a part in the new flows of a service. */
static __always_inline bool has_policy(const struct gale_service *service)
{
	return (service->flags & (GALE_SERVICE_LEAST | GALE_SERVICE_CLIENT_LIMITS)) | (service->extras & EXTRAS_CHOOSING);
}

enum syn_outlook {
	SYN_HAS_NO_FLOW = 0,
	SYN_MAY_HAVE_FLOW = 1,
	SYN_IS_CROWDED_OUT = 2, /* it has no flow, and flow_open would drop it as syn_meets_crowd does */
	SYN_GETS_COOKIE = 3,	/* it has no flow, and its service is flooded */
};

/*
 * Whether a first SYN has just found no port at the node in opening, and no policy or limit decides about this one. Other reasons to
 * refuse it, such as a lease that has ended within CROWDED_MS, apply to its repetition.
 */
static __always_inline bool node_is_crowded(const struct flow_opening *opening, const struct gale_config *settings, __be16 port)
{
	struct gale_node_ports *ports = node_ports_lookup(opening->node_index);
	struct gale_node *node = node_lookup(opening->node_index);
	__u32 now_ms;

	if (has_policy(&opening->service))
		return false;
	if (!ports || !node || ports->crowded_port != service_port_at(&opening->service, node, port))
		return false;
	now_ms = clock_ms();
	if (!crowd_is_recent(ports, now_ms) || ms_since(ports->crowded_ms, now_ms) >= CROWDED_MS)
		return false;
	return !limits_are_counted(settings) || !node_is_full(opening->node_index, 0);
}

/* Fetches the cache lines, beside the tags, that a new flow will need. */
static __always_inline void prefetch_for_flow(struct gale_flow_set *set, const struct flow_position *position)
{
	struct kept_syn *kept = kept_syn_at(position->set << SLOT_BITS | position->preferred);
	struct flow_lock *lock = flow_lock(position->set);

	prefetch(set->rank);
	prefetch(slot_at(set, position->preferred));
	prefetch(slot_at(set, position->preferred ^ 1));
	if (lock)
		prefetch(lock->zero);
	if (kept)
		prefetch(kept);
}

/*
 * Chooses the node for a SYN, and returns its enum syn_outlook. It fetches what the SYN will need if it fares like the last one, so that
 * the processor waits for all of that and for the ring at the same time. traits are those of the packet.
 * Reads args->key, crowd.is_crowded and crowd.was_crowded_out, and opening->service. Writes opening->node_index and
 * args->crowd.was_crowded_out.
 */
__attribute__((noinline)) int syn_prepare(__u32 traits)
{
	struct cpu_memory *memory = cpu_memory();
	struct gale_config *settings = config_lookup();
	struct flow_position position;
	struct flow_opening *opening;
	struct gale_flow_set *set;
	struct flow_args *args;
	__u16 *dropped = NULL, mark = 0;
	__u32 hash;

	if (!memory || !settings)
		return SYN_MAY_HAVE_FLOW;
	args = &memory->args[FLOW_ARGS_PACKET];
	opening = &memory->opening;
	flow_position(settings, &args->key, &position);
	set = bpf_map_lookup_elem(&flow_table, &position.set);
	if (!set)
		return SYN_MAY_HAVE_FLOW;
	/* A client that uses the ports of a flow again must reach its node, or it would never learn that the flow is stale. */
	if (flood_needs_cookies(opening) && !(traits & PACKET_COOKIE) && !tags_equal(set, position.pattern))
		return SYN_GETS_COOKIE;
	hash = hash_flow(&args->key, opening->service.hash, settings->hash_seed);
	barrier_var(hash); /* Computed here, so that the load from the ring closely follows the others. */
	if (args->crowd.is_crowded)
		dropped = dropped_syn_place(settings, &args->key, &mark);
	prefetch(set->tag);
	if (dropped)
		prefetch(dropped);
	if (!args->crowd.was_crowded_out)
		prefetch_for_flow(set, &position);
	opening->node_index = ring_choose_inline(opening->service.ring, hash, traits & PACKET_IPV6);
	args->crowd.was_crowded_out = dropped && node_is_crowded(opening, settings, args->key.destination_port);
	if (tags_equal(set, position.pattern))
		return SYN_MAY_HAVE_FLOW;
	if (!dropped || !args->crowd.was_crowded_out || *dropped == mark)
		return SYN_HAS_NO_FLOW;
	*dropped = mark;
	return SYN_IS_CROWDED_OUT;
}

static __always_inline int syn_outlook(struct flow_args *args, const struct packet *packet, const struct gale_service *service)
{
	struct flow_opening *opening = opening_beside(args);

	if (opening)
		opening->service = *service;
	return syn_prepare(packet->traits);
}

#endif
