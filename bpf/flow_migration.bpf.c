/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Moves flows to a table of another size. Loaded only by a start that changes the size, and not attached: user space runs the program
 * (BPF_PROG_TEST_RUN) over the whole former table while packets use the old or the new one.
 */
#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>
#include "flows/restore.h"

const volatile struct gale_options options SEC(".rodata.options") = {};

/*
 * Value of move: the progress of moving flows to this table. User space sets it to zero, and runs a program until next is past the last
 * slot.
 */
struct gale_move {
	__u64 next; /* as in gale_sweep */
	__u64 moved;
	__u64 lost; /* flows that did not fit into the new table */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct gale_move);
} move SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_flow_set);
} former_table SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_flow_addresses);
} former_addresses SEC(".maps");

/* With one element if the former process had none. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_proxy_starts);
} former_starts SEC(".maps");

/* Likewise. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_cookie_flows);
} former_cookies SEC(".maps");

/* Updates a flow that has already been moved, with what its packets have changed in the former table since then. */
static __always_inline void move_changes(const struct flow_args *args)
{
	const struct gale_flow *flow = &args->flow;
	__u32 how = (flow->fin_client ? CLOSE_CLIENT_FIN : 0) | (flow->fin_node ? CLOSE_NODE_FIN : 0) |
		    (flow->state == GALE_FLOW_CLOSED ? CLOSE_RESET : 0);

	if (!flow_is_half_open(flow))
		port_set(args, GALE_PORT_HELD);
	if (!flow_is_half_open(flow) || flow->state == GALE_FLOW_SYN_RECEIVED)
		flow_advance(FLOW_ARGS_SWEEP, flow->state, 0, flow->last_seen_ms);
	/* fin_client and fin_node are valid only in confirmed TCP flows. */
	if (how && args->key.protocol == IPPROTO_TCP && !flow_is_half_open(flow))
		flow_close(FLOW_ARGS_SWEEP, how);
}

/* A flow that was moved before its node answered lacks the node's numbers. They must be there before its state changes. */
static __always_inline void move_cookie(const struct flow_args *args)
{
	struct gale_cookie_flow *cookie = cookie_flow(args->slot);

	if (cookie && args->has_cookie && args->found.state == GALE_FLOW_SYN_SENT && args->flow.state != GALE_FLOW_SYN_SENT)
		*cookie = args->cookie;
	memory_fence();
}

/* Moves the flow in args. */
static __always_inline void move_flow(struct gale_move *counts, struct flow_args *args, bool has_cookie)
{
	if (flow_find_global(FLOW_ARGS_SWEEP) >= 0) {
		if (args->found.source_port != args->flow.source_port)
			return;
		if (has_cookie)
			move_cookie(args);
		move_changes(args);
	} else if (flow_restore(args, has_cookie)) {
		/* These flows may have lost their port to another one in the former table already. */
		counts->lost += !state_is_evictable(args->flow.state) && args->flow.state != GALE_FLOW_CLOSED;
	} else {
		counts->moved++;
	}
}

SEC("xdp")
int gale_move(struct xdp_md *ctx)
{
	struct flow_args *args = flow_args(FLOW_ARGS_SWEEP);
	struct gale_flow_addresses *addresses;
	struct gale_cookie_flows *cookies;
	struct gale_proxy_starts *starts;
	struct gale_flow_slot *slot;
	struct gale_flow_set *set;
	struct gale_move *counts;
	__u32 zero = 0, number, index, version;

	counts = bpf_map_lookup_elem(&move, &zero);
	if (!counts || !args)
		return XDP_DROP;
	number = counts->next >> SLOT_BITS;
	index = counts->next & SLOT_MASK;
	set = bpf_map_lookup_elem(&former_table, &number);
	addresses = bpf_map_lookup_elem(&former_addresses, &number);
	if (!set || !addresses)
		return XDP_DROP;
	counts->next++;
	if (index >= GALE_FLOW_SLOTS || !*mark_at(set->tag, index))
		return XDP_DROP;
	slot = slot_at(set, index);
	if (slot->traits & GALE_FLOW_REPLACED)
		return XDP_DROP;
	version = *(volatile __u32 *)&slot->version;
	memory_fence();
	slot_copy(slot, addresses, index, GALE_FLOW_FORWARD, &args->flow);
	slot_copy_key(slot, addresses, index, &args->key);
	starts = bpf_map_lookup_elem(&former_starts, &number);
	if (starts)
		args->restore.proxy_start = starts->first[index];
	memory_fence(); /* the state says whether the cookie's shift is valid */
	cookies = slot->traits & GALE_FLOW_COOKIE ? bpf_map_lookup_elem(&former_cookies, &number) : NULL;
	if (cookies)
		args->cookie = cookies->slot[index];
	memory_fence();
	if (!(version & 1) && version == *(volatile __u32 *)&slot->version)
		move_flow(counts, args, cookies);
	return XDP_DROP;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
