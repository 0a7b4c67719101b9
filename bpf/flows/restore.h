/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Inserts flows that another table had: that of an earlier process, or that of another replica. */
#ifndef GALELB_RESTORE_H
#define GALELB_RESTORE_H

#include "flows/conntrack.h"

/*
 * order has the key of the flow, and the flow with its source address and port. 0, or -EEXIST if there is no room or the port is another
 * flow's. If that one is over, the restored flow had taken the port from it.
 */
static __always_inline int flow_restore(struct flow_order *order)
{
	__u8 state = order->flow.state;
	__u32 claim = state_gives_way(state) || state == GALE_FLOW_CLOSED ? CLAIM_TAKEN : CLAIM_OWN, *start;

	flow_turn(&order->flow, order->key.protocol, &order->other_key);
	if (flow_reserve_order(FLOW_ORDER_SWEEP))
		return -EEXIST;
	if (port_claim_order(FLOW_ORDER_SWEEP, state_is_half_open(state) ? CLAIM_FREE : claim)) {
		flow_discard(order);
		return -EEXIST;
	}
	order->flow.direction &= ~GALE_PROXY_ANSWERED; /* proxy_checks stays behind */
	flow_write(order);
	start = proxy_start(order->slot);
	if (start)
		*start = order->proxy_start;
	return 0;
}

#endif
