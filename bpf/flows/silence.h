/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Nodes that do not answer SYNs. When a client repeats a SYN that its node has not answered, the SYN goes to another node of the service.
 * With L4, first SYNs avoid such a node for a while. node_silence has what was seen of each node. It is written for SYNs and their answers
 * only, and at most once in SILENCE_GRAIN_MS while the node answers.
 */
#ifndef GALELB_SILENCE_H
#define GALELB_SILENCE_H

#include "maps/clock.h"
#include "flows/conntrack.h"
#include "flows/handshake_counts.h"
#include "maps/maps.h"
#include "services/node.h"
#include "packets/packet.h"
#include "services/ring.h"
#include "services/service.h"
#include "packets/trace.h"

enum {
	SILENCE_GRAIN_MS = 32,
	SILENCE_PAUSE_MS = 4000,   /* older SYNs say nothing about a node: clients repeat theirs after 1, 2 and 4 s */
	SYN_REPEAT_MS = 500,	   /* clients repeat a SYN after 1 s. What comes sooner is a duplicate */
	SYN_OTHER_REPLY_MS = 2000, /* the node has answered something else, and the repeated SYN may suit it */
	SYN_PERSISTENT_MS = 2500,  /* one lost SYN does not take a client from its node */
	SYN_NODES_MAX = 3,	   /* the client is told of the third refusal */
	DEAD_MS = 900,		   /* L2 and L3: a node has not answered for so long, and */
	DEAD_FLOWS = 4,		   /* at least about so many clients */
	EXHAUSTED_MS = 1000,	   /* for so long, a node without a free port is not the first choice for the flows of others */
	OTHER_TRIES_MAX = 32,
	OTHER_DOUBT_SHIFT = 16,
	OTHER_AVOIDS = 1 << 16, /* beside a service id, because a function has only five arguments: avoided nodes are the second choice */
	FREE_TRIES_MAX = 128,	/* with one node of 20 that is not full, one SYN in 700 does not find it */
	FREE_TRIES_SAME = 32,	/* then others in each second, so that the repeated SYN finds it */
	NODE_UNKNOWN = 0xffff,
};

/*
 * When first SYNs avoid a node. Forged SYNs can make a healthy one look silent, for example with a wrong checksum. So each time that may
 * have been avoided adds eight times its length to a debt, which passes with the clock. A node with too much debt gets all its SYNs.
 */
enum {
	AVOID_AFTER_MS = 40,	 /* it has answered none of two or more clients for so long */
	AVOID_SILENT_MS = 900,	 /* then it gets one SYN in this time. gale-lb reports it only if the last one is younger than 1 s */
	AVOID_REFUSING_MS = 100, /* after a refusal, it gets the next one sooner, because that costs no client a wait */
	AVOID_MAX_MS = 3000,	 /* after its first SYN without an answer. The replicas remove a dead node sooner */
	DEBT_TICK_SHIFT = 10,	 /* from milliseconds */
	DEBT_COST_SHIFT = DEBT_TICK_SHIFT - 3,
	DEBT_LATE = 20, /* in addition, if the answer itself was late: the node is probably only slow or distant */
	DEBT_ALLOWED = 32,
	DEBT_MAX = 64,
};

/* What speaks against a node for a flow that leaves its own. Less is better. */
enum node_doubt {
	DOUBT_NONE = 0,
	DOUBT_AVOIDED = 1,
	DOUBT_FULL = 2,
	DOUBT_REFUSING = 3,				       /* from here on, a node is doubtful */
	DOUBT_REFUSES_NOW = DOUBT_REFUSING + SILENCE_PAUSE_MS, /* less the age of its last refusal */
	DOUBT_SILENT,					       /* or it has no free port */
	DOUBT_UNFIT,
};

_Static_assert(GALE_NODES_MAX <= NODE_UNKNOWN, "a node's index fits");

/* The nodes that may take a packet: those of one IP version, all, or those that L2 can reach. */
enum node_family { FAMILY_IPV4 = 0, FAMILY_IPV6 = 1, FAMILY_ANY = 2, FAMILY_L2 = 3 };

/* Whether the next hop to a node is known, and suits the packet. */
static __always_inline bool node_is_reached(__u32 node_index, __u32 family)
{
	struct gale_next_hop *hop = next_hop_lookup(node_index);

	return hop && !(family == FAMILY_L2 && hop->reach == GALE_HOP_NO_L2);
}

static __always_inline struct gale_silence *silence_lookup(__u32 node_index)
{
	return bpf_map_lookup_elem(&node_silence, &node_index);
}

/* Notes a SYN that goes to a node, unless the node has just answered another one. Its client and its flow set a bit each. */
static __always_inline void silence_note_syn(const struct packet *packet, __u32 node_index, __u32 now_ms)
{
	struct gale_silence *silence = silence_lookup(node_index);
	__u32 client, flow;
	__u64 hash;

	if (!silence || is_explaining() || ms_since_event(silence->answered_ms, now_ms) < SILENCE_GRAIN_MS)
		return;
	hash = hash_address(0, &packet->key.source);
	client = 1u << (hash >> 59);
	flow = 1u << (hash_word(hash, packet->key.source_port) >> 59);
	if (!silence->clients || ms_since_event(silence->asked_ms, now_ms) >= SILENCE_PAUSE_MS) {
		silence->since_ms = now_ms;
		silence->asked_ms = now_ms;
		silence->flows = flow;
		silence->clients = client;
		return;
	}
	if (!(silence->flows & flow))
		silence->flows |= flow;
	if (!(silence->clients & client))
		silence->clients |= client;
	if (ms_since_event(silence->asked_ms, now_ms) >= SILENCE_GRAIN_MS)
		silence->asked_ms = now_ms;
}

/*
 * The same for the packet in opening.
 * Reads opening->packet.
 */
__attribute__((noinline)) int silence_note_syn_global(__u32 node_index)
{
	struct flow_opening *opening = flow_opening();

	if (opening)
		silence_note_syn(&opening->packet, node_index, clock_ms());
	return 0;
}

static __always_inline __u32 silence_debt(const struct gale_silence *silence, __u32 now_ms)
{
	__u16 ticks = silence->debt_until - (now_ms >> DEBT_TICK_SHIFT);

	return ticks < 2 * DEBT_MAX ? ticks : 0;
}

/* Adds the silence that ends now to a node's debt. */
static __always_inline void silence_add_debt(struct gale_silence *silence, __u32 waited_ms, __u32 now_ms)
{
	__u32 silent_ms = ms_since_event(silence->since_ms, now_ms), debt;

	if (silent_ms < AVOID_AFTER_MS)
		return;
	debt = silence_debt(silence, now_ms) + ((silent_ms < AVOID_MAX_MS ? silent_ms : AVOID_MAX_MS) >> DEBT_COST_SHIFT) + 1;
	if (waited_ms >= AVOID_AFTER_MS)
		debt += DEBT_LATE;
	silence->debt_until = (now_ms >> DEBT_TICK_SHIFT) + (debt < DEBT_MAX ? debt : DEBT_MAX);
}

/* Notes that a node has accepted a connection to a service. waited_ms: how long that has taken, or 0 if it is unknown. */
__attribute__((noinline)) int silence_end(__u32 node_index, __u32 service_id, __u32 waited_ms)
{
	struct gale_silence *silence = silence_lookup(node_index);
	__u32 now_ms = clock_ms();

	if (!silence || is_explaining())
		return 0;
	if (silence->clients) {
		silence_add_debt(silence, waited_ms, now_ms);
		silence->clients = 0;
	}
	if (silence->refused_service == service_id + 1)
		silence->refused_service = 0;
	if (ms_since_event(silence->answered_ms, now_ms) >= SILENCE_GRAIN_MS)
		silence->answered_ms = now_ms;
	return 0;
}

static __always_inline void silence_note_refusal(__u32 node_index, __u32 service_id, __u32 now_ms)
{
	struct gale_silence *silence = silence_lookup(node_index);

	if (silence && !is_explaining()) {
		silence->refused_ms = now_ms;
		silence->refused_service = service_id + 1;
	}
}

/*
 * Whether a node has left SYNs unanswered for so long, and nobody's was answered since. It needs no ms_since: a SYN from a moment ahead
 * only makes another node the first choice.
 */
static __always_inline bool is_silent(const struct gale_silence *silence, __u32 now_ms, __u32 for_ms)
{
	return silence->clients && (__u32)(now_ms - silence->since_ms) >= for_ms && (__u32)(now_ms - silence->asked_ms) < SILENCE_PAUSE_MS;
}

static __always_inline bool is_refusing(const struct gale_silence *silence, __u32 now_ms, __u32 service_id)
{
	return silence->refused_service == service_id + 1 && (__u32)(now_ms - silence->refused_ms) < SILENCE_PAUSE_MS;
}

/* Whether first SYNs of a service avoid a node. A node that has refused its last SYN is not silent, so other services go on using it. */
static __always_inline bool is_avoided(const struct gale_silence *silence, __u32 now_ms, __u32 service_id)
{
	__u32 silent_ms = ms_since_event(silence->since_ms, now_ms), asked_ms, refused_ms;

	if (!silence->clients || silent_ms >= AVOID_MAX_MS || silence_debt(silence, now_ms) >= DEBT_ALLOWED)
		return false;
	asked_ms = ms_since_event(silence->asked_ms, now_ms);
	refused_ms = ms_since_event(silence->refused_ms, now_ms);
	if (silence->refused_service && refused_ms <= asked_ms)
		return silence->refused_service == service_id + 1 && refused_ms < AVOID_REFUSING_MS;
	return silence->flows & (silence->flows - 1) && silent_ms >= AVOID_AFTER_MS && asked_ms < AVOID_SILENT_MS;
}

static __always_inline int_bool is_exhausted(const struct gale_silence *silence, __u32 now_ms)
{
	return silence->exhausted_ms && (__u32)(now_ms - silence->exhausted_ms) < EXHAUSTED_MS;
}

/* Notes that a new flow has found no source port towards a node. */
__attribute__((noinline)) int silence_note_exhausted(__u32 node_index)
{
	struct gale_silence *silence = silence_lookup(node_index);

	if (silence && !is_explaining())
		silence->exhausted_ms = clock_ms();
	return 0;
}

/* Whether the SYNs of a service with L4 avoid nodes. Clients that must keep their node do not leave it on a suspicion. */
static __always_inline bool service_avoids(const struct gale_service *service)
{
	return service->hash != GALE_HASH_SOURCE && !(service->extras & GALE_EXTRA_PERSISTENCE);
}

/* Returns the enum node_doubt of a node for a service, apart from DOUBT_FULL. service_id may have OTHER_AVOIDS. */
__attribute__((noinline)) int node_doubt(__u32 node_index, __u32 service_id, __u32 family)
{
	struct gale_silence *silence = silence_lookup(node_index);
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);
	__u32 now_ms = clock_ms(), refused_ms;

	if (!node || !silence)
		return DOUBT_UNFIT;
	if (!node_accepts(node, node->generation) || !node_is_reached(node_index, family))
		return DOUBT_UNFIT;
	if (family < FAMILY_ANY && address_is_ipv4(&node->address) != (family == FAMILY_IPV4))
		return DOUBT_UNFIT;
	refused_ms = ms_since_event(silence->refused_ms, now_ms);
	if (silence->refused_service == (__u16)service_id + 1 && refused_ms < SILENCE_PAUSE_MS)
		return DOUBT_REFUSES_NOW - refused_ms;
	if (is_silent(silence, now_ms, SYN_REPEAT_MS) || is_exhausted(silence, now_ms))
		return DOUBT_SILENT;
	return service_id & OTHER_AVOIDS && is_avoided(silence, now_ms, (__u16)service_id) ? DOUBT_AVOIDED : DOUBT_NONE;
}

/*
 * Returns the first node of a ring with the least doubt, other than the one that is left, or -1. Read the result with the three functions
 * below. The best one is kept without branches, like in least_choose.
 */
__attribute__((noinline)) int ring_choose_other(__u32 ring_number, __u32 hash, __u32 left, __u32 service_id, __u32 family)
{
	__u64 best = (__u64)DOUBT_UNFIT << 32, doubt, difference;
	int node_index;

#pragma clang loop unroll(disable)
	for (__u32 attempt = 0; attempt < OTHER_TRIES_MAX; attempt++) {
		hash = hash_word(hash, attempt) >> 32;
		node_index = ring_lookup(ring_number, ring_slot(hash));
		if (node_index < 0)
			return -1;
		if (node_index == left)
			continue;
		doubt = (__u32)node_doubt(node_index, service_id, family);
		/* Not in node_doubt, so that their stacks do not add up. */
		if (doubt == DOUBT_NONE && family < FAMILY_ANY && node_is_full(node_index, 0))
			doubt = DOUBT_FULL;
		if (doubt == DOUBT_NONE)
			return node_index;
		difference = (doubt << 32 | attempt << OTHER_DOUBT_SHIFT | node_index) - best;
		barrier_var(difference);
		doubt = difference >> 63;
		barrier_var(doubt);
		best += difference * doubt;
	}
	return best >> 32 == DOUBT_UNFIT ? -1 : (int)(best >> 32 << OTHER_DOUBT_SHIFT | (__u16)best);
}

static __always_inline int other_node(int other)
{
	return (__u16)other;
}

static __always_inline __u32 other_doubt(int other)
{
	return other >> OTHER_DOUBT_SHIFT;
}

static __always_inline bool other_is_doubtful(int other)
{
	return other_doubt(other) >= DOUBT_REFUSING;
}

/* Calls ring_choose_other for a client's packet to a service with NAT. */
static __always_inline int choose_other(const struct gale_flow_key *key, const struct gale_service *service,
					const struct gale_config *settings, __u32 left)
{
	return ring_choose_other(service->ring, hash_choice(key, service, settings->hash_seed), left,
				 service->service_id | (service_avoids(service) ? OTHER_AVOIDS : 0),
				 address_is_ipv4(&key->source) ? FAMILY_IPV4 : FAMILY_IPV6);
}

/* Whether a node has room for a new flow, and whether it answers. */
enum node_room { ROOM_NO = 0, ROOM_BUT_SILENT = 1, ROOM_YES = 2 };

__attribute__((noinline)) int node_room(__u32 node_index, __u32 ipv6)
{
	struct gale_silence *silence = silence_lookup(node_index);
	struct gale_node *node = bpf_map_lookup_elem(&nodes, &node_index);
	__u32 now_ms;

	if (!node || !silence)
		return ROOM_NO;
	if (!node_accepts(node, node->generation) || address_is_ipv4(&node->address) == !!ipv6)
		return ROOM_NO;
	if (!next_hop_lookup(node_index) || node_is_full(node_index, 0))
		return ROOM_NO;
	now_ms = clock_ms();
	return is_silent(silence, now_ms, SYN_REPEAT_MS) || is_exhausted(silence, now_ms) ? ROOM_BUT_SILENT : ROOM_YES;
}

/* Returns a node for a new flow whose own node is full, or -1 if no other was found. */
__attribute__((noinline)) int ring_choose_free(__u32 ring_number, __u32 hash, __u32 ipv6)
{
	__u32 second = clock_ms() >> 10;
	int node_index, room, silent = -1;

#pragma clang loop unroll(disable)
	for (int attempt = 0; attempt < FREE_TRIES_MAX; attempt++) {
		hash = hash_word(hash, attempt < FREE_TRIES_SAME ? attempt : second) >> 32;
		node_index = ring_lookup(ring_number, ring_slot(hash));
		room = node_index < 0 ? ROOM_NO : node_room(node_index, ipv6);
		if (room == ROOM_YES)
			return node_index;
		if (room != ROOM_NO)
			silent = node_index;
	}
	return silent;
}

/*
 * Returns where a repeated SYN goes that no node has answered, or -1 to leave it with its node. If that node answers others, the SYN or its
 * answer was lost. Then the SYN goes to no doubtful node, and with hash = "source" or persistence to no other node at all.
 */
static __always_inline int syn_successor(const struct packet *packet, const struct gale_service *service,
					 const struct gale_config *settings, const struct gale_flow *flow, __u32 now_ms)
{
	__u32 repeat_ms = flow->node_progress & (SYN_OTHER_REPLY | PORT_DISPUTED) ? SYN_OTHER_REPLY_MS : SYN_REPEAT_MS;
	struct gale_silence *silence;
	int other, answers = 0;

	if (!(flow->syn_status & SYN_REFUSED)) {
		if (ms_since(flow->created_ms, now_ms) < repeat_ms)
			return -1;
		silence = silence_lookup(flow->node_index);
		answers =
		    silence && silence->answered_ms && silence->answered_ms - flow->created_ms <= now_ms - flow->created_ms + SKEW_MAX_MS;
		if (service->hash == GALE_HASH_SOURCE && answers)
			return -1;
		if (service->extras & GALE_EXTRA_PERSISTENCE && (answers || ms_since(flow->created_ms, now_ms) < SYN_PERSISTENT_MS))
			return -1;
	}
	other = choose_other(&packet->key, service, settings, flow->node_index);
	return other < 0 || (answers && other_is_doubtful(other)) ? -1 : other_node(other);
}

/*
 * Returns the node for a SYN in L2 and L3, where replies do not pass this replica. It sees only whether clients go on to use their
 * connections. If a living node's answer was lost, the repeated SYN must reach the same node, which repeats its answer too: with half a
 * connection to each of two nodes, the client would be reset. So the SYN goes elsewhere only if the node has answered none of several
 * clients, or does not answer ARP. current is the node in the ring. known_node got the flow's last SYN, or is NODE_UNKNOWN.
 * Reads opening->service.
 */
__attribute__((noinline)) int syn_node(__u32 ring_number, __u32 family, __u32 hash, __u32 known_node, __u32 current)
{
	int other, known_answers, is_resolved = !!next_hop_lookup(current);
	struct flow_opening *opening = flow_opening();
	struct gale_silence *silence;
	__u32 now_ms = clock_ms();

	silence = silence_lookup(current);
	if (!silence || !opening)
		return current;
	if (is_resolved) {
		if (known_node == NODE_UNKNOWN || !is_silent(silence, now_ms, DEAD_MS) || __builtin_popcount(silence->flows) < DEAD_FLOWS)
			return current;
		/* It has moved already. But known_node may also be that of an earlier connection, and have left the ring. */
		silence = silence_lookup(known_node);
		known_answers = known_node != current && silence && !is_silent(silence, now_ms, SYN_REPEAT_MS);
		if (known_answers && node_is_reached(known_node, family) && !ring_lacks(ring_number, known_node))
			return known_node;
	}
	other = ring_choose_other(ring_number, hash, current, opening->service.service_id, family);
	return other < 0 || (is_resolved && other_is_doubtful(other)) ? current : other_node(other);
}

#endif
