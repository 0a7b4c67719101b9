/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Records of clients that get no flow. */
#ifndef GALELB_LOG_REFUSAL_H
#define GALELB_LOG_REFUSAL_H

#include "flows/log.h"
#include "packets/hook.h"
#include "packets/parsed.h"

enum { REFUSAL_REPEATED_MS = 130000 }; /* Linux repeats a SYN for so long */

/* Whether a packet that is refused for this reason would have begun a connection. */
static __always_inline bool refusal_is_logged(const struct packet *packet, __u32 reason)
{
	if (packet->key.protocol != IPPROTO_TCP && packet->key.protocol != IPPROTO_UDP)
		return false;
	if (reason == GALE_DROP_MALFORMED || reason == GALE_DROP_REWRITE || reason == GALE_DROP_NO_FLOW)
		return false;
	/* This limit also refuses the last packet of a handshake. */
	return is_opening(packet) || reason == GALE_DROP_CLIENT_CONNECTIONS;
}

/*
 * Writes a record for the packet that has arrived, unless it repeats one that has a record.
 * Reads the parsed packet. Overwrites args->record.
 */
__attribute__((noinline)) int log_refusal_global(struct public_md *ctx, __u32 service_id, __u32 reason)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_log_state *state = log_lookup(&log_state);
	__u32 sequence = 0;
	struct tcphdr *tcp;
	__u64 hash, *known;

	if (!packet || !args || !state)
		return 0;
	if (is_explaining() || !refusal_is_logged(packet, reason))
		return 0;
	tcp = (void *)(long)ctx->data + (packet->l4_offset & HEADER_OFFSET_MASK);
	barrier_var(tcp);
	if ((void *)(tcp + 1) <= (void *)(long)ctx->data_end && packet->key.protocol == IPPROTO_TCP)
		sequence = tcp->seq;
	hash = flow_hash(&packet->key, sequence, ((const __u64 *)&packet->key)[4]);
	known = &state->refusals[hash % GALE_LOG_REFUSALS];
	if (*known >> 32 == hash >> 32 && ms_since(*known, clock_ms()) < REFUSAL_REPEATED_MS)
		return 0;
	if (!log_spend(service_id))
		return 0;
	*known = hash >> 32 << 32 | clock_ms();
	__builtin_memset(&args->record, 0, sizeof(args->record));
	args->record.key = packet->key;
	args->record.flow.service_id = service_id;
	args->record.cause = GALE_CAUSE_REFUSED;
	args->record.reason = reason;
	return log_write(&args->record);
}

static __always_inline void log_refusal(struct public_md *ctx, const struct gale_service *service, __u32 reason)
{
	if (unlikely(service->extras & GALE_EXTRA_LOGS))
		log_refusal_global(ctx, service->service_id, reason);
}

#endif
