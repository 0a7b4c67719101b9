/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Decides when a service gets SYN cookies. A handshake is abandoned if its node has answered and its client has not, although it had the
 * time. Real clients leave few of these, however many come at once, and a dead node none. A handshake keeps its port and slot for
 * HANDSHAKE_MS, so SYNs must wait once they need those of younger ones. Cookies begin when SYNs evict abandoned handshakes that are not
 * much older, or find the ports taken by handshakes that a flood renews. They go on while many cookies are not acknowledged.
 */
#ifndef GALELB_FLOOD_H
#define GALELB_FLOOD_H

#include "flows/flow_table.h"
#include "services/service.h"

enum {
	ABANDONED_MS = 2000,	   /* older handshakes leave enough room */
	FLOOD_ABANDONED = 128,	   /* so many evictions */
	FLOOD_SECOND_MS = 1000,	   /* in this time are a flood */
	FLOOD_RENEWED_PORTS = 8,   /* so are so many renewed handshakes among the 64 ports that a SYN has tried in vain */
	FLOODED_MS = 10000,	   /* cookies are sent for so long after it was last seen */
	FLOOD_REVIEW_COOKIES = 64, /* each shard looks at the others after so many cookies */
	COOKIE_VALID_MS = 2 << GALE_COOKIE_PERIOD_SHIFT,
	NODE_MSS_SAMPLES = 32, /* one SYN/ACK of so many is read */
	NODE_MSS_KEPT_MS = 600000,
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_floods);
} floods SEC(".maps");

static __always_inline struct gale_floods *floods_lookup(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&floods, &zero);
}

static __always_inline struct gale_flood *flood_lookup(__u64 service_id)
{
	asm volatile("" : "+r"(service_id)); /* older verifiers need to see the mask */
	return field_at(floods_lookup(),
			offsetof(struct gale_floods, services) + service_id % GALE_SERVICES_MAX * sizeof(struct gale_flood));
}

static __always_inline struct gale_cookie_counts *flood_counts(struct gale_flood *flood)
{
	__u64 cpu = bpf_get_smp_processor_id();

	asm volatile("" : "+r"(cpu));
	return flood->counts + cpu % GALE_FLOOD_SHARDS;
}

/* Whether a time stamp is set and recent. An old one is cleared, so that later packets need no clock, and it cannot wrap around. */
static __always_inline bool flood_stamp_is_recent(__u32 *stamp_ms, __u32 for_ms)
{
	if (likely(!*stamp_ms) || is_explaining())
		return false;
	if (ms_since_event(*stamp_ms, clock_ms()) < for_ms)
		return true;
	*stamp_ms = 0;
	return false;
}

/*
 * Follows the eviction of the flow that is still in this slot, from the slot or from its port.
 * Reads args->flow.
 */
__attribute__((noinline)) int flood_note_eviction(__u32 slot_number)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_flow_slot *slot = tally_slot(slot_number);
	struct gale_flood *flood;
	__u32 now_ms, age_ms;

	if (!args || !slot || slot->state != GALE_FLOW_SYN_RECEIVED)
		return 0;
	now_ms = args->flow.created_ms;
	age_ms = ms_since(slot->created_ms, now_ms);
	if (age_ms < HANDSHAKE_MS || age_ms >= ABANDONED_MS)
		return 0;
	flood = flood_lookup(slot->service_id);
	/* A service without cookies stays flooded, and its SYNs must not all write to one cache line. */
	if (!flood || (flood->flooded_ms && ms_since_event(flood->flooded_ms, now_ms) < FLOOD_SECOND_MS))
		return 0;
	if (ms_since_event(flood->counted_ms, now_ms) >= FLOOD_SECOND_MS) {
		flood->counted_ms = now_ms;
		flood->abandoned = 0;
	}
	if (++flood->abandoned >= FLOOD_ABANDONED)
		flood->flooded_ms = now_ms | 1;
	return 0;
}

/* Follows a search that has found no port for the SYN in args. A flood that repeats its SYNs leaves no handshake to evict. */
static __always_inline void flood_note_crowd(const struct flow_args *args)
{
	struct gale_flood *flood = args->crowd.renewed_ports >= FLOOD_RENEWED_PORTS ? flood_lookup(args->flow.service_id) : NULL;

	if (flood)
		flood->flooded_ms = args->flow.last_seen_ms | 1;
}

/*
 * The rare part of flood_needs_cookies. A replica that would refuse a SYN anyway does so at once.
 * Reads opening->service.
 */
__attribute__((noinline)) int_bool flood_goes_on(void)
{
	struct flow_opening *opening = flow_opening();
	struct gale_config *settings = config_lookup();
	struct gale_flood *flood = opening ? flood_lookup(opening->service.service_id) : NULL;

	if (!flood || !settings || !flood_stamp_is_recent(&flood->flooded_ms, FLOODED_MS))
		return false;
	return opening->service.ring != GALE_RING_NONE && !dead_man_expired(settings) && !writer_is_unknown(&opening->service);
}

/* Whether the SYNs of the service in opening get cookies now. */
static __always_inline bool flood_needs_cookies(const struct flow_opening *opening)
{
	struct gale_flood *flood = opening->service.extras & GALE_EXTRA_COOKIES ? flood_lookup(opening->service.service_id) : NULL;

	return flood && unlikely(flood->flooded_ms) && flood_goes_on();
}

/* Prolongs a flood if one cookie in each millisecond has stayed without an acknowledgement since the last review. */
__attribute__((noinline)) int flood_review(__u32 service_id, __u32 now_ms)
{
	struct gale_flood *flood = flood_lookup(service_id);
	__u32 unaccepted = 0, elapsed_ms;

	if (!flood)
		return 0;
	elapsed_ms = ms_since_event(flood->reviewed_ms, now_ms);
	if (elapsed_ms < FLOOD_SECOND_MS)
		return 0;
#pragma clang loop unroll(full)
	for (int n = 0; n < GALE_FLOOD_SHARDS; n++)
		unaccepted += flood->counts[n].sent - flood->counts[n].accepted;
	if (elapsed_ms < FLOODED_MS && (__s32)(unaccepted - flood->unaccepted) >= (__s32)elapsed_ms)
		flood->flooded_ms = now_ms | 1;
	flood->reviewed_ms = now_ms;
	flood->unaccepted = unaccepted;
	return 0;
}

static __always_inline void flood_note_cookie(struct gale_flood *flood, __u32 service_id, __u32 now_ms)
{
	struct gale_cookie_counts *counts = flood_counts(flood);

	if (!flood->sent_ms || ms_since_event(flood->sent_ms, now_ms) >= FLOOD_SECOND_MS)
		flood->sent_ms = now_ms | 1;
	if (counts->sent % FLOOD_REVIEW_COOKIES == 0)
		flood_review(service_id, now_ms);
	atomic_add(&counts->sent, 1);
}

static __always_inline struct gale_node_mss *flood_node_mss(struct gale_flood *flood, const struct packet *packet)
{
	return packet->traits & PACKET_IPV6 ? &flood->mss[1] : &flood->mss[0];
}

/* A cookie announces an MSS before a node is chosen, so it takes the smallest one of all. */
static __always_inline void flood_note_mss(struct gale_node_mss *known, __u32 mss, __u32 now_ms)
{
	__u32 age_ms = ms_since_event(known->seen_ms, now_ms);
	bool is_unknown = !known->bytes || age_ms >= NODE_MSS_KEPT_MS;

	if (is_unknown || mss < known->bytes || (mss == known->bytes && age_ms >= FLOOD_SECOND_MS)) {
		known->bytes = mss;
		known->seen_ms = now_ms;
	}
}

#endif
