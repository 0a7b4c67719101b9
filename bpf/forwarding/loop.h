/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * L2 and L3: recognizes packets that were balanced before. They still have the service address, so they can come back to a replica. L2 does
 * not even lower their TTL.
 */
#ifndef GALELB_LOOP_H
#define GALELB_LOOP_H

#include "packets/cpu_memory.h"
#include "packets/hook.h"
#include "packets/trace.h"
#include "services/lease.h"
#include "services/ring.h"

enum { RECENT_TTL = 0xff };

/*
 * Whether another replica has balanced the frame. Clients on its machine have its MAC address too. On shared machines, they send to the
 * holder or to a router. Otherwise their source address tells them apart.
 */
static __noinline int_bool is_from_replica(struct public_md *ctx, struct packet *packet)
{
	struct ethhdr *eth = (void *)(long)ctx->data;
	struct gale_lease *lease;
	__u64 mac = 0;

	if (!packet || (void *)(eth + 1) > (void *)(long)ctx->data_end)
		return false;
	__builtin_memcpy(&mac, eth->h_source, ETH_ALEN);
	if (!bpf_map_lookup_elem(&replica_macs, &mac))
		return false;
	lease = bpf_map_lookup_elem(&address_leases, &packet->key.destination);
	if (machine_is_shared())
		return !lease || lease_is_silent(lease);
	return !bpf_map_lookup_elem(&replica_addresses, &packet->key.source);
}

/*
 * Hashes what distinguishes packets, and what routers keep: the id of IPv4 or the length of IPv6, the checksum of TCP, and the first eight
 * bytes after the IP header. These are the ports with the sequence number of TCP or the checksum of UDP, or the type and checksum of ICMP.
 */
static __always_inline __u64 packet_hash(struct public_md *ctx, const struct packet *packet, __u32 flow_hash)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct iphdr *ip = data + (packet->l3_offset & HEADER_OFFSET_MASK);
	struct tcphdr *tcp = data + (packet->l4_offset & HEADER_OFFSET_MASK);
	__u64 fields = flow_hash, beginning = 0;

	if ((void *)(ip + 1) <= end)
		fields |= (__u64)ip->id << 32;
	if ((void *)tcp + sizeof(beginning) <= end)
		beginning = (__u64)tcp->seq << 32 | *(__u32 *)tcp;
	if (packet->key.protocol == IPPROTO_TCP && (void *)(tcp + 1) <= end)
		fields |= (__u64)tcp->check << 48;
	return hash_word(hash_word(0, fields), beginning);
}

/*
 * Notes a packet that is about to be forwarded, and returns whether a router or a node has sent it back: it was here with a higher TTL. A
 * sender's own repetition has the same TTL, unless its route has just become longer. The word is cleared, so that this costs only one
 * packet. If other packets have taken the word meanwhile, a later round finds the loop.
 */
static __always_inline bool has_returned(struct public_md *ctx, const struct packet *packet, __u32 flow_hash)
{
	__u64 hash = packet_hash(ctx, packet, flow_hash);
	struct cpu_memory *memory = cpu_memory();
	__u64 *word, own;

	if (!memory || is_explaining())
		return false;
	word = &memory->recent_packets[hash >> (64 - RECENT_BITS)];
	own = (hash & ~(__u64)RECENT_TTL) | packet->ttl;
	if (unlikely((*word ^ own) <= RECENT_TTL && *word > own)) {
		*word = 0;
		return true;
	}
	*word = own;
	return false;
}

#endif
