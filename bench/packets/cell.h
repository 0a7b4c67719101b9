/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The values that the harness passes to the reset program. They fill its whole section .rodata.cell. */
#ifndef BENCH_CELL_H
#define BENCH_CELL_H

#include <linux/types.h>

enum { TEMPLATE_SHORT = 64, TEMPLATE_LONG = 80, FLOW_PORT_BITS = 14, FLOW_PORT_FIRST = 1024 };

/* Distances between the flows of two packets. They are no multiples of 2 or 5, so that all flows are visited. */
enum { STEP_OPENING = 0x9e3779b1, STEP_OTHER = 0x85ebca6b };

/* Offsets are relative to the frame. Sums are ones-complement sums of all that a checksum covers, with source address and port as 0. */
struct cell {
	__u8 template[TEMPLATE_LONG] __attribute__((aligned(8)));
	__u32 length;	  /* TEMPLATE_SHORT or TEMPLATE_LONG */
	__u32 flow_mask;  /* flows - 1, of a power of two up to 2^30 */
	__u32 flow_count; /* not 0: another number of flows, which costs a division */
	__u32 flow_step;
	__u32 source_at;   /* the low 16 bits of the source address */
	__u32 port_at;	   /* the source port */
	__u32 ip_check_at; /* 0: IPv6 has none */
	__u32 l4_check_at;
	__u32 ip_sum;
	__u32 l4_sum;
	__u32 is_shared; /* two CPUs with neighboring numbers run the program at once, and each has half of the flows */
	__u32 gap_ns;	 /* not 0: a repeat does nothing until the next packet is due */

	/* Each of up to 65,536 flows has a source address of its own. */
	__u32 has_many_clients;
};

/* Value of answers: the addresses and ports of an IPv4 frame, which begin at ENDS_AT. */
struct ends {
	__be32 source;
	__be32 destination;
	__be16 source_port;
	__be16 destination_port;
};

enum { ANSWERS_MAX = 65536, ENDS_AT = 26 };

#endif
