/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* What each change does to the slot of a flow under its lock, and to its record. Use the functions of flow_change.h. */
#ifndef GALELB_SLOT_CHANGE_H
#define GALELB_SLOT_CHANGE_H

#include "flows/flow_ports.h"

/* The functions of flow_change.h describe these changes. The comments here say what their value is. */
enum flow_change {
	FLOW_ADVANCE = 0,  /* enum gale_flow_state, and node_progress shifted by 8 */
	FLOW_CLOSE = 1,	   /* bits of enum flow_close */
	FLOW_DELETE = 2,   /* enum gale_log_cause */
	FLOW_EXPIRE = 3,   /* the timeout in ms */
	FLOW_REOPEN = 4,   /* none */
	FLOW_WITHDRAW = 5, /* enum gale_log_cause, but this change writes no record */
	FLOW_REPLACE = 6,  /* enum gale_log_cause */
	FLOW_PROXY = 7,	   /* bits of enum gale_flow_proxy to set, and shifted by 8 those to clear */
	FLOW_DATAGRAM = 8, /* enum gale_flow_direction */
	FLOW_ABANDON = 9,  /* none */
	FLOW_RESUME = 10,  /* bits of enum flow_close */
};

enum flow_close {
	CLOSE_CLIENT_FIN = 1,
	CLOSE_NODE_FIN = 2,
	CLOSE_RESET = 4,
	CLOSE_NODE_RESET = CLOSE_RESET | CLOSE_CLIENT_FIN | CLOSE_NODE_FIN, /* or ended by GaleLB: a SYN may open another flow */
};

/* fin_client and fin_node of a confirmed flow, beside enum gale_end_mark. */
enum flow_fin {
	FIN_SEEN = 1,
	FIN_IMPLIED = 8, /* by CLOSE_NODE_RESET */
};

/* Replicas take a flow that has begun later by REOPENED_MS for another connection. That is much more than the error of created_ms. */
enum { REOPENED_MS = 1000 };

static __always_inline void slot_close(struct gale_flow_slot *slot, __u32 how)
{
	if (how == CLOSE_NODE_RESET) {
		if (!slot->fin_client)
			slot->fin_client = FIN_IMPLIED;
		if (!slot->fin_node)
			slot->fin_node = FIN_IMPLIED;
	} else {
		if (how & CLOSE_CLIENT_FIN)
			slot->fin_client = FIN_SEEN;
		if (how & CLOSE_NODE_FIN)
			slot->fin_node = FIN_SEEN;
	}
	if (slot->state == GALE_FLOW_TIME_WAIT)
		return;
	if (how & CLOSE_RESET)
		slot->state = GALE_FLOW_CLOSED;
	else if (slot->state != GALE_FLOW_CLOSED)
		slot->state = slot->fin_client && slot->fin_node ? GALE_FLOW_TIME_WAIT : GALE_FLOW_FIN;
}

/* Takes back what slot_close has recorded, unless the flow has ended in another way meanwhile. */
static __always_inline void slot_resume(struct gale_flow_slot *slot, __u32 how)
{
	if (slot->node_generation == GALE_GENERATION_ENDED || slot->traits & GALE_FLOW_REPLACED)
		return;
	if (slot->state == GALE_FLOW_ESTABLISHED || (slot->state == GALE_FLOW_CLOSED && !(how & CLOSE_RESET)))
		return;
	slot->fin_client &= how & CLOSE_CLIENT_FIN ? 0 : FIN_SEEN;
	slot->fin_node &= how & CLOSE_NODE_FIN ? 0 : FIN_SEEN;
	slot->state = GALE_FLOW_ESTABLISHED + slot->fin_client + slot->fin_node; /* or FIN, or TIME_WAIT */
	/* Other replicas cannot tell this from a late report, except after a reset alone. They do accept a later connection. */
	if (how != CLOSE_RESET || slot->state != GALE_FLOW_ESTABLISHED)
		slot->created_ms += 2 * REOPENED_MS;
}

static __always_inline bool change_deletes(__u32 change)
{
	return change == FLOW_DELETE || change == FLOW_WITHDRAW || change == FLOW_ABANDON;
}

static __always_inline bool change_may_end(__u32 change)
{
	return (1 << FLOW_CLOSE | 1 << FLOW_DELETE | 1 << FLOW_EXPIRE | 1 << FLOW_REPLACE) >> (change & 31) & 1;
}

/*
 * Prepares the record for a change that may end the flow at args->slot.
 * Reads args->slot, port_index and change.ends_idle. Writes args->record, change.log_origin and change.log_pending.
 */
__attribute__((noinline)) int log_prepare(__u32 args_index, __u32 change, __u32 value)
{
	struct flow_args *args = flow_args(args_index);
	__u32 cause, origin = ORIGIN_HERE;

	if (!args || !log_read_slot(args_index, 0))
		return 0;
	if (args_index == FLOW_ARGS_END) {
		cause = args->change.ends_idle ? GALE_CAUSE_EXPIRED : GALE_CAUSE_ENDED;
	} else if (change == FLOW_EXPIRE) {
		cause = flow_has_port(args) ? GALE_CAUSE_EXPIRED : GALE_CAUSE_EVICTED;
	} else if (change != FLOW_CLOSE) {
		cause = value;
	} else if (args_index != FLOW_ARGS_PACKET) {
		cause = GALE_CAUSE_NONE; /* gale_move repeats what has happened in the former table */
	} else if (args->record.flow.node_generation == GALE_GENERATION_ENDED) {
		cause = GALE_CAUSE_ENDED;
	} else if (value & CLOSE_NODE_FIN) {
		cause = value & CLOSE_RESET ? GALE_CAUSE_NODE_RESET : GALE_CAUSE_CLIENT_CLOSED;
		origin = ORIGIN_NODE;
	} else {
		cause = value & CLOSE_RESET ? GALE_CAUSE_CLIENT_RESET : GALE_CAUSE_NODE_CLOSED;
	}
	args->record.cause = cause;
	args->change.log_origin = origin;
	args->change.log_pending = 1;
	return 0;
}

/*
 * The part of flow_change that takes the lock.
 * Reads args->slot, version and port_index. Changes the table, but not the copy in args->found. Leaves the counts in args->change for
 * flow_account, and clears args->change.log_pending if the flow has not ended.
 */
__attribute__((noinline)) int flow_change_slot(__u32 args_index, __u32 change, __u32 value, __u32 now_ms)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_config *settings;
	enum gale_port_mark mark = GALE_PORT_FREE;
	__u32 number, slot_number, *changes, before, after, node_index;
	struct gale_flow_slot *slot;
	struct gale_flow_set *set;
	struct flow_lock *lock;
	int error = 0, marks = 0, may_report, has_changed;

	if (!args)
		return -EINVAL;
	slot_number = args->slot;
	number = slot_number >> SLOT_BITS;
	lock = flow_lock(number);
	set = bpf_map_lookup_elem(&flow_table, &number);
	if (!lock || !set)
		return -EINVAL;
	changes = options.copy_flows ? bpf_map_lookup_elem(&flow_changes, &number) : NULL;

	slot = slot_at(set, slot_number);
	bpf_spin_lock(&lock->lock);
	if (unlikely(args->change.log_pending) && !slot_is_open(slot))
		args->change.log_pending = 0;
	before = slot->state;
	node_index = slot->node_index;
	if (slot->version != args->version) {
		error = -ENOENT;
	} else if ((change == FLOW_WITHDRAW || change == FLOW_ABANDON) && slot->state != GALE_FLOW_SYN_SENT) {
		error = -EEXIST;
	} else if (change == FLOW_ADVANCE) {
		if (state_is_half_open(slot->state)) {
			slot->state = value;
			slot->client_progress = 0;
			slot->node_progress = value >> 8;
			slot->last_seen_ms = now_ms;
			*mark_at(set->rank, slot_number) = flow_rank(slot->state, now_ms);
		}
	} else if (change == FLOW_DATAGRAM) {
		if (slot->state == GALE_FLOW_UDP_ONE_WAY) {
			/* At their limits, the counts keep their difference, which tells whether an answer is outstanding. */
			if (value == GALE_FLOW_REVERSE)
				slot->node_datagrams += slot->node_datagrams <= BRIEF_DATAGRAMS;
			else if (slot->client_datagrams < BRIEF_DATAGRAMS)
				slot->client_datagrams++;
			else if (slot->node_datagrams > 1)
				slot->node_datagrams--;
			slot->last_seen_ms = now_ms;
			*mark_at(set->rank, slot_number) = flow_rank(slot->state, now_ms);
		}
	} else if (change == FLOW_REOPEN) {
		slot->state = GALE_FLOW_ESTABLISHED;
		slot->traits &= ~GALE_FLOW_COOKIE;
		slot->fin_client = 0;
		slot->fin_node = 0;
		slot->created_ms = now_ms;
		slot->last_seen_ms = now_ms;
		mark = GALE_PORT_HELD;
		marks = 1;
	} else if (change == FLOW_REPLACE) {
		slot->traits |= GALE_FLOW_REPLACED;
		*mark_at(set->tag, slot_number) = TAG_REPLACED;
	} else if (change == FLOW_PROXY) {
		cpu_fence(); /* the bits say what proxy_starts and proxy_checks have */
		slot->proxy = (slot->proxy & ~(value >> 8)) | value;
	} else if (change == FLOW_CLOSE || change == FLOW_RESUME) {
		if (change == FLOW_CLOSE)
			slot_close(slot, value);
		else
			slot_resume(slot, value);
		*mark_at(set->rank, slot_number) = flow_rank(slot_keeping_state(slot), slot->last_seen_ms);
		mark = port_mark(slot_keeping_state(slot));
		marks = 1;
	} else if (change_deletes(change) || ms_since(slot->last_seen_ms, now_ms) > value) {
		*mark_at(set->tag, slot_number) = 0;
		slot->protocol = 0;
		memory_fence();
		*(volatile __u32 *)&slot->version += 2;
		marks = 1;
	} else {
		error = -ENOENT;
	}
	may_report = changes && !error && slot->protocol;
	if (may_report && (!state_is_half_open(slot->state) || slot->state == GALE_FLOW_SYN_RECEIVED)) {
		cpu_fence();
		slot->copied = 0;
		cpu_fence();
		*changes |= 1u << (slot_number & SLOT_MASK);
	}
	after = slot->protocol ? slot->state : GALE_FLOW_NONE;
	if (unlikely(args->change.log_pending) && (error || slot_is_open(slot)))
		args->change.log_pending = 0;
	bpf_spin_unlock(&lock->lock);
	settings = config_lookup(); /* only here, to save stack */
	has_changed = !error && before != after;
	if (unlikely(settings && settings->flags & GALE_CONFIG_LIMITS) && has_changed)
		flow_note_count(args, node_index, before, slot_seen_ms(slot), after);
	/* The port of a deleted UDP flow waits for late answers too. */
	if (after == GALE_FLOW_NONE && before >= GALE_FLOW_UDP_ONE_WAY && ms_since(slot->last_seen_ms, clock_ms()) < UDP_REPLY_WAIT_MS)
		mark = GALE_PORT_HALF_OPEN;
	if (marks && change != FLOW_ABANDON)
		port_set(args, mark);
	return error;
}

#endif
