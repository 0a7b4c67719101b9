/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Notes that a confirmed flow has had a packet. */
#ifndef GALELB_FLOW_SEEN_H
#define GALELB_FLOW_SEEN_H

#include "flows/flow_table.h"

enum { HANDSHAKE_MAX_MS = 64000 }; /* Linux repeats a SYN/ACK for 63 s */

/*
 * Whether the owner of a copy must learn of its first packet here. The owner sees nothing of a datagram without an answer. A segment may
 * complete a handshake that would expire there, or disprove a reset that has closed the flow there.
 */
static __always_inline bool slot_has_news_for_owner(const struct gale_flow_slot *slot, __u32 now_ms)
{
	if (slot->state != GALE_FLOW_ESTABLISHED)
		return slot->state == GALE_FLOW_UDP;
	return slot->copied & GALE_COPY_DISPUTED || ms_since(slot->created_ms, now_ms) <= HANDSHAKE_MAX_MS;
}

/*
 * Updates the time of a confirmed flow. From its first packet on, a copy is this replica's own flow. If the slot was just given to another
 * flow, that one is updated, which is harmless.
 */
__attribute__((noinline)) int flow_note_seen(__u32 slot_number, __u32 now_ms)
{
	__u32 number = slot_number >> SLOT_BITS, *changes;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_flow_slot *slot;
	struct flow_lock *lock;
	bool has_news;

	if (!set || is_explaining())
		return 0;
	slot = slot_at(set, slot_number);
	slot->last_seen_ms = now_ms;
	cpu_fence();
	if (!slot->copied)
		return 0;
	has_news = options.copy_flows && slot_has_news_for_owner(slot, now_ms);
	slot->copied = 0;
	if (!has_news)
		return 0;
	lock = flow_lock(number);
	changes = bpf_map_lookup_elem(&flow_changes, &number);
	if (!lock || !changes)
		return 0;
	bpf_spin_lock(&lock->lock);
	cpu_fence();
	*changes |= 1u << (slot_number & SLOT_MASK);
	bpf_spin_unlock(&lock->lock);
	return 0;
}

#endif
