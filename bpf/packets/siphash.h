/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* SipHash-2-4 (Aumasson and Bernstein, 2012) over words of 64 bits. The kernel's helpers for cookies need Linux 6.0, and have its key. */
#ifndef GALELB_SIPHASH_H
#define GALELB_SIPHASH_H

#include <linux/types.h>

enum { SIPHASH_LENGTH_SHIFT = 56 };

struct siphash {
	__u64 a, b, c, d;
};

static __always_inline __u64 rotate_left(__u64 word, int bits)
{
	return word << bits | word >> (64 - bits);
}

static __always_inline void siphash_mix(struct siphash *hash, int rounds)
{
#pragma clang loop unroll(full)
	for (int n = 0; n < rounds; n++) {
		hash->a += hash->b;
		hash->c += hash->d;
		hash->b = rotate_left(hash->b, 13) ^ hash->a;
		hash->d = rotate_left(hash->d, 16) ^ hash->c;
		hash->a = rotate_left(hash->a, 32) + hash->d;
		hash->c += hash->b;
		hash->b = rotate_left(hash->b, 17) ^ hash->c;
		hash->d = rotate_left(hash->d, 21) ^ hash->a;
		hash->c = rotate_left(hash->c, 32);
	}
}

static __always_inline void siphash_begin(struct siphash *hash, __u64 low, __u64 high)
{
	hash->a = low ^ 0x736f6d6570736575;
	hash->b = high ^ 0x646f72616e646f6d;
	hash->c = low ^ 0x6c7967656e657261;
	hash->d = high ^ 0x7465646279746573;
}

static __always_inline void siphash_add(struct siphash *hash, __u64 word)
{
	hash->d ^= word;
	siphash_mix(hash, 2);
	hash->a ^= word;
}

/* last has up to seven bytes, and above SIPHASH_LENGTH_SHIFT the length of the message. */
static __always_inline __u64 siphash_end(struct siphash *hash, __u64 last)
{
	siphash_add(hash, last);
	hash->c ^= 0xff;
	siphash_mix(hash, 4);
	return hash->a ^ hash->b ^ hash->c ^ hash->d;
}

#endif
