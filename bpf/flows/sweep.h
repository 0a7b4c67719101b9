/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Removes expired flows. User space runs gale_sweep through BPF_PROG_TEST_RUN; it is not attached. If nobody does so, for example
 * between the end of a process and the next start, each packet that opens a flow checks some entries. Otherwise ports and slots would
 * run out.
 */
#ifndef GALELB_SWEEP_H
#define GALELB_SWEEP_H

#include "maps/atomic.h"
#include "flows/conntrack.h"
#include "flows/persistence.h"
#include "services/service.h"

enum {
	SWEEP_OF_USER = 0,
	SWEEP_OF_PACKETS = 1,
	UNATTENDED_MS = 30000, /* time without a run of gale_sweep, which normally runs every few seconds */
	REST_MS = 5000,	       /* between two passes, since in a flood each packet opens a flow */
	SETS_AN_OPENING = 4,
	IDLE_KEPT_MS = 60000, /* after the timeout of a connection, user space has so long to ask the other replicas and end it */
};

static __always_inline bool set_is_empty(const struct gale_flow_set *set)
{
	const tag_word_t *words = (const tag_word_t *)set->tag;
	__u64 all = 0;

#pragma clang loop unroll(full)
	for (int word = 0; word < TAG_WORDS; word++)
		all |= words[word];
	return !all;
}

/* Counts the flow in a slot for its node and its client, unless that node is gone and another one has its index. */
static __always_inline void sweep_count(const struct gale_flow_slot *slot, __u32 slot_number)
{
	__u32 node_index = slot->node_index, state;
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);
	struct gale_node_limit *limit = limit_lookup(&node_index);

	if (!limit || !node || node->generation != slot->node_generation)
		return;
	state = limit_state(node_index, slot->state, slot_seen_ms(slot));
	atomic_add(&limit->swept, connections_of(state));
	tally_flow(node_index, slot_number, GALE_FLOW_NONE, state, TALLY_SWEPT);
}

/*
 * Keeps the client of an open flow with its node. A copied flow counts too, because its replica may have failed.
 * Overwrites args->key of FLOW_ARGS_SWEEP.
 */
__attribute__((noinline)) int sweep_keep_client(__u32 slot_number)
{
	struct flow_args *args = flow_args(FLOW_ARGS_SWEEP);
	struct gale_flow_slot *slot = tally_slot(slot_number);
	struct gale_service *service;
	int is_one_way;

	if (!args || !slot)
		return 0;
	is_one_way = slot->state == GALE_FLOW_UDP_ONE_WAY && slot->client_datagrams;
	if (!slot->protocol || !(STATES_CONFIRMED >> slot->state & 1 || is_one_way))
		return 0;
	service = slot_service(slot, slot_number, args);
	if (!service || !(service->extras & GALE_EXTRA_PERSISTENCE))
		return 0;
	return client_store(client_hash(&args->key, service), slot->node_index | CLIENT_CONFIRMED | (slot->copied ? CLIENT_QUIETLY : 0),
			    CLIENT_UNKNOWN, service->persistence > CLIENT_SWEPT_TICKS ? service->persistence : CLIENT_SWEPT_TICKS);
}

/*
 * Returns whether the flow's service is gone. Not inlined, to save stack in sweep_slot.
 * Overwrites args->key. If the service exists, writes its present id to args->found.service_id.
 */
__attribute__((noinline)) int_bool sweep_lacks_service(__u32 slot_number, __u32 args_index)
{
	struct flow_args *args = flow_args(args_index);
	struct gale_flow_slot *slot = tally_slot(slot_number);
	struct gale_service *service;

	if (!args || !slot)
		return false;
	service = slot_service(slot, slot_number, args);
	if (!service)
		return true;
	args->found.service_id = service->service_id;
	return false;
}

/*
 * Checks the flow in a slot.
 * Overwrites args->key, found, slot, version, port_index, record and change, of FLOW_ARGS_SWEEP or FLOW_ARGS_UNATTENDED.
 */
__attribute__((noinline)) int sweep_slot(__u32 slot_number, __u32 walk)
{
	__u32 args_index = walk == SWEEP_OF_USER ? FLOW_ARGS_SWEEP : FLOW_ARGS_UNATTENDED, number = slot_number >> SLOT_BITS;
	struct flow_args *args = flow_args(args_index);
	struct gale_sweep *counts = bpf_map_lookup_elem(&sweep, &walk);
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_config *settings = config_lookup();
	struct gale_flow_slot *slot;
	__u32 now_ms, timeout_ms;
	int is_half_open, is_idle, has_port, is_removed = 0;

	if (!counts || !args || !set)
		return 0;
	if (!settings || !*mark_at(set->tag, slot_number))
		return 0;
	slot = slot_at(set, slot_number);
	args->slot = slot_number;
	args->version = *(volatile __u32 *)&slot->version;
	memory_fence();
	if (args->version & 1)
		return 0;
	args->port_index = slot->port_index;
	args->found.state = slot->state;
	args->found.node_progress = slot->node_progress;
	args->found.service_id = slot->service_id;
	is_half_open = flow_is_half_open(&args->found);
	now_ms = clock_ms();
	if (unlikely(ms_since(slot->created_ms, now_ms) > AGE_HELD_MS))
		slot->created_ms = now_ms - AGE_HELD_MS;
	timeout_ms = flow_timeout_ms(settings, &args->found);
	is_idle = ms_since(slot->last_seen_ms, now_ms) > timeout_ms && state_has_idle_timeout(args->found.state);
	if (unlikely(is_idle || settings->flags & GALE_CONFIG_REMOVED)) {
		if (!sweep_lacks_service(slot_number, args_index)) {
			timeout_ms = flow_timeout_ms(settings, &args->found);
		} else if (settings->flags & GALE_CONFIG_REMOVED) {
			is_removed = 1;
			if (timeout_ms > settings->timeout_ms[GALE_FLOW_FIN])
				timeout_ms = settings->timeout_ms[GALE_FLOW_FIN];
		}
	}
	if (ms_since(slot->last_seen_ms, now_ms) > timeout_ms && !is_removed && flow_ends_when_idle(settings, args, args->found.state)) {
		timeout_ms += IDLE_KEPT_MS;
		counts->idle += ms_since(slot->last_seen_ms, now_ms) <= timeout_ms;
	}
	if (ms_since(slot->last_seen_ms, now_ms) > timeout_ms) {
		has_port = flow_has_port(args);
		if (!flow_expire(args_index, timeout_ms, now_ms)) {
			counts->expired += has_port;
			counts->orphans += !has_port;
			return 0;
		}
	}
	if (unlikely(settings->flags & GALE_CONFIG_LIMITS) && walk == SWEEP_OF_USER)
		sweep_count(slot, slot_number);
	counts->removed += is_removed;
	if (is_half_open)
		counts->half_open++;
	else if (args->found.state != GALE_FLOW_TIME_WAIT && args->found.state != GALE_FLOW_CLOSED)
		counts->flows++;
	return 0;
}

/* Checks the next slot for user space. Empty buckets are skipped at once. */
static __always_inline void sweep_next(void)
{
	__u32 walk = SWEEP_OF_USER, packets = SWEEP_OF_PACKETS, number, index;
	struct gale_sweep *counts = bpf_map_lookup_elem(&sweep, &walk);
	struct gale_sweep *unattended = bpf_map_lookup_elem(&sweep, &packets);
	struct gale_config *settings = config_lookup();
	struct gale_flow_set *set;

	if (!counts || !unattended || !settings)
		return;
	unattended->attended_ms = clock_ms();
	number = counts->next >> SLOT_BITS;
	index = counts->next & SLOT_MASK;
	set = bpf_map_lookup_elem(&flow_table, &number);
	if (!set)
		return;
	if (!counts->next)
		tally_begin_pass();
	if (!index && set_is_empty(set)) {
		counts->next += 1 << SLOT_BITS;
	} else {
		counts->next++;
		sweep_slot(number << SLOT_BITS | index, SWEEP_OF_USER);
		if (unlikely(settings->flags & GALE_CONFIG_PERSISTENCE) && index < GALE_FLOW_SLOTS)
			sweep_keep_client(number << SLOT_BITS | index);
	}
	if (counts->next >> SLOT_BITS >= settings->flow_sets)
		tally_end_pass();
}

/* Whether the last sweep was long ago. Called for each new flow, with the current time. */
static __always_inline int_bool is_unattended(__u32 now_ms)
{
	__u32 walk = SWEEP_OF_PACKETS;
	struct gale_sweep *counts = bpf_map_lookup_elem(&sweep, &walk);

	return counts && ms_since_event(counts->attended_ms, now_ms) >= UNATTENDED_MS;
}

/*
 * Checks some entries, called for a packet that opens a flow.
 * Reads and advances sweep[SWEEP_OF_PACKETS]. Uses FLOW_ARGS_UNATTENDED, so the args of the packet stay as they are.
 */
__attribute__((noinline)) int sweep_unattended(void)
{
	__u32 walk = SWEEP_OF_PACKETS, number;
	struct gale_config *settings = config_lookup();
	struct gale_sweep *counts = bpf_map_lookup_elem(&sweep, &walk);
	struct gale_flow_set *set;

	if (!settings || !counts || is_explaining())
		return 0;
#pragma clang loop unroll(disable)
	for (int n = 0; n < SETS_AN_OPENING; n++) {
		/* If several processors do this at the same time, they may skip a bucket or check one twice. */
		number = counts->next;
		if (number >= settings->flow_sets) {
			counts->next = 0;
			counts->attended_ms = clock_ms() - UNATTENDED_MS + REST_MS;
			return 0;
		}
		counts->next = number + 1;
		set = bpf_map_lookup_elem(&flow_table, &number);
		if (!set || set_is_empty(set))
			continue;
#pragma clang loop unroll(disable)
		for (__u32 index = 0; index < GALE_FLOW_SLOTS; index++)
			sweep_slot(number << SLOT_BITS | index, SWEEP_OF_PACKETS);
	}
	return 0;
}

#endif
