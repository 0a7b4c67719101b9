/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * All maps and programs of a replica, with the public side in XDP. Other files include this one, with the public side in TC or with
 * tracing.
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
#include <bpf/bpf_helpers.h>
#include "maps/layout.h"
#include "maps/maps.h"
#include "sides/private.h"
#include "sides/public.h"
#include "flows/sweep.h"

const volatile struct gale_options options SEC(".rodata.options") = {};

/* Brings into BTF the types that no map or program names, so that user space can compare its own. */
struct gale_enums {
	enum gale_limit limit;
	enum gale_route_limit route_limit;
	enum gale_flood_limit flood_limit;
	enum gale_tick_limit tick_limit;
	enum gale_forwarding forwarding;
	enum gale_hash hash;
	enum gale_refusal refusal;
	enum gale_node_flag node_flag;
	enum gale_service_flag service_flag;
	enum gale_service_extra service_extra;
	enum gale_next_hop_state next_hop_state;
	enum gale_next_hop_reach next_hop_reach;
	enum gale_config_flag config_flag;
	enum gale_flow_direction flow_direction;
	enum gale_flow_state flow_state;
	enum gale_flow_trait flow_trait;
	enum gale_flow_proxy flow_proxy;
	enum gale_port_mark port_mark;
	enum gale_end_mark end_mark;
	enum gale_end_result end_result;
	enum gale_reason reason;
	enum gale_trace_side trace_side;
	enum gale_lease_flag lease_flag;
	enum gale_xdp_ahead xdp_ahead;
	enum gale_log_limit log_limit;
	enum gale_log_cause log_cause;
	struct gale_end_request end_request;
	struct gale_traffic traffic;
};
const struct gale_enums gale_enums SEC(".rodata.enums") = {};

#ifdef GALE_PUBLIC_TC
SEC("tc")
int gale_tc_public(struct __sk_buff *ctx)
#else
SEC("xdp")
int gale_xdp_public(struct xdp_md *ctx)
#endif
{
	int verdict = public_shortcut(ctx);

	if (verdict != PUBLIC_CONTINUE)
		return verdict;
	trace_public_begin(ctx);
	verdict = public_packet(ctx);
	trace_public_end(ctx, verdict);
	return verdict;
}

SEC("xdp")
int gale_xdp_pass(struct xdp_md *ctx)
{
	return XDP_PASS;
}

/*
 * Not attached. User space runs it through BPF_PROG_TEST_RUN. Each test-run of a program for XDP patches the kernel's code, for which all
 * processors are interrupted, so it is one for TC.
 */
SEC("tc")
int gale_sweep(struct __sk_buff *skb)
{
	sweep_next();
	return 0;
}

/* Not attached either. Ends one flow. */
SEC("tc")
int gale_end(struct __sk_buff *skb)
{
	struct flow_args *args = flow_args(FLOW_ARGS_END);
	struct gale_end_request request;

	if (!args || bpf_skb_load_bytes(skb, sizeof(struct ethhdr), &request, sizeof(request)))
		return GALE_END_GONE;
	args->change.ends_idle = request.only_idle;
	return flow_end_requested(&request);
}

SEC("tc")
int gale_tc_private(struct __sk_buff *skb)
{
	int verdict;

	trace_private_begin(skb);
	verdict = private_packet(skb);
	/* TC_ACT_OK would hide the packet from the next programs, such as gale_tc_held or those of a network plugin. */
	if (verdict == TC_ACT_OK)
		verdict = TC_ACT_UNSPEC;
	trace_private_end(skb, verdict);
	return verdict;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
