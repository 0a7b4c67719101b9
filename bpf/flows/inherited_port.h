/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * A source port that was taken from another flow, which the node may still know. It then answers about every other SYN with an ACK. That
 * goes to the client, whose reset makes the node forget. Linux clients then repeat their SYN at once. Some nodes ignore such resets
 * (tcp_rfc1337 = 1), so that only another port helps.
 */
#ifndef GALELB_INHERITED_PORT_H
#define GALELB_INHERITED_PORT_H

#include "flows/handshakes.h"
#include "flows/silence.h"

enum { IGNORES_RESETS_MS = 600000 }; /* then the node gets another chance */

/* Handles the node's answer without data to the SYN of the flow that was found last. */
static __always_inline void inherited_port_is_known(const struct packet *packet, const struct gale_flow *flow, __u32 now_ms)
{
	struct gale_node_ports *ports;

	if (!(flow->syn_status & SYN_OTHER_REPLY) || ms_since(flow->created_ms, now_ms) < SYN_REPEAT_MS) {
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, flow->syn_status | SYN_OTHER_REPLY, now_ms);
		return;
	}
	ports = node_ports_lookup(flow->node_index);
	if (ports && (flow->port_status & PORT_MASK) == PORT_RESET && packet->tcp_flags == TCP_ACK)
		ports->ignored_reset_ms = now_ms | 1;
	flow_abandon(FLOW_ARGS_PACKET);
}

/*
 * Handles the client's packet in opening, after such an answer. Returns whether it needs a new flow with another port.
 * Reads opening->packet and flow. May change or delete the flow at args->slot.
 */
__attribute__((noinline)) int_bool inherited_port_is_left(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_node_ports *ports;
	__u32 now_ms = clock_ms();

	if (!opening)
		return false;
	if (opening->packet.tcp_flags & TCP_RST) {
		flow_advance(FLOW_ARGS_PACKET, GALE_FLOW_SYN_SENT, opening->flow.port_status | PORT_RESET, now_ms);
		return false;
	}
	ports = node_ports_lookup(opening->flow.node_index);
	if (!(opening->packet.tcp_flags & TCP_SYN) || !ports)
		return false;
	return ports->ignored_reset_ms && ms_since(ports->ignored_reset_ms, now_ms) < IGNORES_RESETS_MS && !flow_abandon(FLOW_ARGS_PACKET);
}

static __always_inline bool flow_leaves_port(const struct gale_flow *flow)
{
	if (unlikely(flow->state == GALE_FLOW_SYN_SENT && flow->port_status & PORT_INHERITED && flow->syn_status & SYN_OTHER_REPLY))
		return inherited_port_is_left();
	return false;
}

#endif
