/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Runs before the program under test in each repeat of a test run, because the kernel passes each repeat the frame as the previous one left
 * it. Restores the frame and its headers from the template, as the next flow, and then tail-calls the program.
 */
#include <linux/bpf.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>
#include "cell.h"

const volatile struct cell cell SEC(".rodata.cell") = {};

/* The counters of the two CPUs are in cache lines of their own. */
__u64 counters[2][16] SEC(".data.counters") = {};
__u64 due_ns SEC(".data.due") = 0;
__u64 now_ns SEC(".data.due") = 0;

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, ANSWERS_MAX);
	__type(key, __u32);
	__type(value, struct ends);
} answers SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} under_test SEC(".maps");

static __always_inline __u16 checksum(__u32 sum)
{
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return ~sum;
}

/* Reads volatile words. Otherwise the compiler would assume that the section contains only zeros, as before loading. */
static __always_inline void write_template(void *data, __u32 length)
{
	const volatile __u64 *from = (const volatile __u64 *)cell.template;
	__u64 *to = data;

#pragma clang loop unroll(full)
	for (__u32 n = 0; n < length / sizeof(*to); n++)
		to[n] = from[n];
}

static __always_inline __u32 next_flow(void)
{
	__u32 lane;

	if (cell.flow_count)
		return counters[0][0]++ * cell.flow_step % cell.flow_count;
	if (!cell.is_shared)
		return (counters[0][0]++ * cell.flow_step) & cell.flow_mask;
	lane = bpf_get_smp_processor_id() & 1;
	return ((2 * counters[lane][0]++ + lane) * cell.flow_step) & cell.flow_mask;
}

/* The exact clock spreads the packets evenly. A flood that is behind its time does not pay for it. */
static __always_inline int is_due(void)
{
	if (now_ns <= due_ns)
		now_ns = bpf_ktime_get_ns();
	if (now_ns < due_ns)
		return 0;
	due_ns = (due_ns ? due_ns : now_ns) + cell.gap_ns;
	return 1;
}

/* The checksums stay wrong. The program under test only updates them. */
SEC("tc")
int reset_answer(struct __sk_buff *skb)
{
	void *data = (void *)(long)skb->data;
	__u32 flow = counters[0][0]++ & cell.flow_mask;
	struct ends *answer = bpf_map_lookup_elem(&answers, &flow);

	if (!answer || data + TEMPLATE_SHORT > (void *)(long)skb->data_end)
		return 0;
	write_template(data, TEMPLATE_SHORT);
	__builtin_memcpy(data + ENDS_AT, answer, sizeof(*answer));
	bpf_tail_call(skb, &under_test, 0);
	return 0;
}

SEC("xdp")
int reset_and_call(struct xdp_md *ctx)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	long grown = end - data;
	__u32 flow, source, port;

	if (cell.gap_ns && !is_due())
		return XDP_DROP;
	asm volatile("" : "+r"(grown)); /* no pointer arithmetic from here on */
	grown -= cell.length;
	/* Encapsulation adds to the head of a frame, and a refusal cuts its tail. */
	if (grown && (grown > 0 ? bpf_xdp_adjust_head(ctx, (int)grown) : bpf_xdp_adjust_tail(ctx, (int)-grown)))
		return XDP_ABORTED;
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	if (cell.length == TEMPLATE_SHORT) {
		if (data + TEMPLATE_SHORT > end)
			return XDP_ABORTED;
		write_template(data, TEMPLATE_SHORT);
	} else {
		if (data + TEMPLATE_LONG > end)
			return XDP_ABORTED;
		write_template(data, TEMPLATE_LONG);
	}
	flow = next_flow();
	source = cell.has_many_clients ? flow : flow >> FLOW_PORT_BITS;
	port = FLOW_PORT_FIRST + (flow & ((1 << FLOW_PORT_BITS) - 1));
	*(__be16 *)(data + cell.source_at) = bpf_htons(source);
	*(__be16 *)(data + cell.port_at) = bpf_htons(port);
	if (cell.ip_check_at)
		*(__be16 *)(data + cell.ip_check_at) = bpf_htons(checksum(cell.ip_sum + source));
	*(__be16 *)(data + cell.l4_check_at) = bpf_htons(checksum(cell.l4_sum + source + port));
	bpf_tail_call(ctx, &under_test, 0);
	return XDP_ABORTED;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
