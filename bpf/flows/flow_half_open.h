/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Packets of clients whose flow is half-open: they confirm it, repeat its first packet, or move it to another node. */
#ifndef GALELB_FLOW_HALF_OPEN_H
#define GALELB_FLOW_HALF_OPEN_H

#include "flows/client_limit.h"
#include "flows/conntrack.h"
#include "flows/inherited_port.h"
#include "flows/silence.h"
#include "packets/stats.h"
#include "services/choice.h"
#include "services/limit.h"
#include "services/service.h"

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
	if (port_has_changed(&opening->packet, &opening->service, flow))
		return true;
	if (moves ? service_lacks(opening->service.ring, opening->service.service_id, flow->node_index)
		  : ring_has_moved(&opening->packet, &opening->service, settings, flow->node_index))
		return true;
	successor = syn_successor(&opening->packet, &opening->service, settings, flow, clock_ms());
	if (successor < 0)
		return false;
	open_at(opening, successor, moves + 1);
	return true;
}

/*
 * Prepares a new flow for the SYN in opening, which leaves its inherited port, and perhaps its node too. Returns -1, or 0 if the node has
 * accepted the SYN at this moment.
 */
static __always_inline int syn_leave_port(void)
{
	struct flow_opening *opening = flow_opening();

	if (!opening)
		return 0;
	if (!syn_has_successor())
		open_at(opening, opening->flow.node_index, opening->flow.syn_status >> SYN_MOVES_SHIFT);
	if (flow_abandon(FLOW_ARGS_PACKET) == -EEXIST)
		return 0;
	inherited_port_seek();
	return -1;
}

/*
 * Whether a half-open flow moves to another node. A UDP flow that stays with its node counts as open (GaleFlow.StaysWithNode): it has an
 * answer, and is no look-up in DNS. Senders such as syslog or StatsD may never get one, and their node may keep related data. So the others
 * move only when the node has left the ring, or the service has another port there.
 */
static __always_inline int_bool has_successor(const struct packet *packet, const struct gale_service *service,
					      const struct gale_config *settings, const struct gale_flow *flow)
{
	if (packet->key.protocol == IPPROTO_TCP)
		return packet->tcp_flags & TCP_SYN && flow->state == GALE_FLOW_SYN_SENT && syn_has_successor();
	if ((flow->node_datagrams && !flow_is_dns(packet, flow)) || !is_opening(packet))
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
	if (packet->tcp_flags & TCP_RST) {
		/*
		 * Before any SYN/ACK, this reset answers a node that still has the port in TIME_WAIT from a flow that this replica has
		 * forgotten. The node then frees the port, and the client's next SYN uses it again. A client with a cookie
		 * ends its own connection.
		 */
		if (flow->state != GALE_FLOW_SYN_SENT || args->has_cookie)
			flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_CLIENT_RESET);
		else
			inherited_port_note_reset(flow, now_ms);
		return 0;
	}
	if (is_syn(packet)) {
		int leaves = flow_has_inherited_port(flow) && !(settings->flags & GALE_CONFIG_NO_SOURCE_NAT) && inherited_port_is_left();

		/* An answer of the node shows that the path works. */
		if (!leaves || !(flow->syn_status & SYN_OTHER_REPLY))
			count_handshake(flow->service_id, flow->node_index, STEP_REPEATED);
		if (leaves)
			return syn_leave_port();
	}
	if (has_successor(packet, service, settings, flow)) {
		/* The former flow stays for the answers that are outstanding. */
		if (packet->key.protocol == IPPROTO_UDP && flow_is_dns(packet, flow)) {
			flow_replace(FLOW_ARGS_PACKET, false, GALE_CAUSE_MOVED);
			return -1;
		}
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
		if (flow_is_stale(flow, now_ms))
			flow_advance(FLOW_ARGS_PACKET, flow->state, flow->node_progress, now_ms);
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
		count_handshake(flow->service_id, flow->node_index, STEP_SETTLED);
	if (packet->tcp_flags & TCP_FIN)
		flow_close(FLOW_ARGS_PACKET, CLOSE_CLIENT_FIN);
	return 0;
}

#endif
