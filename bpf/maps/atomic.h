/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Changes values of maps that several CPUs share. */
#ifndef GALELB_ATOMIC_H
#define GALELB_ATOMIC_H

/* For __sync_fetch_and_add, clang 20 and newer use an instruction that fetches the value. Linux has it only from 5.12 on. */
#define atomic_add(pointer, value) ((void)__atomic_fetch_add(pointer, value, __ATOMIC_RELAXED))

/*
 * Keeps the processor from reordering two loads, or two stores. x86-64 never does. BPF has no instruction for that, but an atomic one that
 * returns a value has this effect, on any word. atomic_add has not. docs/internals/memory-order.md lists the uses.
 */
#ifdef GALE_ARM64
static inline __attribute__((always_inline)) void cpu_fence(void)
{
	unsigned int word = 0, value = 0;

	asm volatile("%0 = atomic_fetch_add((u32 *)(%1 + 0), %0)" : "+w"(value) : "r"(&word) : "memory");
}
#define memory_fence() cpu_fence()
#else
#define cpu_fence() ((void)0)
/* The same for the processor and the compiler. */
#define memory_fence() asm volatile("" ::: "memory")
#endif

#endif
