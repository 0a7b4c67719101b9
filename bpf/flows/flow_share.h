/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* How services share a full flow table: the one with most slots gives way. */
#ifndef GALELB_FLOW_SHARE_H
#define GALELB_FLOW_SHARE_H

#include "flows/flow_table.h"

/* How many slots of a full bucket a service has. A bucket is a random sample of the table, and unlike a count it is never out of date. */
__attribute__((noinline)) int set_share(__u32 number, __u32 service_id)
{
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	__u64 share = 0, difference;

	if (!set)
		return 0;
#pragma clang loop unroll(disable)
	for (__u32 index = 0; index < GALE_FLOW_SLOTS; index++) {
		difference = slot_at(set, index)->service_id ^ service_id;
		barrier_var(difference);
		share += (difference - 1) >> 63;
	}
	return share;
}

/* The fields of a weight, above the number of the slot in its bucket. */
enum { WEIGHT_AGE_MAX = (1 << 18) - 1, WEIGHT_UDP = 1 << 23, WEIGHT_SHARE_SHIFT = 24 };

/*
 * Orders the flows of a full bucket for a new one of a service: by the share of their own service, then UDP before TCP, then the younger
 * first. A forger can keep its flows from being idle, but cannot make them older than real ones. 0 for the flows of that service.
 */
__attribute__((noinline)) int slot_weight(__u32 slot_number, __u32 service_id, __u32 now_ms)
{
	struct gale_flow_slot *slot = tally_slot(slot_number);
	__u32 age, weight;

	if (!slot || slot->service_id == service_id)
		return 0;
	age = ms_since(slot->created_ms, now_ms) >> 10;
	weight = (age < WEIGHT_AGE_MAX ? WEIGHT_AGE_MAX - age : 0) << SLOT_BITS | (slot_number & SLOT_MASK);
	if (slot->state == GALE_FLOW_UDP)
		weight |= WEIGHT_UDP;
	return weight | set_share(slot_number >> SLOT_BITS, slot->service_id) << WEIGHT_SHARE_SHIFT;
}

/* The greatest slot_weight in a bucket. Without branches, like set_oldest. */
__attribute__((noinline)) int set_heaviest(__u32 number, __u32 service_id)
{
	__u32 now_ms = clock_ms();
	__s64 heaviest = 0, excess, is_less;

#pragma clang loop unroll(disable)
	for (__u32 index = 0; index < GALE_FLOW_SLOTS; index++) {
		excess = (__s64)(__u32)slot_weight(number << SLOT_BITS | index, service_id, now_ms) - heaviest;
		is_less = excess >> 63;
		barrier_var(is_less);
		heaviest += excess & ~is_less;
	}
	return heaviest;
}

/*
 * Follows -ENOSPC of flow_reserve_global. Makes a flow of the service with the largest share evictable, if that is a UDP flow: two forged
 * datagrams confirm one. That service keeps at least as many slots as the new flow's gets. Returns whether there is such a flow.
 * Reads args->key and flow.service_id.
 */
__attribute__((noinline)) int_bool flow_make_room(__u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_config *settings = config_lookup();
	struct flow_position position;
	struct gale_flow_slot *slot;
	struct gale_flow_set *set;
	struct flow_lock *lock;
	__u32 share, weight;

	if (!settings || !args)
		return false;
	flow_position(settings, &args->key, &position);
	share = set_share(position.set, args->flow.service_id);
	/* A flood ends here, without the search. */
	if (share >= GALE_FLOW_SLOTS / 2)
		return false;
	weight = set_heaviest(position.set, args->flow.service_id);
	if (!(weight & WEIGHT_UDP) || weight >> WEIGHT_SHARE_SHIFT <= share + 1)
		return false;
	lock = flow_lock(position.set);
	set = bpf_map_lookup_elem(&flow_table, &position.set);
	if (!lock || !set)
		return false;
	slot = slot_at(set, weight);
	bpf_spin_lock(&lock->lock);
	if (slot->state == GALE_FLOW_UDP && !(slot->version & 1))
		*mark_at(set->rank, weight) = flow_rank(GALE_FLOW_UDP_ONE_WAY, slot_seen_ms(slot));
	bpf_spin_unlock(&lock->lock);
	return true;
}

/* How many flows of a bucket are neither evictable nor lingering. Without branches, like set_oldest. */
__attribute__((noinline)) int set_kept(__u32 number, __u32 closing_ms)
{
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	__u32 now_ms = clock_ms();
	__u64 kept = 0, is_held;

	if (!set)
		return 0;
#pragma clang loop unroll(disable)
	for (__u32 index = 0; index < GALE_FLOW_SLOTS; index++) {
		is_held = ((__u64)*mark_at(set->rank, index) - 1) & -(__u64)*mark_at(set->tag, index);
		barrier_var(is_held);
		kept += is_held >> 63 & ~slot_is_lingering(slot_at(set, index), now_ms, closing_ms);
	}
	return kept;
}

enum {
	RESERVED_SLOTS = 3, /* of each bucket, for the smaller services */
	CROWDED_SLOTS = 24, /* with established_flows, one bucket in 50 has so many */
};

/*
 * Whether the handshake that was found last must not be confirmed. Connections are never evicted, so the service with the largest share
 * leaves the last slots of a bucket to the others. Another bucket shows whether the table is full, or only this one by chance.
 * Reads args->slot and found.service_id.
 */
__attribute__((noinline)) int_bool flow_takes_reserve(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	struct gale_flow_set *set;
	__u64 yielding;
	__u32 number;

	if (!settings || !args || !(settings->flags & GALE_CONFIG_SEVERAL_L4))
		return false;
	number = args->slot >> SLOT_BITS;
	set = bpf_map_lookup_elem(&flow_table, &number);
	if (!set)
		return false;
	/* Nearly all handshakes end here, without reading other slots. */
	yielding = tags_equal(set, 0) | (marks_equal(set->rank, 0) ^ ALL_MARKS);
#pragma clang loop unroll(full)
	for (int n = 0; n < RESERVED_SLOTS; n++)
		yielding &= yielding - 1;
	if (likely(yielding) || set_kept(number, settings->timeout_ms[GALE_FLOW_FIN]) < GALE_FLOW_SLOTS - RESERVED_SLOTS)
		return false;
	if (set_kept(number ? number - 1 : settings->flow_sets - 1, settings->timeout_ms[GALE_FLOW_FIN]) < CROWDED_SLOTS)
		return false;
	return set_share(number, args->found.service_id) >= set_heaviest(number, args->found.service_id) >> WEIGHT_SHARE_SHIFT;
}

/* Calls flow_reserve_global, and then logs and counts the flow that it has evicted. */
static __always_inline int flow_reserve(struct flow_args *args, __u32 args_index)
{
	int result = flow_reserve_global(args_index);

	if (unlikely(result == -ENOSPC) && flow_make_room(args_index))
		result = flow_reserve_global(args_index);
	if (result)
		return result;
	if (unlikely(args->change.log_pending))
		log_evicted(args_index);
	flow_account(args);
	return 0;
}

#endif
