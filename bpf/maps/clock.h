/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef GALELB_CLOCK_H
#define GALELB_CLOCK_H

#include <bpf/bpf_helpers.h>
#include "maps/layout.h"

extern const volatile struct gale_options options;

enum {
	LAST_SEEN_GRAIN_MS = 1000, /* so that the entry of a busy flow is mostly read and rarely written */
	AHEAD_MAX_MS = 60000,
	SKEW_MAX_MS = 32,      /* between the times that two processors have read: three ticks of the slowest clock */
	COPY_AHEAD_MS = 55000, /* the time stamp of another replica's flow is so far ahead, if the flow is open */
};

/* From 48 days on, the age of a flow is unknown. gale_sweep holds it an hour above that, so that it does not wrap around. */
#define AGE_MAX_MS (48u * 86400000)
#define AGE_HELD_MS (AGE_MAX_MS + 3600000)

/*
 * CLOCK_MONOTONIC in milliseconds. A division costs as much as the rest of the fast path's arithmetic: 2^20 ns
 * are 1.048576 ms, and 0.048576 is 208632331 / 2^32 to ten digits. A tick's grain is fine enough, and reading the
 * hardware's clock is what would take the time. Where the option is off the verifier removes the call that the kernel lacks.
 */
static __always_inline __u32 clock_ms(void)
{
	__u64 ns = options.coarse_clock ? bpf_ktime_get_coarse_ns() : bpf_ktime_get_ns();
	__u64 units = ns >> 20;

	return (__u32)(units + ((units * 208632331) >> 32));
}

/*
 * The time since a time stamp. One that is a moment ahead is of now, not of 49 days ago: another processor set it after this one had
 * read the clock, or read a clock that differs a little.
 */
static __always_inline __u32 ms_since(__u32 then_ms, __u32 now_ms)
{
	__u32 age = now_ms - then_ms;

	return age > (__u32)-AHEAD_MAX_MS ? 0 : age;
}

/* The same for a time stamp that nothing clears. It seems to be ahead every 49.7 days, and must not count as new for a minute then. */
static __always_inline __u32 ms_since_event(__u32 then_ms, __u32 now_ms)
{
	__u32 age = now_ms - then_ms;

	return age > (__u32)-SKEW_MAX_MS ? 0 : age;
}

#endif
