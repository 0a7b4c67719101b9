/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Records of connections (docs/internals/connection-records.md). A flow gives its record when it stops being open. That happens under the
 * lock of its bucket, and so only once.
 */
#ifndef GALELB_LOG_H
#define GALELB_LOG_H

#include "flows/flow_find.h"
#include "maps/leases.h"
#include "maps/log_maps.h"

enum { LOG_BURST_MS = 10000 }; /* An attempt costs 1 ms. The burst is enough for those that one pass of gale_sweep finds */

/* Where the news of an end comes from. */
enum log_origin { ORIGIN_HERE = 0, ORIGIN_NODE = 1, ORIGIN_COPY = 2 };

static __always_inline __u64 log_index(__u64 service_id)
{
	asm volatile("" : "+r"(service_id)); /* older verifiers need to see the mask */
	return service_id % GALE_SERVICES_MAX;
}

static __always_inline bool slot_is_logged(const struct gale_flow_slot *slot)
{
	struct gale_log_state *state = log_lookup(&log_state);

	return state && state->logs[log_index(slot->service_id)];
}

static __always_inline int_bool slot_is_open(const struct gale_flow_slot *slot)
{
	if (slot->state == GALE_FLOW_TIME_WAIT || slot->state == GALE_FLOW_CLOSED)
		return false;
	return slot->protocol && !(slot->traits & GALE_FLOW_REPLACED);
}

/* Returns 0. */
static __always_inline int log_count_lost(__u32 index)
{
	struct gale_counter *counter = bpf_map_lookup_elem(&reason_stats, &index);

	if (counter)
		counter->packets++;
	return 0;
}

/*
 * Whether the budget of a service allows another attempt, which anybody can forge. If not, this counts it, and writes nothing that CPUs
 * share. CPUs that spend at the same moment may exceed the budget a little.
 */
static __always_inline bool log_spend(__u32 service_id)
{
	__u32 now_ms = clock_ms(), *until_ms, ahead;
	struct gale_log_state *state = log_lookup(&log_state);

	if (!state)
		return false;
	until_ms = &state->spent_until_ms[log_index(service_id)];
	ahead = *until_ms - now_ms;
	if (ahead > 2 * LOG_BURST_MS)
		ahead = 0; /* it is in the past */
	if (ahead >= LOG_BURST_MS)
		return log_count_lost(GALE_LOG_LOST_FLOOD);
	*until_ms = now_ms + ahead + 1;
	return true;
}

/* Returns whether the record had room. Half of the buffer is reserved for confirmed flows. */
static __always_inline int_bool log_write(struct gale_log_record *record)
{
	void *buffer = log_lookup(&log_buffer);

	if (!buffer)
		return log_count_lost(GALE_LOG_LOST_FULL);
	if (state_is_half_open(record->flow.state) && bpf_ringbuf_query(buffer, BPF_RB_AVAIL_DATA) >= GALE_LOG_BUFFER_BYTES / 2)
		return log_count_lost(GALE_LOG_LOST_FULL);
	record->ended_ms = clock_ms();
	return bpf_ringbuf_output(buffer, record, sizeof(*record), BPF_RB_NO_WAKEUP) ? log_count_lost(GALE_LOG_LOST_FULL) : true;
}

/*
 * Copies the flow in a slot to the record, and returns whether that worked. With has_key, the record has its key already, and the slot has
 * that of the next flow.
 * Reads args->slot. Writes args->record.
 */
__attribute__((noinline)) int_bool log_read_slot(__u32 args_index, __u32 has_key)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_flow_addresses *addresses;
	struct gale_flow_slot *slot;
	struct gale_flow_set *set;
	struct gale_flow *flow;
	__u32 number;

	if (!args)
		return false;
	number = args->slot >> SLOT_BITS;
	set = bpf_map_lookup_elem(&flow_table, &number);
	addresses = bpf_map_lookup_elem(&flow_addresses, &number);
	if (!set || !addresses)
		return false;
	slot = slot_at(set, args->slot);
	flow = &args->record.flow;
	if (!has_key)
		slot_copy_key(slot, addresses, args->slot, &args->record.key);
	slot_copy(slot, NULL, args->slot, GALE_FLOW_FORWARD, flow);
	flow->last_seen_ms = slot_seen_ms(slot);
	args->record.is_copy = slot->copied != 0;
	if (!address_is_ipv4(&args->record.key.source)) {
		__builtin_memcpy(&flow->source, address_high(addresses, args->slot, END_SOURCE), 12);
		__builtin_memcpy(&flow->destination, address_high(addresses, args->slot, END_NODE), 12);
	}
	return true;
}

/* Whether this replica writes the record. Of all that know a flow, that is the one with its source address. */
static __always_inline int_bool log_is_ours(const struct gale_log_record *record, __u32 origin)
{
	struct gale_lease *lease;

	/* These are never copied. */
	if (record->flow.state == GALE_FLOW_SYN_SENT || record->flow.state == GALE_FLOW_UDP_ONE_WAY)
		return true;
	lease = bpf_map_lookup_elem(&address_leases, &record->flow.source);
	if (!lease || !(lease->flags & GALE_LEASE_SOURCE))
		return !record->is_copy && origin != ORIGIN_COPY;
	if (!lease_is_over(lease))
		return true;
	if (origin != ORIGIN_NODE)
		return false;
	/* The node has not heard of another holder yet, unless that one relays its packets to the holder of the service address. */
	lease = bpf_map_lookup_elem(&address_leases, &record->key.destination);
	return !lease || lease_is_silent(lease);
}

/*
 * Writes the record of an L4 flow. cause: enum gale_log_cause. origin: enum log_origin.
 * Reads args->record, and completes it.
 */
__attribute__((noinline)) int log_flow(__u32 args_index, __u32 cause, __u32 origin)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_flow *flow;
	int is_attempt;

	if (!args || cause == GALE_CAUSE_NONE || !log_is_ours(&args->record, origin))
		return 0;
	args->record.cause = cause;
	flow = &args->record.flow;
	is_attempt = flow->state == GALE_FLOW_UDP_ONE_WAY ? !flow->node_datagrams : state_is_half_open(flow->state);
	if (is_attempt && !log_spend(flow->service_id))
		return 0;
	return log_write(&args->record);
}

/*
 * Writes the record of the open flow that had the reserved slot.
 * Reads args->slot, args->record.key, which is the key of that flow, and args->key, which is that of the new one. Writes args->record.
 */
__attribute__((noinline)) int log_evicted(__u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	__u64 difference = 0;

	if (!args || !log_read_slot(args_index, 1))
		return 0;
#pragma clang loop unroll(full)
	for (int word = 0; word < sizeof(args->key) / sizeof(__u64); word++)
		difference |= ((const tag_word_t *)&args->key)[word] ^ ((const tag_word_t *)&args->record.key)[word];
	if (difference)
		return log_flow(args_index, GALE_CAUSE_EVICTED, ORIGIN_HERE);
	/* A repeated SYN is the same connection. */
	return args->key.protocol == IPPROTO_UDP && log_flow(args_index, GALE_CAUSE_EXPIRED, ORIGIN_HERE);
}

#endif
