/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The slow path of L4: packets of clients without a flow, or with a half-open one. */
#ifndef GALELB_FLOW_OPEN_H
#define GALELB_FLOW_OPEN_H

#include "flows/client_limit.h"
#include "flows/conntrack.h"
#include "flows/flood.h"
#include "flows/flow_half_open.h"
#include "flows/least.h"
#include "flows/persistence.h"
#include "services/choice.h"
#include "services/service.h"
#include "flows/silence.h"
#include "flows/source.h"
#include "packets/stats.h"
#include "flows/sweep.h"
#include "flows/syn_outlook.h"

/*
 * Whether a datagram has a service as its source. Its response would come back here as a new request, in an endless loop. The kernel would
 * drop such packets, but it does not see these.
 */
static __always_inline bool is_from_service(const struct packet *packet)
{
	return packet->key.protocol == IPPROTO_UDP && service_find(&packet->key.source, packet->key.source_port, IPPROTO_UDP);
}

/* Creates a flow for the client's first packet in opening, at its time now_ms. 0 with flow filled in, or the reason why not. */
static __always_inline int flow_create(struct flow_opening *opening, struct packet *packet, struct gale_service *service,
				       struct gale_flow *flow)
{
	struct gale_config *settings = config_lookup();
	struct gale_node *node;
	int node_index, reason;

	if (!settings)
		return GALE_DROP_NO_NODES;
	if (dead_man_expired(settings))
		return GALE_DROP_DEAD_MAN;
	if (writer_is_unknown(service))
		return GALE_DROP_WRITER_UNKNOWN;
	if (is_from_service(packet))
		return GALE_DROP_MALFORMED;
	node_index = packet->key.protocol == IPPROTO_TCP || opening->moves ? opening->node_index : choose_node(packet, service, settings);
	if (node_index < 0)
		return GALE_DROP_NO_NODES;
	node = node_lookup(node_index);
	if (!node || (node->flags & (GALE_NODE_VALID | GALE_NODE_REFUSE)) != GALE_NODE_VALID)
		return GALE_DROP_NODE_INVALID;
	/* Services are not configured to translate between IPv4 and IPv6. */
	if (address_is_ipv4(&node->address) != !(packet->traits & PACKET_IPV6))
		return GALE_DROP_FAMILY;

	__builtin_memset(flow, 0, sizeof(*flow));
	flow->destination = node->address;
	flow->destination_port = service_port_at(service, node, packet->key.destination_port);
	flow->node_generation = node->generation;
	flow->node_index = node_index;
	flow->service_id = service->service_id;
	flow->last_seen_ms = opening->now_ms;
	flow->created_ms = flow->last_seen_ms;
	flow->state = packet->key.protocol == IPPROTO_TCP ? GALE_FLOW_SYN_SENT : GALE_FLOW_UDP_ONE_WAY;
	flow->direction = service->flags & GALE_SERVICE_PROXY ? GALE_PROXY_HEADER : 0;
	if (unlikely(limits_are_counted(settings))) {
		/* Until the flow itself is counted. Otherwise several processors could exceed the limit. */
		limit_hold(node_index, 1);
		if (node_is_full(node_index, !is_explaining())) {
			limit_hold(node_index, -1);
			return GALE_DROP_NODE_FULL;
		}
	}
	if (unlikely(opening->moves) && packet->key.protocol == IPPROTO_TCP)
		flow->syn_status = opening->moves << SYN_MOVES_SHIFT;
	reason = settings->flags & GALE_CONFIG_NO_SOURCE_NAT ? source_keep() : source_choose();
	if (unlikely(limits_are_counted(settings)))
		limit_hold(node_index, -1);
	return reason;
}

/* Counts the flow that a packet has opened. */
static __always_inline void flow_note_created(const struct packet *packet, const struct gale_flow *flow)
{
	count_connection(flow->service_id, flow->node_index);
	if (packet->key.protocol == IPPROTO_TCP) {
		count_syn(flow->service_id, flow->node_index);
		silence_note_syn(packet, flow->node_index, flow->created_ms);
	} else {
		count_handshake(flow->service_id, flow->node_index, STEP_BEGUN);
	}
}

/*
 * Applies the policy of its service to the packet in opening, which is to open a flow. 0, or the reason to refuse it.
 * Reads opening->packet, service and moves, and args->key. Writes opening->is_kept and, unless the hash decides, node_index and moves.
 */
__attribute__((noinline)) int flow_apply_policy(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_service *service;
	int reason, chosen;

	if (!opening || !settings)
		return 0;
	service = &opening->service;
	reason = client_refusal(service);
	if (reason) {
		count_refused(service->service_id);
		return reason;
	}
	opening->is_kept = 0;
	if (opening->moves || (service->ring == GALE_RING_NONE && !(service->extras & GALE_EXTRA_PERSISTENCE)))
		return 0;
	chosen = service->extras & GALE_EXTRA_PER_DATAGRAM ? key_node(&opening->packet.key) : client_recall(opening);
	if (chosen < 0) {
		if (service->flags & GALE_SERVICE_LEAST)
			chosen = least_choose(service->service_id, hash_choice(&opening->packet.key, service, settings->hash_seed));
		else if (service->extras & GALE_EXTRA_TURNS)
			chosen = turn_choose(0);
		else if (service->extras & GALE_EXTRA_PERSISTENCE)
			chosen = ring_choose(service->ring, hash_network(&opening->packet.key, service, settings->hash_seed),
					     opening->packet.traits & PACKET_IPV6);
		chosen = client_claim(opening, chosen);
	}
	if (chosen >= 0)
		open_at(opening, chosen, opening->packet.key.protocol == IPPROTO_UDP);
	return 0;
}

/*
 * Returns another node for the flow in opening, whose own is full, has no free port or does not answer ARP, or -1.
 * Reads opening->packet, service, flow and is_kept.
 */
__attribute__((noinline)) int flow_choose_again(__u32 reason)
{
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();

	if (!opening || !settings)
		return -1;
	/* Such a client waits for room at its node. */
	if (opening->service.extras & GALE_EXTRA_PERSISTENCE && opening->is_kept && reason != GALE_DROP_UNRESOLVED)
		return -1;
	if (reason == GALE_DROP_NODE_FULL)
		return ring_choose_free(opening->service.ring, hash_choice(&opening->packet.key, &opening->service, settings->hash_seed),
					opening->packet.traits & PACKET_IPV6);
	if (reason == GALE_DROP_PORTS)
		silence_note_exhausted(opening->flow.node_index);
	return choose_other(&opening->packet.key, &opening->service, settings, opening->flow.node_index);
}

/*
 * Gives the SYN in opening to another node, if its own is avoided and nothing speaks against the other one. In a range, a refusal says
 * nothing about the other ports.
 * Reads opening->packet, service, node_index and now_ms. Writes opening->node_index and moves, unless the SYN stays.
 */
__attribute__((noinline)) int syn_avoid_node(void)
{
	struct cpu_memory *memory = cpu_memory();
	struct gale_config *settings = config_lookup();
	struct flow_opening *opening;
	struct gale_silence *silence;
	struct gale_service *service;
	__u64 search;
	int other;

	if (!memory || !settings)
		return 0;
	opening = &memory->opening;
	service = &opening->service;
	silence = silence_lookup(opening->node_index);
	if (!silence || !service_avoids(service))
		return 0;
	search = (__u64)opening->now_ms << 32 | service->service_id;
	/* In a flood that no node answers, one search in a tick of the clock is enough. */
	if (search == memory->futile_search)
		return 0;
	if (!is_avoided(silence, search >> 32, service->flags & GALE_SERVICE_RANGE ? GALE_SERVICES_MAX : service->service_id))
		return 0;
	other = choose_other(&opening->packet.key, service, settings, opening->node_index);
	if (other >= 0 && other_doubt(other) == DOUBT_NONE)
		open_at(opening, other, 1);
	else
		memory->futile_search = search;
	return 0;
}

/* Whether the packet in opening is a SYN for its first node, and that node has refused a SYN or is late with one. */
static __always_inline bool syn_may_avoid_node(const struct flow_opening *opening)
{
	struct gale_silence *silence;

	if (opening->packet.key.protocol != IPPROTO_TCP || opening->moves)
		return false;
	silence = silence_lookup(opening->node_index);
	if (!silence || !silence->clients)
		return false;
	return silence->refused_service || opening->now_ms - silence->since_ms >= AVOID_AFTER_MS;
}

/*
 * The body of flow_open.
 * Reads opening->packet, service, half_open, flow, node_index and moves, and args->key, slot, version, port_index and has_cookie as
 * flow_find has left them. Writes the result to opening->flow, and its position to args->slot, version and port_index. Overwrites
 * opening->node_index, moves, half_open, is_kept and now_ms, args->search, and what source_choose writes.
 */
__attribute__((noinline)) int flow_open_global(void)
{
	struct flow_opening *opening = flow_opening();
	int result, other;

	if (!opening)
		return GALE_DROP_NO_FLOW;
	if (opening->half_open) {
		result = flow_continue(&opening->packet, &opening->service, &opening->flow);
		if (!result && !(opening->packet.tcp_flags & (TCP_SYN | TCP_RST)))
			client_confirm(&opening->packet.key, &opening->service, opening->flow.node_index);
		if (result >= 0)
			return result;
	}
	if (!is_opening(&opening->packet))
		return GALE_DROP_NO_FLOW;
	if (unlikely(has_policy(&opening->service))) {
		result = flow_apply_policy();
		if (result)
			return result;
	}
	opening->now_ms = clock_ms();
	if (unlikely(syn_may_avoid_node(opening)))
		syn_avoid_node();
#pragma clang loop unroll(disable)
	for (int attempt = 0; attempt < 3; attempt++) {
		result = flow_create(opening, &opening->packet, &opening->service, &opening->flow);
		if (likely(result != GALE_DROP_UNRESOLVED && result != GALE_DROP_NODE_FULL && result != GALE_DROP_PORTS))
			break;
		other = flow_choose_again(result);
		if (other < 0)
			break;
		open_at(opening, other_node(other), 1);
	}
	opening->half_open = 0; /* the flow is a new one, also if it replaces another */
	/* A dead machine does not answer ARP either. Without this, only the checks would remove it. */
	if (unlikely(result == GALE_DROP_UNRESOLVED) && opening->packet.key.protocol == IPPROTO_TCP)
		silence_note_syn_global(opening->flow.node_index);
	if (result)
		count_refused(opening->service.service_id);
	else
		flow_note_created(&opening->packet, &opening->flow);
	if (unlikely(opening->service.extras & GALE_EXTRA_PERSISTENCE) && !result)
		client_follow(opening, opening->flow.node_index);
	return result;
}

/*
 * Chooses the node of the datagram in opening, for per_datagram. Without source NAT, a flow that was copied or opened without that key
 * would keep the sender's port from the new one.
 * Reads opening->packet and service. Overwrites args->key, found, slot, version and port_index.
 */
__attribute__((noinline)) int datagram_choose(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	int node_index;

	if (!args || !opening || !settings)
		return -1;
	node_index = turn_choose(datagram_hash(&opening->packet));
	if (node_index >= 0 && settings->flags & GALE_CONFIG_NO_SOURCE_NAT && flow_find(args, &opening->packet.key) >= 0)
		flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_MOVED);
	return node_index;
}

static __always_inline void datagram_spread(struct packet *packet, const struct gale_service *service)
{
	struct flow_opening *opening = flow_opening();

	if (!opening)
		return;
	opening->packet = *packet;
	opening->service = *service;
	key_set_node(&packet->key, datagram_choose());
}

/*
 * Handles a client's packet without an established flow. If half_open is set, args->found is its half-open one. 0 with that filled in, or
 * the reason why not.
 */
static __always_inline int flow_open(struct flow_args *args, const struct packet *packet, const struct gale_service *service, int half_open)
{
	struct flow_opening *opening = opening_beside(args);
	int reason;

	if (!opening)
		return GALE_DROP_NO_FLOW;
	opening->packet = *packet;
	opening->service = *service;
	opening->half_open = half_open;
	opening->moves = 0;
	if (half_open)
		opening->flow = args->found;
	reason = flow_open_global();
	if (unlikely(is_unattended(opening->flow.created_ms)))
		sweep_unattended(); /* not from there: there is too little stack left */
	args->found = opening->flow;
	return reason;
}

#endif
