/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Limits and addresses. maps/layout.h has the rules for these types. */
#ifndef GALELB_BASE_LAYOUT_H
#define GALELB_BASE_LAYOUT_H

#include <stdbool.h>
#include <linux/types.h>

#define GALE_ASSERT_SIZE(type, size) _Static_assert(sizeof(struct type) == (size), #type)

/* A truth value in an int: any value but 0 is true. "Truth values" in bpf/README.md says where it replaces bool. */
typedef int int_bool;

enum gale_limit {
	GALE_RING_SLOTS = 65537,
	GALE_RINGS_MAX = 1024,
	GALE_NODES_MAX = 16384,
	GALE_SERVICES_MAX = 4096,
	GALE_SOURCES_MAX = 8,
	GALE_PUBLIC_LINKS_MAX = 16,
	GALE_USUAL_NETWORKS_MAX = 4,
	GALE_USED_PORTS_MAX = 32,
	GALE_PORT_WORDS = 1024,	 /* 65,536 ports as bits of 64-bit words */
	GALE_PORT_LOWEST = 1024, /* of source ports */
	GALE_FLOW_SLOTS = 30,	 /* flows per bucket of flow_table */
	GALE_ENDING_WORDS = 64,	 /* the 4,096 values of the last 12 bits of an address, as bits */
	GALE_OWN_ADDRESSES_MAX = 16384,
	GALE_BLOCKS_MAX = 65536,
	GALE_RANGES_MAX = 262144,
	GALE_ALLOWED_MAX = 524288,    /* twice as many as a table has, so that all can be replaced at once */
	GALE_ALLOWED_EXCEPT = 0x8000, /* added to the service id in allowed_clients: networks without client_limits */
	GALE_MEMBERS_MAX = 65536,
	GALE_SECOND_OF = 0x1000000, /* as a limit in node_limits, plus the index that counts the flows of this second address */
	GALE_PATHS_MAX = 32768,
	GALE_PROBES_MAX = 16384,
	GALE_STATS_MAX = 64,		    /* counters in reason_stats */
	GALE_TRAFFIC_PAGE = 256,	    /* counters in each inner map of traffic_pages */
	GALE_BLOCK_PAGE = 1024,		    /* and of block_pages */
	GALE_RING_NONE = 0x7fffffff,	    /* the ring number of a service without nodes */
	GALE_TRACE_ANY = 0x7ffffffe,	    /* matches any service or node */
	GALE_GENERATION_ENDED = 0x7ffffffd, /* the node generation of flows that GaleLB has ended */
	GALE_COPY_DISPUTED = 0x8000,	    /* a bit beside the number of a copy: its last report has taken back a reset */
};

struct gale_address {
	__be32 word[4];
};

GALE_ASSERT_SIZE(gale_address, 16);

#endif
