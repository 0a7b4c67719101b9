/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Memory for the parsed headers of the current packet, which would take a quarter of the stack.
 *
 * One set for each CPU is enough. XDP and TC run with software interrupts disabled, and a redirect takes effect only after the program has
 * returned, so one packet never interrupts another. A packet can interrupt BPF_PROG_TEST_RUN on older kernels. But gale_sweep and gale_end
 * parse nothing, and explain runs another load of the programs, which has its own map because this one is not pinned.
 *
 * Fields that the parser does not set for a packet keep the values of an earlier one.
 */
#ifndef GALELB_PARSED_H
#define GALELB_PARSED_H

#include "packets/cpu_memory.h"

enum parsed_index {
	PARSED_ARRIVED = 0,
	PARSED_QUOTED = 1, /* by the ICMP error that has arrived */
};

static __always_inline struct packet *parsed_packet(__u32 index)
{
	return field_at(cpu_memory(), offsetof(struct cpu_memory, parsed) + index * sizeof(struct packet));
}

#endif
