/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Recognizes packets whose sender or receiver is on the replica's own machine, and delivers them there. */
#ifndef GALELB_MACHINE_H
#define GALELB_MACHINE_H

#include <linux/pkt_cls.h>
#include "maps/maps.h"
#include "packets/packet.h"

extern const volatile struct gale_options options;

enum { LOOPBACK_IFINDEX = 1 };

static __always_inline struct gale_machine *machine_lookup(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&machine, &zero);
}

/* Whether an address is in own_addresses. Nearly all others cost only the test of one bit. */
static __always_inline bool machine_has(const struct gale_address *address)
{
	struct gale_machine *own = machine_lookup();
	__u64 ending = bpf_ntohl(address->word[3]);

	asm volatile("" : "+r"(ending)); /* older verifiers need to see the mask */
	if (likely(!own || !(own->endings[ending >> 6 & (GALE_ENDING_WORDS - 1)] >> (ending & 63) & 1)))
		return false;
	return bpf_map_lookup_elem(&own_addresses, address) != NULL;
}

/* Whether an address is the NAT source of last resort towards nodes on this machine. */
static __always_inline int_bool is_fixed_source(const struct gale_address *address)
{
	struct gale_machine *own = machine_lookup();

	return own && address_equal(address, address_is_ipv4(address) ? &own->fixed_source_v4 : &own->fixed_source_v6);
}

/* Returns the position of an interface in public_links, or -1. */
__attribute__((noinline)) int public_link_find_global(__u32 ifindex)
{
	struct gale_machine *own = machine_lookup();

	if (!options.several_public || !own || !ifindex)
		return -1;
	for (int i = 0; i < GALE_PUBLIC_LINKS_MAX; i++) {
		if (own->public_links[i].ifindex == ifindex)
			return i;
	}
	return -1;
}

/* Returns one of several public interfaces. NULL for other interfaces, and if there is only one. */
static __always_inline struct gale_link *public_link(__u32 ifindex)
{
	struct gale_machine *own;
	__s64 position;

	if (likely(!options.several_public))
		return NULL;
	position = public_link_find_global(ifindex);
	own = machine_lookup();
	if (position < 0 || !own)
		return NULL;
	asm volatile("" : "+r"(position)); /* the verifier needs to see the mask */
	return &own->public_links[position & (GALE_PUBLIC_LINKS_MAX - 1)];
}

/* Returns the MAC address of a public or the private interface, or NULL. */
static __always_inline __u8 *machine_mac(const struct gale_config *settings, __u32 ifindex)
{
	struct gale_link *link = public_link(ifindex);
	struct gale_machine *own;

	if (link)
		return link->mac;
	own = machine_lookup();
	if (!own)
		return NULL;
	return ifindex == settings->public_ifindex ? own->public_mac : own->private_mac;
}

/* Returns the MTU of a public or the private interface, or 0. */
static __always_inline __u32 machine_mtu(const struct gale_config *settings, __u32 ifindex)
{
	struct gale_link *link = public_link(ifindex);
	struct gale_machine *own;

	if (link)
		return link->mtu;
	own = machine_lookup();
	if (!own)
		return 0;
	return ifindex == settings->public_ifindex ? own->public_mtu : own->private_mtu;
}

/* Returns a MAC address in the form of public_mac. */
static __always_inline __u64 mac_as_number(const void *mac)
{
	const __u16 *words = mac;

	return words[0] | (__u64)words[1] << 16 | (__u64)words[2] << 32;
}

/* Returns the MAC address of one of several public interfaces, or that in public_mac for another one, as in a test run. */
__attribute__((noinline)) __u64 public_link_mac_global(__u32 ifindex)
{
	struct gale_link *link = public_link(ifindex);
	__u32 zero = 0;
	__u64 *first;

	if (link)
		return mac_as_number(link->mac);
	first = bpf_map_lookup_elem(&public_mac, &zero);
	return first ? *first : 0;
}

/* Whether one of several public interfaces has this MAC address. */
__attribute__((noinline)) int_bool is_public_mac_global(__u64 mac)
{
	struct gale_machine *own = machine_lookup();

	if (!options.several_public || !own || !mac)
		return false;
#pragma clang loop unroll(disable)
	for (int i = 0; i < GALE_PUBLIC_LINKS_MAX; i++) {
		if (mac_as_number(own->public_links[i].mac) == mac)
			return true;
	}
	return false;
}

static __always_inline int_bool mac_equal(const void *one, const void *other)
{
	const __u16 *a = one, *b = other;

	return a[2] == b[2] && a[1] == b[1] && a[0] == b[0];
}

static __always_inline void mac_copy(void *to, const void *from)
{
	__builtin_memcpy(__builtin_assume_aligned(to, 2), __builtin_assume_aligned(from, 2), ETH_ALEN);
}

/* A local frame goes from this machine to itself, so both of its MAC addresses are the same. */
static __always_inline int_bool frame_is_local(const void *frame, const void *end)
{
	const struct ethhdr *eth = frame;

	return (const void *)(eth + 1) <= end && unlikely(mac_equal(eth->h_dest, eth->h_source));
}

static __always_inline int_bool skb_is_local(const struct __sk_buff *skb)
{
	return frame_is_local((void *)(long)skb->data, (void *)(long)skb->data_end);
}

/*
 * Lets a packet arrive at a public or the private interface as a local frame. It writes by a helper: if a program at egress writes to
 * packets directly, the kernel copies the header of every TCP segment that the machine sends.
 */
static __always_inline int skb_enter(struct __sk_buff *skb, const struct gale_config *settings, __u32 ifindex)
{
	__u8 *mac = machine_mac(settings, ifindex);

	if (!mac || bpf_skb_store_bytes(skb, 0, mac, ETH_ALEN, 0) || bpf_skb_store_bytes(skb, ETH_ALEN, mac, ETH_ALEN, 0))
		return TC_ACT_SHOT;
	return bpf_redirect(ifindex, BPF_F_INGRESS);
}

/* The kernel accepts a packet from one of its own addresses only on the loopback interface, and with a route, which this helper adds. */
static __always_inline int redirect_to_loopback(void)
{
	return bpf_redirect_neigh(LOOPBACK_IFINDEX, NULL, 0, 0);
}

/* Sends the answer into which a packet has been changed. */
static __always_inline int skb_send_back(struct __sk_buff *skb, const struct packet *packet)
{
	if (packet->l3_offset && skb_is_local(skb) && machine_has(&packet->key.destination))
		return redirect_to_loopback();
	return bpf_redirect(skb->ifindex, 0);
}

#endif
