/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Packets for an address that a clean stop has released. Another program, such as keepalived, may give it to this machine. So the kernel
 * gets all of them, except those of connections that were opened before.
 */
#ifndef GALELB_PUBLIC_RELEASED_H
#define GALELB_PUBLIC_RELEASED_H

#include "forwarding/dsr.h"
#include "packets/parsed.h"
#include "services/lease.h"

/* Whether a packet continues an L4 flow. A SYN removes the flow at its ports, which would take the kernel's next segments. */
static __always_inline bool released_has_flow(const struct packet *packet, struct flow_args *args)
{
	if (flow_find(args, &packet->key) < 0)
		return false;
	/* A UDP flow has no end, so it must not stay if it cannot work: without a lease, only a confirmed one is forwarded. */
	if (packet->key.protocol == IPPROTO_UDP)
		return !flow_is_half_open(&args->found) && !lease_is_released(&args->found.source);
	if (is_syn(packet))
		flow_delete(FLOW_ARGS_PACKET, GALE_CAUSE_ENDED);
	return !is_syn(packet);
}

/* The same with L2 and L3, for the flow with this hash. */
static __always_inline bool released_has_node(const struct packet *packet, __u64 hash)
{
	struct flow_node_set *set = flow_node_set(packet, hash);

	if (!set)
		return false;
	for (int i = 0; i < FLOW_NODE_WAYS; i++) {
		if (set->known[i] >> 32 != hash >> 32 || !(set->known[i] & KNOWN_STATE))
			continue;
		if (is_syn(packet) && !is_explaining())
			set->known[i] = 0;
		return !is_syn(packet);
	}
	return false;
}

/*
 * Whether the TCP or UDP packet that has arrived is one for the kernel.
 * Reads the parsed packet. Overwrites args->key, found, slot, version, port_index, record and change.
 */
__attribute__((noinline)) int_bool released_is_for_kernel(void)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_config *settings = config_lookup();
	struct gale_service *service;

	if (!packet || !args || !settings)
		return false;
	if (!lease_is_released(&packet->key.destination))
		return false;
	service = service_find(&packet->key.destination, packet->key.destination_port, packet->key.protocol);
	if (!service || service->forwarding == GALE_FORWARD_L4)
		return !released_has_flow(packet, args);
	return !released_has_node(packet, known_hash(packet, service->hash, hash_flow(&packet->key, service->hash, settings->hash_seed)));
}

/* A local frame follows an old neighbour entry. A machine that routes packets would send it to itself again. */
static __noinline int public_released(struct public_md *ctx, struct packet *packet)
{
	if (frame_is_local((void *)(long)ctx->data, (void *)(long)ctx->data_end) && !is_explaining())
		return public_exit(packet, GALE_DROP_DEAD_MAN, PUBLIC_DROP);
	return public_exit(packet, GALE_PASS_NOT_OURS, PUBLIC_PASS);
}

#endif
