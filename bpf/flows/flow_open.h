/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The slow path of L4: packets of clients without a flow, or with a half-open one. */
#ifndef GALELB_FLOW_OPEN_H
#define GALELB_FLOW_OPEN_H

#include "flows/client_limit.h"
#include "flows/conntrack.h"
#include "flows/flood.h"
#include "flows/inherited_port.h"
#include "flows/least.h"
#include "flows/persistence.h"
#include "services/choice.h"
#include "services/service.h"
#include "flows/silence.h"
#include "flows/source.h"
#include "packets/stats.h"
#include "flows/sweep.h"

/*
 * Whether a datagram has a service as its source. Its response would come back here as a new request, in an endless loop. The kernel would
 * drop such packets, but it does not see these.
 */
static __always_inline bool is_from_service(const struct packet *packet)
{
	return packet->key.protocol == IPPROTO_UDP && service_find(&packet->key.source, packet->key.source_port, IPPROTO_UDP);
}

/* Creates a flow for the client's first packet in opening. 0 with flow filled in, or the reason why not. */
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
	flow->last_seen_ms = clock_ms();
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
	struct flow_lock *lock = flow_lock(position->set);

	prefetch(set->rank);
	prefetch(slot_at(set, position->preferred));
	prefetch(slot_at(set, position->preferred ^ 1));
	if (lock)
		prefetch(lock->zero);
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

static __always_inline int syn_outlook(const struct packet *packet, const struct gale_service *service)
{
	struct flow_opening *opening = flow_opening();

	if (opening)
		opening->service = *service;
	return syn_prepare(packet->traits);
}

/* Makes flow_create take this node, instead of the one in the ring. moves: how many nodes the flow has left or avoided. */
static __always_inline void open_at(struct flow_opening *opening, int node_index, __u32 moves)
{
	opening->node_index = node_index;
	opening->moves = moves < SYN_MOVES_MAX ? moves : SYN_MOVES_MAX;
}

/* Whether the service has another port on the flow's node by now. */
static __always_inline bool port_has_changed(const struct packet *packet, const struct gale_service *service, const struct gale_flow *flow)
{
	struct gale_node *node = node_lookup(flow->node_index);

	return node && flow->destination_port != service_port_at(service, node, packet->key.destination_port);
}

/*
 * Whether the repeated SYN in opening, which no node has answered, leaves its node: it follows the current ring, or goes to a node
 * that answers.
 * Reads opening->packet, service and flow. Writes opening->node_index and moves, unless the SYN stays or follows the ring.
 */
__attribute__((noinline)) int_bool syn_has_successor(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_flow *flow;
	int successor;
	__u32 moves;

	if (!opening || !settings)
		return false;
	flow = &opening->flow;
	moves = flow->syn_status >> SYN_MOVES_SHIFT;
	if (port_has_changed(&opening->packet, &opening->service, flow) ||
	    (!moves && ring_has_moved(&opening->packet, &opening->service, settings, flow->node_index)))
		return true;
	successor = syn_successor(&opening->packet, &opening->service, settings, flow, clock_ms());
	if (successor < 0)
		return false;
	open_at(opening, successor, moves + 1);
	return true;
}

/*
 * Whether a flow without any response moves to another node. UDP senders such as syslog or StatsD may never get a response, and their node
 * may keep related data. So they stay until the node has left the ring, or the service has another port there.
 */
static __always_inline int_bool has_successor(const struct packet *packet, const struct gale_service *service,
					      const struct gale_config *settings, const struct gale_flow *flow)
{
	if (packet->key.protocol == IPPROTO_TCP)
		return packet->tcp_flags & TCP_SYN && flow->state == GALE_FLOW_SYN_SENT && syn_has_successor();
	if (flow->node_datagrams || !is_opening(packet))
		return false;
	return (service_lacks(service->ring, service->service_id, flow->node_index) || port_has_changed(packet, service, flow)) &&
	       choose_node(packet, service, settings) >= 0;
}

/*
 * Handles a client's packet for a half-open flow. 0 with flow updated, a reason to refuse, or -1 if its port is another's or a new flow
 * must replace it.
 */
static __noinline int flow_continue(struct packet *packet, struct gale_service *service, struct gale_flow *flow)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	struct gale_node *node;
	__u32 now_ms;
	int reason;

	if (!settings || !args)
		return GALE_DROP_NO_NODES;
	args->search.was_closed = 0; /* an earlier packet has taken this flow's port */
	now_ms = clock_ms();
	if (!flow_has_port(args) || ms_since(flow->last_seen_ms, now_ms) >= flow_timeout_ms(settings, flow))
		return -1;
	node = node_lookup(flow->node_index);
	if (!node || !node_takes(node, flow->node_generation, service->service_id, packet)) {
		flow_delete(FLOW_ARGS_PACKET, is_syn(packet) ? GALE_CAUSE_NONE : GALE_CAUSE_ENDED);
		return is_opening(packet) ? -1 : GALE_DROP_NODE_REFUSED;
	}
	if (flow_leaves_port(flow))
		return -1;
	if (packet->tcp_flags & TCP_RST) {
		/*
		 * Before any SYN/ACK, this reset answers a node that still has the port in TIME_WAIT from a flow that this replica has
		 * forgotten. The node then frees the port, and the client's next SYN uses it again. A client with a cookie
		 * ends its own connection.
		 */
		if (flow->state != GALE_FLOW_SYN_SENT || args->has_cookie)
			flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_CLIENT_RESET);
		return 0;
	}
	if (is_syn(packet))
		count_handshake(flow->service_id, flow->node_index, STEP_REPEATED);
	if (has_successor(packet, service, settings, flow)) {
		/* If the node answers a SYN at this moment, the one that changes the flow first decides. */
		if (flow_withdraw(FLOW_ARGS_PACKET, packet->key.protocol, GALE_CAUSE_MOVED) == -EEXIST)
			return 0;
		return -1;
	}
	if (packet->key.protocol == IPPROTO_UDP) {
		flow_note_datagram(packet, flow, now_ms);
		return 0;
	}
	if (packet->tcp_flags & TCP_SYN) {
		__u32 progress = flow->state == GALE_FLOW_SYN_RECEIVED ? SYN_AGAIN : flow->node_progress;

		if (progress != flow->node_progress || flow_is_stale(flow, now_ms))
			flow_advance(FLOW_ARGS_PACKET, flow->state, progress, now_ms);
		return 0;
	}
	/* A node ignores a reset without an acknowledgement. A forged packet could block a port for hours. */
	if (flow->state != GALE_FLOW_SYN_RECEIVED || !(packet->tcp_flags & TCP_ACK))
		return GALE_DROP_NO_FLOW;
	/* Parallel handshakes have all passed the check of their SYN. */
	reason = client_refusal(service);
	if (reason == GALE_DROP_CLIENT_CONNECTIONS) {
		flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_NONE);
		count_refused(service->service_id);
	}
	if (reason)
		return reason;
	if (unlikely(settings->flags & GALE_CONFIG_LIMITS) && node_lets_wait(flow->node_index))
		return GALE_DROP_NODE_FULL;
	if (flow_confirm(GALE_FLOW_ESTABLISHED, now_ms))
		return GALE_DROP_TABLE_FULL;
	if (!args->has_cookie) /* see cookie_follow_client */
		count_handshake(flow->service_id, flow->node_index, STEP_COMPLETED);
	if (packet->tcp_flags & TCP_FIN)
		flow_close(FLOW_ARGS_PACKET, CLOSE_CLIENT_FIN);
	return 0;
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
 * Reads opening->packet, service and node_index. Writes opening->node_index and moves, unless the SYN stays.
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
	search = (__u64)clock_ms() << 32 | service->service_id;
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

/* Whether the packet in opening is a SYN for its first node, and that node has a SYN to answer. */
static __always_inline bool syn_may_avoid_node(const struct flow_opening *opening)
{
	struct gale_silence *silence;

	if (opening->packet.key.protocol != IPPROTO_TCP || opening->moves)
		return false;
	silence = silence_lookup(opening->node_index);
	return silence && silence->clients;
}

/*
 * The body of flow_open.
 * Reads opening->packet, service, half_open, flow, node_index and moves, and args->key, slot, version, port_index and has_cookie as
 * flow_find has left them. Writes the result to opening->flow, and its position to args->slot, version and port_index. Overwrites
 * opening->node_index, moves, half_open and is_kept, args->search, and what source_choose writes.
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
 * Handles a client's packet without an established flow. If half_open is set, flow is its half-open one. 0 with flow filled in, or the
 * reason why not.
 */
static __always_inline int flow_open(const struct packet *packet, const struct gale_service *service, struct gale_flow *flow, int half_open)
{
	struct flow_opening *opening = flow_opening();
	int reason;

	if (!opening)
		return GALE_DROP_NO_FLOW;
	opening->packet = *packet;
	opening->service = *service;
	opening->half_open = half_open;
	opening->moves = 0;
	if (half_open)
		opening->flow = *flow;
	reason = flow_open_global();
	if (unlikely(is_unattended(opening->flow.created_ms)))
		sweep_unattended(); /* not from there: there is too little stack left */
	*flow = opening->flow;
	return reason;
}

#endif
