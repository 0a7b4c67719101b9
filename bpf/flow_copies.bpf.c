/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Inserts copies of other replicas' flows, so that this one can continue them. Loaded only if replicas copy their flows, and not attached:
 * user space fills the map copies and runs gale_copy once for each (BPF_PROG_TEST_RUN). It is a program for TC because each test-run of one
 * for XDP patches the kernel's code, for which all processors are interrupted.
 */
#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>
#include "flows/restore.h"

const volatile struct gale_options options SEC(".rodata.options") = {};

enum {
	COPIES_MAX = 1024,
	COPY_KEPT_MS = COPY_AHEAD_MS, /* The other replica reports each flow every 30 s. Until then a copy does not expire */
};

_Static_assert(COPY_KEPT_MS < AHEAD_MAX_MS, "a time stamp that is further ahead is an old one");

/* Value of copies: a flow of another replica that is to be inserted, updated or deleted. */
struct gale_copy {
	struct gale_flow_key key; /* of the client's packets */
	struct gale_flow flow;	  /* without checksum differences. State 0: delete the copy if it still has the number */
	__u16 copied;		  /* see gale_flow_slot. 0: the other replica does not have the source address, but has seen packets */
	__u8 proxy;		  /* enum gale_flow_proxy */
	__u8 has_cookie;	  /* 1: it began with a SYN cookie */
	__u32 proxy_start;	  /* see gale_proxy_starts */
	struct gale_cookie_flow cookie;
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, COPIES_MAX);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_copy);
} copies SEC(".maps");

/* Value of copying: the progress through copies. User space sets it to zero, and runs gale_copy until next is past the last copy. */
struct gale_copying {
	__u64 next;
	__u64 added;
	__u64 updated;
	__u64 refused; /* connections for which there was no room, or whose port another flow has */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct gale_copying);
} copying SEC(".maps");

static __always_inline bool state_is_over(__u8 state)
{
	return state == GALE_FLOW_TIME_WAIT || state == GALE_FLOW_CLOSED;
}

/* Its client may be forged. So it stays half-open here too, and replaces an open flow only if it began later. */
static __always_inline bool copy_is_handshake(const struct gale_copy *copy)
{
	return copy->flow.state == GALE_FLOW_SYN_RECEIVED;
}

/* By how much a flow has begun later than another one. All flows whose age is unknown count as equally old. */
static __always_inline __s64 begun_later_ms(__u32 created_ms, __u32 other_ms, __u32 now_ms)
{
	__u32 age = now_ms + AHEAD_MAX_MS - created_ms, other_age = now_ms + AHEAD_MAX_MS - other_ms;

	return (__s64)(other_age < AGE_MAX_MS ? other_age : AGE_MAX_MS) - (age < AGE_MAX_MS ? age : AGE_MAX_MS);
}

/*
 * Whether a flow that has begun later than one that GaleLB has ended is another connection. Taking a FIN back makes a connection younger
 * too, but that one has begun before the end.
 */
static __always_inline bool begun_after_end(__u32 created_ms, __u32 ended_ms, __u32 now_ms)
{
	return begun_later_ms(created_ms, ended_ms, now_ms) > -REOPENED_MS;
}

/* state: that of the flow here, which may have ended although the report does not say so. */
static __always_inline __u32 copy_last_seen(const struct gale_copy *copy, __u8 state)
{
	bool is_open = !state_is_over(state) && !state_is_half_open(state);

	return copy->flow.last_seen_ms + (copy->copied && is_open ? COPY_KEPT_MS : 0);
}

/*
 * The time stamp of a flow after a report. A connection keeps the time of a later packet that only this replica has seen, because the other
 * one asks for it before it ends the connection as idle.
 */
static __always_inline __u32 copy_merge_seen(const struct gale_copy *copy, const struct gale_flow_slot *slot, __u32 now_ms)
{
	__u32 here_ms = slot_seen_ms(slot);
	int is_open = slot->state == GALE_FLOW_ESTABLISHED || slot->state == GALE_FLOW_FIN;
	int is_later = (__s32)(here_ms - copy->flow.last_seen_ms) > 0 && (__s32)(here_ms - now_ms) < LAST_SEEN_GRAIN_MS;

	return copy->copied && is_open && is_later ? here_ms + COPY_KEPT_MS : copy_last_seen(copy, slot->state);
}

/* Whether the owner of a flow has seen no packet since the last one here. Its time stamp is rounded twice. */
static __always_inline bool copy_misses_packets(const struct gale_copy *copy, const struct gale_flow_slot *slot)
{
	if (!copy->copied || slot->copied)
		return false;
	return (__s32)(slot->last_seen_ms - copy->flow.last_seen_ms) > 2 * LAST_SEEN_GRAIN_MS;
}

/*
 * Whether a copy replaces another flow of its client at the same port. The later one counts. But a brief exchange is never copied, so after
 * two moves a client may be back in an earlier flow, also if the later one has ended. A report rounds the time of its last datagram down.
 */
static __always_inline bool copy_replaces(const struct gale_copy *copy, const struct gale_flow *found)
{
	bool may_yield = copy->key.protocol == IPPROTO_UDP && found->state != GALE_FLOW_UDP;

	if (may_yield && (__s32)(found->last_seen_ms - copy->flow.last_seen_ms) < LAST_SEEN_GRAIN_MS)
		return true;
	return begun_later_ms(copy->flow.created_ms, found->created_ms, clock_ms()) >= 0;
}

/* Whether the flow that was found by its node's key has the client of the copy. */
static __always_inline int_bool has_client(const struct gale_flow *found, const struct gale_flow_key *key)
{
	int has_addresses = address_equal(&found->destination, &key->source) && address_equal(&found->source, &key->destination);

	return has_addresses && found->destination_port == key->source_port && found->source_port == key->destination_port;
}

/* Whether the owner of a closed flow has taken the node's reset back. Only the client's is left, which only its segments can disprove. */
static __always_inline bool copy_drops_node_reset(const struct gale_flow_slot *slot, const struct gale_copy *copy)
{
	return copy->copied && !copy->flow.fin_node && slot->fin_node & FIN_IMPLIED;
}

/* Whether the sender of a copy has not known the end of the flow here. is_news: this replica has yet to report a change. */
static __always_inline bool copy_misses_end(const struct gale_flow_slot *slot, const struct gale_copy *copy, int is_later, int is_news)
{
	bool is_reset_by_node = (slot->fin_client | slot->fin_node) & FIN_IMPLIED;

	/* Any other state may be that of a new connection. */
	if (copy->flow.state != GALE_FLOW_FIN)
		return false;
	if (is_news)
		return true;
	/* Only the owner sees whether the node goes on after its reset. */
	if (!copy->copied)
		return is_reset_by_node;
	/* The client's reset has come here after the owner's last report, and the owner has taken nothing back. */
	return !is_reset_by_node && !slot->copied && !is_later;
}

/* Whether a copy is a new connection at the same ports, or one that has gone on after a stray FIN or reset (slot_resume). */
static __always_inline bool copy_reopens(const struct gale_flow_slot *slot, const struct gale_copy *copy, int is_later, int is_news)
{
	if (copy_is_handshake(copy))
		return state_is_over(slot->state) && is_later;
	/* A report does not say which FINs a reset only implies. Taking them over would keep the flow closed after a stray reset. */
	if (slot->state == GALE_FLOW_CLOSED && copy->flow.state == GALE_FLOW_CLOSED)
		return copy_drops_node_reset(slot, copy);
	if (state_is_over(slot->state) && copy_misses_end(slot, copy, is_later, is_news))
		return false;
	if (state_is_over(slot->state) && is_later)
		return true;
	/* A replica that sees only the client's packets has yet to learn of the node's FIN or reset. */
	if (!copy->copied && slot->fin_node && !copy->flow.fin_node)
		return false;
	if (slot->state == GALE_FLOW_FIN)
		return is_later;
	if (slot->state != GALE_FLOW_CLOSED || state_is_over(copy->flow.state))
		return false;
	/* Without a later packet, the owner cannot have taken the reset back. Its report has crossed the one from here. */
	return !is_news && !copy_misses_packets(copy, slot);
}

/* Whether the owner of a flow only repeats a reset of the client, whose later segment has come here. */
static __always_inline bool copy_repeats_reset(const struct gale_flow_slot *slot, const struct gale_copy *copy, __u32 how, int is_news)
{
	if (!copy->copied || !is_news)
		return false;
	return how == CLOSE_RESET && slot->state == GALE_FLOW_ESTABLISHED;
}

/*
 * Why the flow in args->record has ended by a report. None if the other replica has written the record, because it had the source address
 * until a moment ago: it says so, or it has seen a FIN or reset of the node that this one has not.
 */
static __always_inline enum gale_log_cause copy_cause(const struct flow_args *args, const struct gale_copy *copy)
{
	if (copy->copied)
		return GALE_CAUSE_NONE;
	if (copy->flow.node_generation == GALE_GENERATION_ENDED)
		return GALE_CAUSE_ENDED;
	if (copy->flow.fin_node && !args->record.flow.fin_node)
		return GALE_CAUSE_NONE;
	return copy->flow.state == GALE_FLOW_CLOSED ? GALE_CAUSE_CLIENT_RESET : GALE_CAUSE_CLOSED;
}

/*
 * Takes over the cookie of a report. It changes only with another connection at the same ports, which has none. Only the owner sees the
 * node accept that one.
 */
static __always_inline void copy_cookie(struct gale_flow_slot *slot, struct gale_cookie_flow *cookie, const struct gale_copy *copy)
{
	if (!copy->has_cookie)
		slot->traits &= ~GALE_FLOW_COOKIE;
	else if (slot->traits & GALE_FLOW_COOKIE && copy->cookie.has_node_spoken)
		cookie->has_node_spoken = 1;
}

/*
 * Updates the flow that was found. Packets of one side may come here and those of the other side there, so what either has closed stays
 * closed. -ENOENT if the slot has another flow by now, or the client another one at the same port.
 */
static __always_inline int copy_update(struct flow_args *args, const struct gale_copy *copy)
{
	const struct gale_flow *flow = &copy->flow;
	__u32 slot_number = args->slot, number = slot_number >> SLOT_BITS;
	struct flow_lock *lock = flow_lock(number);
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);
	struct gale_cookie_flow *cookie = cookie_flow(slot_number);
	enum gale_port_mark mark = GALE_PORT_HELD;
	int logs;
	struct gale_flow_slot *slot;
	__u32 how = 0, now_ms = clock_ms(), last_seen_ms, *start, *changes = bpf_map_lookup_elem(&flow_changes, &number);
	int error = 0, is_later, is_news;
	__s64 later_ms;
	__u16 disputed = 0;

	if (!lock || !set)
		return -EINVAL;
	if (!changes || !cookie)
		return -EINVAL;
	if (copy->key.protocol == IPPROTO_TCP)
		how = (flow->fin_client ? CLOSE_CLIENT_FIN : 0) | (flow->fin_node ? CLOSE_NODE_FIN : 0) |
		      (flow->state == GALE_FLOW_CLOSED ? CLOSE_RESET : 0);
	slot = slot_at(set, slot_number);
	logs = slot_is_logged(slot) && log_read_slot(FLOW_ARGS_SWEEP, 0);
	bpf_spin_lock(&lock->lock);
	if (logs) {
		logs = slot_is_open(slot);
		args->record.flow.node_progress = slot->node_progress;
	}
	later_ms = begun_later_ms(flow->created_ms, slot->created_ms, now_ms);
	is_later = later_ms >= REOPENED_MS;
	is_news = *changes >> (slot_number & SLOT_MASK) & 1;
	if (slot->version != args->version || slot->traits & GALE_FLOW_REPLACED) {
		error = -ENOENT;
	} else if (flow->node_generation == GALE_GENERATION_ENDED) {
		/* Unless the report is about an earlier connection at the same ports. */
		if (later_ms > -REOPENED_MS || !begun_after_end(slot->created_ms, flow->last_seen_ms, now_ms)) {
			slot->node_generation = GALE_GENERATION_ENDED;
			slot_close(slot, CLOSE_NODE_RESET);
		}
	} else if (slot->node_generation == GALE_GENERATION_ENDED &&
		   !(is_later && begun_after_end(flow->created_ms, slot_seen_ms(slot), now_ms))) {
		/* The other replica has yet to learn that the connection was ended. */
	} else if (state_is_half_open(slot->state) || copy_reopens(slot, copy, is_later, is_news)) {
		/* A report from here may have crossed this one, and closed the flow at its sender. */
		if (is_later && !copy->copied)
			*changes |= 1u << (slot_number & SLOT_MASK);
		/* A reset that has passed here may have closed the flow at its owner since the owner sent this report. */
		if (slot->state == GALE_FLOW_CLOSED && !slot->copied)
			disputed = GALE_COPY_DISPUTED;
		/* The time stamp of a handshake is not ahead, as that of an open copy must be. */
		if (state_is_half_open(slot->state) && !copy->copied)
			slot->copied = 0;
		slot->state = flow->state;
		slot->node_generation = flow->node_generation;
		slot->client_progress = flow->client_progress;
		slot->node_progress = flow->node_progress;
		slot->created_ms = flow->created_ms;
		/* Only the node, whose packets go to the owner, can show that it still has the connection that got the header. */
		slot->proxy = copy->proxy | (copy->copied ? 0 : slot->proxy & GALE_PROXY_DOUBTED);
	} else if (how && !copy_repeats_reset(slot, copy, how, is_news)) {
		slot_close(slot, how);
		/* The other replica has taken a FIN back before it was reported. Its next report must not take this one back. */
		if (is_later)
			slot->created_ms = flow->created_ms;
		if (how & CLOSE_RESET && slot->proxy)
			slot->proxy |= GALE_PROXY_DOUBTED;
	} else if (is_later && slot->state == GALE_FLOW_ESTABLISHED) {
		/* The other replica has taken a FIN back before it was reported. With another start, it would ignore an end from here. */
		slot->created_ms = flow->created_ms;
	}
	if (!error) {
		slot->proxy |= copy->proxy;
		if (copy->copied && later_ms > -REOPENED_MS)
			copy_cookie(slot, cookie, copy);
		if (slot->state == GALE_FLOW_UDP && copy_misses_packets(copy, slot))
			*changes |= 1u << (slot_number & SLOT_MASK);
		last_seen_ms = copy_merge_seen(copy, slot, now_ms);
		/* The time stamp of a copy is ahead, and must not stay so when the flow has ended. */
		if ((slot->copied && copy->copied) || (__s32)(last_seen_ms - slot->last_seen_ms) > 0)
			slot->last_seen_ms = last_seen_ms;
		cpu_fence();
		if (copy->copied)
			slot->copied = copy->copied | disputed;
		*mark_at(set->rank, slot_number) = flow_rank(slot_keeping_state(slot), slot->last_seen_ms);
		mark = port_mark(slot_keeping_state(slot));
	}
	logs = logs && !error && !slot_is_open(slot);
	bpf_spin_unlock(&lock->lock);
	if (logs)
		log_flow(FLOW_ARGS_SWEEP, copy_cause(args, copy), ORIGIN_COPY);
	start = proxy_start(slot_number);
	if (start && !error && copy->proxy)
		*start = copy->proxy_start;
	return error ? error : port_set(args, mark);
}

/* Whether the owner reports a cookie that the flow which was found has not. That is another connection, although at the same ports. */
static __always_inline bool copy_has_other_cookie(const struct flow_args *args, const struct gale_copy *copy)
{
	struct gale_cookie_flow *cookie = cookie_flow(args->slot);

	if (!copy->has_cookie || !copy->copied || !cookie)
		return false;
	return !args->has_cookie || cookie->cookie != copy->cookie.cookie;
}

/* Deletes the flow that was found, if it is still the copy with this number. */
static __always_inline int copy_delete(const struct flow_args *args, __u16 copied)
{
	__u32 slot_number = args->slot, number = slot_number >> SLOT_BITS;
	struct gale_flow_set *set = bpf_map_lookup_elem(&flow_table, &number);

	if (!set || slot_at(set, slot_number)->copied != copied)
		return -ENOENT;
	return flow_delete(FLOW_ARGS_SWEEP, GALE_CAUSE_NONE);
}

/* Whether this replica has ended the connections of the copy's service to its node. The other replica may not know that yet. */
static __always_inline bool copy_has_departed(const struct gale_copy *copy)
{
	struct gale_node *node = node_lookup(copy->flow.node_index);

	if (!node || !(node->flags & GALE_NODE_DEPARTED))
		return false;
	return node->generation == copy->flow.node_generation && node_has_departed(node, copy->flow.service_id);
}

SEC("tc")
int gale_copy(struct __sk_buff *skb)
{
	struct flow_args *args = flow_args(FLOW_ARGS_SWEEP);
	struct gale_copying *counts;
	struct gale_copy *copy;
	__u32 zero = 0, number;
	__s64 later_ms;

	counts = bpf_map_lookup_elem(&copying, &zero);
	if (!counts || !args)
		return 0;
	number = counts->next;
	copy = bpf_map_lookup_elem(&copies, &number);
	if (!copy)
		return 0;
	counts->next++;

	flow_reverse_key(&copy->flow, copy->key.protocol, &args->key);
	if (flow_find_reverse_global(FLOW_ARGS_SWEEP) >= 0) {
		if (copy->flow.state == GALE_FLOW_NONE) {
			if (has_client(&args->found, &copy->key))
				copy_delete(args, copy->copied);
			return 0;
		}
		if (has_client(&args->found, &copy->key) && !copy_has_other_cookie(args, copy) && !copy_update(args, copy)) {
			counts->updated++;
			return 0;
		}
		/* An ended flow displaces none. */
		if (state_is_over(copy->flow.state))
			return 0;
		/* The UDP client has another flow now, which the other replica will soon know. This one keeps its port. */
		if (has_client(&args->found, &copy->key) && copy->key.protocol == IPPROTO_UDP)
			return 0;
		/* The other replica has given this port to another flow. If that one is older, it does not know the present one yet. */
		later_ms = begun_later_ms(args->found.created_ms, copy->flow.created_ms, clock_ms());
		if (later_ms >= REOPENED_MS)
			return 0;
		/* A handshake stays in its slot after it has lost its port, which can be sooner than that. */
		if (later_ms >= 0 && copy_is_handshake(copy))
			return 0;
		flow_delete(FLOW_ARGS_SWEEP, GALE_CAUSE_NONE);
	}
	if (copy->flow.state == GALE_FLOW_NONE || state_is_over(copy->flow.state) || copy_has_departed(copy))
		return 0;

	args->key = copy->key;
	if (flow_find_global(FLOW_ARGS_SWEEP) >= 0) {
		if (!copy_replaces(copy, &args->found))
			return 0;
		flow_delete(FLOW_ARGS_SWEEP, GALE_CAUSE_EVICTED);
	}
	args->flow = copy->flow;
	args->flow.last_seen_ms = copy_last_seen(copy, copy->flow.state);
	args->flow.direction = copy->proxy;
	args->restore.proxy_start = copy->proxy_start;
	args->restore.copied = copy->copied;
	flow_set_diffs(&args->key, &args->flow);
	args->cookie = copy->cookie;
	if (flow_restore(args, copy->has_cookie))
		counts->refused += !copy_is_handshake(copy);
	else
		counts->added++;
	return 0;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
