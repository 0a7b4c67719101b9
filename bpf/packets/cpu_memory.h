/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Variables that each CPU has for itself. They share a map, because a program can use only 64. Only the programs use it. */
#ifndef GALELB_CPU_MEMORY_H
#define GALELB_CPU_MEMORY_H

#include "packets/packet.h"

enum { PARSED_COUNT = 2, ERROR_BUCKETS = 256, RECENT_BITS = 10, ANSWER_BYTES = 1296 };

struct cpu_memory {
	struct packet parsed[PARSED_COUNT]; /* packets/parsed.h */

	/* forwarding/icmp_limit.h: the time up to which the errors of a bucket are used up, for unreachables and for too big. */
	__u32 errors_until_ms[2][ERROR_BUCKETS];

	/*
	 * forwarding/loop.h: hashes of forwarded packets, with the TTL in the lowest byte. A packet that returns has the same addresses and
	 * ports, so the NIC gives it to the same CPU.
	 */
	__u64 recent_packets[1 << RECENT_BITS];

	__u8 answer[ANSWER_BYTES]; /* struct error_answer of forwarding/icmp_send.h */
};

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct cpu_memory);
} cpu_memories SEC(".maps");

static __always_inline struct cpu_memory *cpu_memory(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&cpu_memories, &zero);
}

#endif
