/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * The replica's programs compiled with tracing (packets/trace.h), on the same maps. They are attached only during a trace, and run through
 * BPF_PROG_TEST_RUN to explain a packet. Compiled separately, so that the other programs have no overhead.
 */
#define GALE_TRACED
#include "galelb.bpf.c"
