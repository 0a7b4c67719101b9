/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The routes of answers to clients. maps/layout.h has the rules for these types. */
#ifndef GALELB_ROUTE_LAYOUT_H
#define GALELB_ROUTE_LAYOUT_H

#include "maps/base_layout.h"

enum gale_route_limit {
	GALE_ROUTE_ENTRIES_MAX = 262144, /* twice as many as a plan has, so that all can be replaced at once */
	GALE_ROUTE_HOPS_MAX = 8,
	GALE_ROUTE_HEAD_BITS = 96,   /* of a key, between prefix_length and address */
	GALE_ROUTE_VIEW_SOURCES = 0, /* its keys have service addresses, and its values name their views */
	GALE_ROUTE_VIEW_COMMON = 1,  /* of service addresses that have no such entry */
};

/* Key of client_routes (LPM_TRIE). A view has the routes for the answers from some service addresses. */
struct gale_route_key {
	__u32 prefix_length;
	__u32 is_ipv4;
	__u64 view;
	struct gale_address address;
};

/* A next hop towards clients. */
struct gale_route_hop {
	__u32 ifindex; /* 0: there is no route */
	__u16 mtu;
	__u16 last_hash;	     /* the hop takes the hashes up to this one that no earlier hop takes */
	__u32 family;		     /* AF_INET or AF_INET6; 0: the kernel finds the neighbour by its own routes */
	struct gale_address gateway; /* IPv4 is in the first word; zero for an IPv6 client on the link */
};

/* Value of client_routes. */
struct gale_route {
	__u64 view;
	struct gale_route_hop hops[GALE_ROUTE_HOPS_MAX];
};

GALE_ASSERT_SIZE(gale_route_key, 32);
GALE_ASSERT_SIZE(gale_route_hop, 28);
GALE_ASSERT_SIZE(gale_route, 232);

#endif
