/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Limits the ICMP errors that the programs send (RFC 4443, 2.4 f; RFC 1812, 4.3.2.8). Receivers share buckets by a hash of their address.
 * So somebody who provokes many errors uses up only one bucket, and path MTU discovery works for others. Each processor counts separately.
 */
#ifndef GALELB_ICMP_LIMIT_H
#define GALELB_ICMP_LIMIT_H

#include "maps/clock.h"
#include "maps/maps.h"
#include "services/node.h"
#include "packets/cpu_memory.h"
#include "services/ring.h"
#include "packets/trace.h"

enum {
	ERROR_BURST_MS = 1000,
	TOO_BIG_COST_MS = 4, /* 250 per second: a client needs one for each path to a service, and may share its address with many others */
	UNREACHABLE_COST_MS = 20, /* 50 a second */
};

/*
 * Counts an error if this bucket allows another one. A global function, so that the verifier checks it once instead of on each path that
 * leads here.
 * Reads and writes errors_until_ms of cpu_memory.
 */
__attribute__((noinline)) int_bool error_spend(__u64 kind, __u32 bucket, __u32 cost_ms)
{
	struct cpu_memory *memory = cpu_memory();
	__u32 now_ms, *until_ms, ahead;

	if (!memory || is_explaining())
		return true;
	asm volatile("" : "+r"(kind)); /* older verifiers need to see the mask */
	until_ms = &memory->errors_until_ms[kind % ERROR_KINDS][bucket % ERROR_BUCKETS];
	now_ms = clock_ms();
	ahead = *until_ms - now_ms;
	if (ahead > ERROR_BURST_MS)
		ahead = 0; /* it has been over for long */
	ahead += cost_ms;
	if (ahead > ERROR_BURST_MS)
		return false;
	*until_ms = now_ms + ahead;
	return true;
}

/*
 * Whether the sender of the packet may get another error. IPv6 senders are distinguished by network, because each can use any address of
 * its network.
 */
static __always_inline bool error_is_allowed(const struct packet *packet, __u32 cost_ms)
{
	struct gale_config *settings = config_lookup();
	__u64 hash;

	if (!settings)
		return false;
	hash = hash_word(settings->flow_seed, (__u64)packet->key.source.word[0] << 32 | packet->key.source.word[1]);
	if (!(packet->traits & PACKET_IPV6))
		hash = hash_word(hash, packet->key.source.word[3]);
	return error_spend(cost_ms == TOO_BIG_COST_MS ? ERROR_TOO_BIG : ERROR_UNREACHABLE, hash >> 32, cost_ms);
}

#endif
