/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The minimum cost of a program that decides about packets, as a baseline for the others. */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/tcp.h>
#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>
#include "maps/layout.h"

struct floor_key {
	__be32 source, destination;
	__be16 source_port, destination_port;
	__u32 protocol;
};

struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, 1 << 20);
	__type(key, struct floor_key);
	__type(value, __u32);
} seen SEC(".maps");

enum { TABLE_SETS = 17477 }; /* as in the world's flow table */

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, TABLE_SETS);
	__type(key, __u32);
	__type(value, struct gale_flow_set);
} lines SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 64);
	__type(key, __u32);
	__type(value, __u64);
} nodes SEC(".maps");

SEC("xdp")
int floor_pass(struct xdp_md *ctx)
{
	return XDP_PASS;
}

SEC("xdp")
int floor_swap(struct xdp_md *ctx)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct ethhdr *eth = data;
	__u8 mac[ETH_ALEN];

	if ((void *)(eth + 1) > end)
		return XDP_DROP;
	__builtin_memcpy(mac, eth->h_dest, ETH_ALEN);
	__builtin_memcpy(eth->h_dest, eth->h_source, ETH_ALEN);
	__builtin_memcpy(eth->h_source, mac, ETH_ALEN);
	return XDP_TX;
}

/* Parses IPv4 and TCP, and does one look-up in a hash by the 5-tuple (with an insertion if it is missing) and one in an array. */
SEC("xdp")
int floor_lookup(struct xdp_md *ctx)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct ethhdr *eth = data;
	struct iphdr *ip = (void *)(eth + 1);
	struct tcphdr *tcp = (void *)(ip + 1);
	struct floor_key key = {};
	__u32 *node, first = 1;
	__u64 *found;

	if ((void *)(tcp + 1) > end || eth->h_proto != bpf_htons(ETH_P_IP) || ip->ihl != 5 || ip->protocol != IPPROTO_TCP)
		return XDP_PASS;
	key.source = ip->saddr;
	key.destination = ip->daddr;
	key.source_port = tcp->source;
	key.destination_port = tcp->dest;
	key.protocol = ip->protocol;
	node = bpf_map_lookup_elem(&seen, &key);
	if (!node) {
		bpf_map_update_elem(&seen, &key, &first, BPF_ANY);
		node = &first;
	}
	found = bpf_map_lookup_elem(&nodes, node);
	return found && !*found ? XDP_TX : XDP_DROP;
}

/* Parses IPv4 and TCP, and reads the one cache line that a flow has in a table. */
SEC("xdp")
int floor_line(struct xdp_md *ctx)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct ethhdr *eth = data;
	struct iphdr *ip = (void *)(eth + 1);
	struct tcphdr *tcp = (void *)(ip + 1);
	struct gale_flow_set *set;
	__u64 hash, slot;
	__u32 number;

	if ((void *)(tcp + 1) > end || eth->h_proto != bpf_htons(ETH_P_IP) || ip->ihl != 5 || ip->protocol != IPPROTO_TCP)
		return XDP_PASS;
	hash = ((__u64)ip->saddr << 32 | (__u32)tcp->source << 16 | tcp->dest) * 0x9e3779b97f4a7c15;
	hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15;
	number = ((hash >> 32) * TABLE_SETS) >> 32;
	slot = ((hash & 0xffff) * GALE_FLOW_SLOTS) >> 16;
	set = bpf_map_lookup_elem(&lines, &number);
	return set && !set->slot[slot].protocol ? XDP_TX : XDP_DROP;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
