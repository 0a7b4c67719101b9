/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Internet checksums (RFC 1071), updated incrementally (RFC 1624). */
#ifndef GALELB_CSUM_H
#define GALELB_CSUM_H

#include <linux/types.h>
#include <bpf/bpf_endian.h>

/* Folds a ones-complement sum to 32 bits. Adding its halves in both orders at once brings the carry around. */
static __always_inline __u32 csum_shorten(__u64 sum)
{
	return (sum + (sum << 32 | sum >> 32)) >> 32;
}

/* The same to 16 bits. */
static __always_inline __u16 csum_fold(__u64 sum)
{
	__u32 half = csum_shorten(sum);

	return (half + (half << 16 | half >> 16)) >> 16;
}

/* The checksum field after the words it covers grew by diff (ones complement, up to 34 bits). */
static __always_inline __sum16 csum_update(__sum16 check, __u64 diff)
{
	return (__sum16)~csum_fold((__u16)~check + diff);
}

/* By how much a sum grows if a word becomes another one. */
static __always_inline __u32 csum_word_diff(__be32 old, __be32 new)
{
	__u64 sum = (__u64) new + (__u32)~old;

	return sum + (sum >> 32);
}

/* The difference that one less in TTL makes: the word (TTL, protocol) falls by 0x0100. */
static __always_inline __u64 csum_ttl_diff(void)
{
	return (__u16)~bpf_htons(0x0100);
}

/* The same for IPv6's hop limit, which no checksum covers but a card's sum over the whole packet: the low byte. */
static __always_inline __u64 csum_hop_limit_diff(void)
{
	return (__u16)~bpf_htons(0x0001);
}

#endif
