/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Flows that GaleLB ends. Such a flow is closed and has GALE_GENERATION_ENDED, which no node has. So the packets of both sides are refused
 * without a further check, also if the node returns. User space finds the flows to end, and makes their ends send a packet.
 */
#ifndef GALELB_FLOW_END_H
#define GALELB_FLOW_END_H

#include "flows/flow_change.h"
#include "services/service.h"

/*
 * Marks the flow that was found last as ended, and adds enum gale_end_mark to its sides. 0, or -ENOENT.
 * Reads args->slot and version.
 */
__attribute__((noinline)) int flow_mark_ended(__u32 args_index, __u32 client_marks, __u32 node_marks)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_flow_slot *slot;
	struct gale_flow_set *set;
	struct flow_lock *lock;
	__u32 number, now_ms;
	int error = -ENOENT;

	if (!args || is_explaining())
		return 0;
	number = args->slot >> SLOT_BITS;
	lock = flow_lock(number);
	set = bpf_map_lookup_elem(&flow_table, &number);
	if (!lock || !set)
		return -ENOENT;
	now_ms = clock_ms();
	slot = slot_at(set, args->slot);
	bpf_spin_lock(&lock->lock);
	if (slot->version == args->version) {
		/* An idle flow would expire before its ends are told. */
		if (slot->node_generation != GALE_GENERATION_ENDED)
			slot->last_seen_ms = now_ms;
		slot->node_generation = GALE_GENERATION_ENDED;
		slot->client_end_marks |= client_marks;
		slot->node_end_marks |= node_marks;
		error = 0;
	}
	bpf_spin_unlock(&lock->lock);
	return error;
}

/* Ends the flow that was found last, unless it has ended before. The generation comes first, so that the flow's copies get it. */
static __always_inline int flow_end(__u32 args_index, __u32 generation, __u32 client_marks, __u32 node_marks)
{
	if (generation != GALE_GENERATION_ENDED && !flow_mark_ended(args_index, 0, 0))
		flow_close(args_index, CLOSE_NODE_RESET);
	return flow_mark_ended(args_index, client_marks, node_marks);
}

/* Ends the flow of a packet that is refused, whatever its state. */
static __always_inline void flow_give_up(const struct gale_flow *flow)
{
	__u32 from_node = flow->direction & GALE_FLOW_REVERSE;

	flow_end(FLOW_ARGS_PACKET, flow->node_generation, (1 - from_node) * GALE_END_HEARD, from_node * GALE_END_HEARD);
}

/*
 * Ends the UDP flow that was found last, for its node or for user space. 0, or -ENOENT. Other replicas learn of no deletion, so a confirmed
 * flow stays as an ended one. It is closed first, so that its record has its node and its last datagram.
 */
static __always_inline int flow_end_datagrams(__u32 args_index, __u8 state, __u32 generation)
{
	if (state_is_half_open(state))
		return flow_delete(args_index, GALE_CAUSE_NODE_RESET);
	flow_close(args_index, CLOSE_NODE_RESET);
	return flow_end(args_index, generation, 0, 0);
}

/* Whether the ends of the flow that was found last are told of its idle timeout. A half-closed one may have lost its port to another. */
static __always_inline bool flow_ends_when_idle(const struct gale_config *settings, const struct flow_args *args, __u8 state)
{
	if (state != GALE_FLOW_ESTABLISHED && state != GALE_FLOW_FIN)
		return false;
	return settings->on_node_failure == GALE_REFUSE_RESET && flow_has_port(args);
}

/*
 * Returns the service at the address and port of the flow in a slot, or NULL. Its timeout decides: after a range of ports was divided, the
 * flow may have the id of another service. Writes args->key.
 */
static __always_inline struct gale_service *slot_service(const struct gale_flow_slot *slot, __u32 slot_number, struct flow_args *args)
{
	struct gale_flow_addresses *addresses = flow_addresses_of(slot_number);
	struct gale_flow_key *key = &args->key;

	if (!addresses)
		return NULL;
	slot_copy_key(slot, addresses, slot_number, key);
	return service_find(&key->destination, key->destination_port, key->protocol);
}

/* Ends a connection for its idle timeout, or notes that another replica has seen a later packet. Returns enum gale_end_result. */
static __always_inline int flow_end_idle(const struct gale_end_request *request, struct flow_args *args, struct gale_flow_slot *slot)
{
	struct gale_service *service = slot_service(slot, request->slot, args);
	__u32 service_id = service ? service->service_id : slot->service_id, now_ms = clock_ms(), timeout_ms;
	__u32 *of_service_ms = bpf_map_lookup_elem(&idle_timeouts, &service_id);
	struct gale_config *settings = config_lookup();

	if (!settings || !of_service_ms || slot->version != request->version)
		return GALE_END_GONE;
	timeout_ms = (*of_service_ms ? *of_service_ms : settings->timeout_ms[GALE_FLOW_ESTABLISHED]) + LAST_SEEN_GRAIN_MS;
	if (!flow_ends_when_idle(settings, args, slot->state) || ms_since(slot->last_seen_ms, now_ms) <= timeout_ms)
		return GALE_END_KEPT;
	if (request->idle_ms <= timeout_ms) {
		slot->last_seen_ms = now_ms - request->idle_ms;
		return GALE_END_KEPT;
	}
	if (request->known_ms <= timeout_ms)
		return GALE_END_KEPT;
	return flow_end(FLOW_ARGS_END, slot->node_generation, GALE_END_ASKED, GALE_END_ASKED) ? GALE_END_GONE : GALE_END_CLOSED;
}

/* Ends or deletes a flow for user space. Returns enum gale_end_result. */
static __always_inline int flow_end_requested(const struct gale_end_request *request)
{
	struct flow_args *args = flow_args(FLOW_ARGS_END);
	__u32 number = request->slot >> SLOT_BITS;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_flow_slot *slot;

	if (!args || !set)
		return GALE_END_GONE;
	slot = slot_at(set, request->slot);
	args->slot = request->slot;
	args->version = request->version;
	args->port_index = slot->port_index;
	if (request->only_idle)
		return flow_end_idle(request, args, slot);
	if (request->deletes || state_is_half_open(slot->state))
		return flow_delete(FLOW_ARGS_END, GALE_CAUSE_NONE) ? GALE_END_GONE : GALE_END_DELETED;
	if (slot->protocol == IPPROTO_UDP)
		return flow_end_datagrams(FLOW_ARGS_END, slot->state, slot->node_generation) ? GALE_END_GONE : GALE_END_DELETED;
	return flow_end(FLOW_ARGS_END, slot->node_generation, GALE_END_ASKED, GALE_END_ASKED) ? GALE_END_GONE : GALE_END_CLOSED;
}

#endif
