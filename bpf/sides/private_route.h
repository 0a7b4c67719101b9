/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Chooses the interface by which an answer leaves. bpf_redirect_neigh must be given one, and bpf_fib_lookup works only where the kernel
 * forwards packets. So user space derives client_routes from the kernel's routes, unless the usual interface is right for all clients.
 */
#ifndef GALELB_PRIVATE_ROUTE_H
#define GALELB_PRIVATE_ROUTE_H

#include "packets/machine.h"
#include "packets/stats.h"
#include "services/lease.h"

struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(max_entries, GALE_ROUTE_ENTRIES_MAX);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, struct gale_route_key);
	__type(value, struct gale_route);
} client_routes SEC(".maps");

static __always_inline bool is_in_private_subnet(const struct gale_address *address)
{
	__be32 difference = 0;

	if (!options.private_v6_mask.word[0])
		return false;
	for (int i = 0; i < 4; i++)
		difference |= (address->word[i] ^ options.private_v6.word[i]) & options.private_v6_mask.word[i];
	return !difference;
}

/* 16 bits. Like the kernel by default, it leaves out the ports, so a client sees one path and one MTU. */
static __always_inline __u32 route_hash(const struct gale_flow *flow)
{
	__u32 hash = bpf_ntohl(flow->source.word[3]);

	for (int i = 0; i < 4; i++)
		hash = (hash ^ bpf_ntohl(flow->destination.word[i])) * 0x9e3779b1;
	return hash >> 16;
}

static __always_inline bool is_in_usual_network(const struct gale_address *client, __u32 is_ipv4)
{
	__u64 head = is_ipv4 ? client->word[3] : client->word[0] | (__u64)client->word[1] << 32;
	struct gale_machine *own = machine_lookup();
	const struct gale_network *networks;

	if (!own)
		return false;
	networks = is_ipv4 ? own->usual_v4 : own->usual_v6;
	for (int i = 0; i < GALE_USUAL_NETWORKS_MAX; i++) {
		if ((head & ~networks[i].host_mask) == networks[i].address)
			return true;
	}
	return false;
}

static __noinline struct gale_route_hop *route_lookup(const struct gale_flow *flow, __u32 is_ipv4, __u32 flags)
{
	struct gale_route_key key = { GALE_ROUTE_HEAD_BITS + 128, is_ipv4, GALE_ROUTE_VIEW_SOURCES, flow->source };
	struct gale_route *route;
	__u64 position = 0;
	__u32 hash;

	if (is_in_usual_network(&flow->destination, is_ipv4))
		return NULL;
	route = flags & GALE_CONFIG_ROUTE_VIEWS ? bpf_map_lookup_elem(&client_routes, &key) : NULL;
	key.view = route ? route->view : GALE_ROUTE_VIEW_COMMON;
	key.address = flow->destination;
	route = bpf_map_lookup_elem(&client_routes, &key);
	if (!route || machine_has(&flow->destination))
		return NULL;
	hash = route_hash(flow);
	for (int i = 0; i < GALE_ROUTE_HOPS_MAX - 1; i++)
		position += (route->hops[i].last_hash - hash) >> 31;
	asm volatile("" : "+r"(position)); /* the verifier needs to see the mask */
	return &route->hops[position & (GALE_ROUTE_HOPS_MAX - 1)];
}

/* Returns the flag that is set if clients like this one need client_routes. */
static __always_inline __u32 route_flag(const struct gale_address *client)
{
	if (address_is_ipv4(client))
		return GALE_CONFIG_ROUTES_V4;
	return (client->word[0] & bpf_htonl(0xfe000000)) == bpf_htonl(0xfc000000) ? GALE_CONFIG_ROUTES_ULA : GALE_CONFIG_ROUTES_V6;
}

/* Returns the next hop of a flow's answers, or NULL if they take the usual way. */
static __always_inline struct gale_route_hop *route_to_client(const struct gale_config *settings, const struct gale_flow *flow)
{
	__u32 flags = settings->flags, flag;

	if (likely(!(flags & (GALE_CONFIG_ROUTES_V4 | GALE_CONFIG_ROUTES_V6 | GALE_CONFIG_ROUTES_ULA))))
		return NULL;
	flag = route_flag(&flow->destination);
	return flags & flag ? route_lookup(flow, flag == GALE_CONFIG_ROUTES_V4, flags) : NULL;
}

static __always_inline __u32 route_mtu(const struct gale_config *settings, const struct gale_route_hop *route)
{
	return unlikely(route) && route->ifindex ? route->mtu : settings->public_mtu;
}

static __noinline int redirect_by_route(const struct gale_route_hop *route, const struct gale_flow *flow)
{
	struct bpf_redir_neigh neighbour = { .nh_family = route->family };

	if (!route->family)
		return bpf_redirect_neigh(route->ifindex, NULL, 0, 0);
	__builtin_memcpy(neighbour.ipv6_nh, &route->gateway, sizeof(route->gateway));
	if (!(neighbour.ipv6_nh[0] | neighbour.ipv6_nh[1] | neighbour.ipv6_nh[2] | neighbour.ipv6_nh[3]))
		__builtin_memcpy(neighbour.ipv6_nh, &flow->destination, sizeof(flow->destination));
	return bpf_redirect_neigh(route->ifindex, &neighbour, sizeof(neighbour), 0);
}

/*
 * Counts a translated packet, and sends it to its client. One without a route is left to the kernel to drop, which may have got a route
 * while gale-lb is stopped.
 *
 * For IPv4, the kernel selects a route of the given interface. For IPv6, it selects the best route of any interface, and would solicit a
 * client in the private subnet on the public one.
 */
static __always_inline int redirect_to_client(struct __sk_buff *skb, const struct gale_config *settings, const struct gale_flow *flow,
					      const struct gale_route_hop *route, __u32 reason, __u32 bytes)
{
	if (unlikely(route) && !route->ifindex) {
		count_reason(GALE_DROP_NO_ROUTE, bytes);
		return bpf_redirect_neigh(settings->public_ifindex, NULL, 0, 0);
	}
	count_reason(reason, bytes);
	if (unlikely(route))
		return redirect_by_route(route, flow);
	if (unlikely(machine_has(&flow->destination)))
		return machine_has(&flow->source) ? redirect_to_loopback()
						  : skb_enter(skb, settings, service_ifindex(settings, &flow->source));
	if (is_in_private_subnet(&flow->destination))
		return bpf_redirect_neigh(settings->private_ifindex, NULL, 0, 0);
	return bpf_redirect_neigh(settings->public_ifindex, NULL, 0, 0);
}

#endif
