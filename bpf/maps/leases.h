/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The leases of addresses that move between replicas (services/lease.h). */
#ifndef GALELB_LEASES_H
#define GALELB_LEASES_H

#include "maps/maps.h"

enum { GALE_LEASES_MAX = 4096 };

enum gale_lease_flag {
	GALE_LEASE_KEEP = 1,	/* after its end the lease goes on until another machine claims the address */
	GALE_LEASE_SOURCE = 2,	/* a NAT source address, on the private interface. Others than its replica only continue connections */
	GALE_LEASE_ROUTED = 4,	/* clients come by routes. Without a lease, SYNs are dropped, since repeated ones reach another replica */
	GALE_LEASE_LEAVING = 8, /* being handed over: this replica does not answer for it, but serves packets that still arrive */
	GALE_LEASE_LOCAL_SOURCE = 16, /* a service address that is also the NAT source of its connections to nodes on this machine */
	GALE_LEASE_RELEASED = 32,     /* a clean stop has given it up. Its ARP, solicitations and new connections go to the kernel */
	GALE_LEASE_ON_LOOPBACK = 64,  /* released, but on lo for an L2 node. Connections are balanced until this machine claims it */
	GALE_LEASE_HIDDEN = 128,      /* released, but the kernel would answer ARP for it on lo. Fenced until this machine claims it */
	GALE_LEASE_RELAYED = 512,     /* not held, and without a link here. claimed_ns is the private MAC address of the holder */
	GALE_LEASE_FLOATING = 1024,   /* a floating address. It is on the interface of its holder, also on a shared machine */
};

/* Value of address_leases (HASH by address). It has every address that moves, also while another replica holds it. */
struct gale_lease {
	__u64 until_ns;	  /* CLOCK_BOOTTIME, which includes the time while the machine is suspended. 0: not held */
	__u64 claimed_ns; /* when another machine last announced the address; 0: never since the value was written */
	__u32 flags;	  /* enum gale_lease_flag */
	__u32 ifindex;	  /* with several_public: the interface of a service address. 0: public_ifindex of config */
};

_Static_assert(sizeof(struct gale_lease) == 24, "gale_lease");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, GALE_LEASES_MAX);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, struct gale_address);
	__type(value, struct gale_lease);
} address_leases SEC(".maps");

static __always_inline bool lease_is_over(const struct gale_lease *lease)
{
	if (bpf_ktime_get_boot_ns() <= lease->until_ns)
		return false;
	return !lease->until_ns || lease->claimed_ns || !(lease->flags & GALE_LEASE_KEEP);
}

/* Whether this replica must not tell anybody that it has the address. */
static __always_inline bool lease_is_silent(const struct gale_lease *lease)
{
	return lease->flags & GALE_LEASE_LEAVING || lease_is_over(lease);
}

#endif
