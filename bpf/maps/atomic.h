/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Changes values of maps that several CPUs share. */
#ifndef GALELB_ATOMIC_H
#define GALELB_ATOMIC_H

/* For __sync_fetch_and_add, clang 20 and newer use an instruction that fetches the value. Linux has it only from 5.12 on. */
#define atomic_add(pointer, value) ((void)__atomic_fetch_add(pointer, value, __ATOMIC_RELAXED))

#endif
