/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Services, rings, nodes and lists of clients. maps/layout.h has the rules for these types. */
#ifndef GALELB_SERVICE_LAYOUT_H
#define GALELB_SERVICE_LAYOUT_H

#include "maps/base_layout.h"

enum gale_forwarding {
	GALE_FORWARD_L4 = 0,
	GALE_FORWARD_L3 = 1,
	GALE_FORWARD_L2 = 2,
};

enum gale_hash {
	GALE_HASH_FIVE_TUPLE = 0,
	GALE_HASH_SOURCE = 1,
};

enum gale_service_flag {
	GALE_SERVICE_TARGET_PORT = 1, /* all nodes use the service's target port, even if they have a port of their own */
	GALE_SERVICE_RANGE = 2,	      /* a range of ports: target_port is added to the client's port, modulo 65,536 */
	GALE_SERVICE_HOST_PORTS = 4,  /* on an address of this host, with ports that the kernel may choose for the host's own connections */
	GALE_SERVICE_PROXY = 8,	      /* new TCP connections begin with a PROXY protocol header for the node */
	GALE_SERVICE_ALLOW = 16,      /* only for clients in allowed_clients */
	GALE_SERVICE_LEAST = 32,      /* least_connections, with an entry in service_policies */
	GALE_SERVICE_CLIENT_LIMITS = 64,  /* client_limits, likewise */
	GALE_SERVICE_CONTROL_PORTS = 128, /* on an address that is not this host's own, so it gets control ports too */
};

enum gale_service_extra {
	GALE_EXTRA_LOGS = 1,	     /* log_connections */
	GALE_EXTRA_TURNS = 2,	     /* round_robin: new flows take the slots of the ring one after the other */
	GALE_EXTRA_PERSISTENCE = 4,  /* clients stay with their node in client_nodes */
	GALE_EXTRA_PER_DATAGRAM = 8, /* each datagram takes the next slot */
	GALE_EXTRA_COOKIES = 16,     /* L4: SYNs get cookies during a flood */
	GALE_EXTRA_ONE_WRITER = 32,  /* first: new flows only before writers_until */
	GALE_EXTRA_NO_WRITER = 64,   /* with GALE_EXTRA_ONE_WRITER: no new flows, because another replica may use the former node */
};

enum gale_node_flag {
	GALE_NODE_VALID = 1,
	GALE_NODE_REFUSE = 2,	/* the node was given up: the next packet of its flows is refused */
	GALE_NODE_LEAVING = 4,	/* about to stop: the node keeps its TCP connections, but UDP flows follow the ring again */
	GALE_NODE_DEPARTED = 8, /* the node takes no flows of the services in node_departures */
	GALE_NODE_WATCHED = 16, /* the node has failed: its connections note when it sends data (enum gale_tick_limit) */
};

enum gale_next_hop_state {
	GALE_HOP_UNRESOLVED = 0,
	GALE_HOP_RESOLVED = 1,
};

/* Also valid for a next hop that is not resolved. */
enum gale_next_hop_reach {
	GALE_HOP_ALL_MODES = 0,
	GALE_HOP_NO_L2 = 1, /* an L2 frame would not arrive at the node, but at a router or a replica */
};

/*
 * Key of services (HASH). A range of ports has one entry, with its first port and range = 1. An entry with protocol ICMP (1) or ICMPv6 (58)
 * and port 0 means that the address belongs to a service.
 */
struct gale_service_key {
	struct gale_address address;
	__be16 port;
	__u8 protocol;
	__u8 range; /* 1: the entry of a range of ports */
};

/* Key of service_ranges (LPM_TRIE): a block of ports with the same first bits. The value is the first port of the range, __be16. */
struct gale_range_key {
	__u32 prefix_length; /* 144, and as many bits of the port as its block shares */
	struct gale_address address;
	__u8 protocol;
	__u8 zero;
	__be16 port;
};

/* Value of services. It is always replaced as a whole, so a packet sees the old value or the new one. */
struct gale_service {
	__u32 ring;	    /* index in the map rings, or GALE_RING_NONE */
	__u32 persistence;  /* in units of 1,024 ms. This and the next two count only with extras: earlier releases had other data here */
	__u16 first_id;	    /* of the addresses and services that share turns and clients */
	__u16 client_bits;  /* so many of the 128 bits of an address identify a client */
	__u16 service_id;   /* index of its counters and its policy */
	__be16 target_port; /* for all nodes with GALE_SERVICE_TARGET_PORT, otherwise for nodes without a port of their own */
	__u8 forwarding;    /* enum gale_forwarding */
	__u8 hash;	    /* enum gale_hash */
	__u8 flags;	    /* enum gale_service_flag */
	__u8 extras;	    /* enum gale_service_extra */
};

/*
 * rings: ARRAY_OF_MAPS of ARRAYs with one element, this. A new ring is a new inner map, filled and then
 * put at a number by one update, which for the inner map's lifetime is never written again.
 */
struct gale_ring {
	__u16 node_index[GALE_RING_SLOTS];
};

/*
 * Value of ring_absent (ARRAY by ring number): bit (node index & 63) of word (node index >> 6) is set if the ring does not contain the
 * node. All zeros for rings that an earlier release wrote.
 */
struct gale_ring_absent {
	__u64 nodes[GALE_NODES_MAX / 64];
};

/* Value of nodes (ARRAY by node index). All zeros if there is no node. */
struct gale_node {
	struct gale_address address;
	__u32 generation; /* differs after a new registration */
	__be16 port;	  /* for services without GALE_SERVICE_TARGET_PORT; 0: the service's target port */
	__u8 flags;	  /* enum gale_node_flag */
	__u8 zero;
};

/*
 * Value of node_departures (HASH by the generation of a node): bit (service id & 63) of word (service id >> 6) is set if the node has left
 * that service for longer than flow_grace. In node_drains, the bit is set if the node is drained and keeps that service's clients.
 */
struct gale_departures {
	__u64 services[GALE_SERVICES_MAX / 64];
};

/* Value of node_silence (ARRAY by node index): SYNs that the node has not answered, as this replica sees it. */
struct gale_silence {
	__u32 answered_ms;     /* when the node last accepted a connection; up to 32 ms too early */
	__u32 since_ms;	       /* the first SYN after answered_ms */
	__u32 asked_ms;	       /* the last SYN after answered_ms; up to 32 ms too early */
	__u32 clients;	       /* a bit for the hash of each client address that sent these SYNs; 0: the node has answered since */
	__u32 flows;	       /* a bit for the hash of each client address and port that sent these SYNs */
	__u32 refused_ms;      /* when the node last refused a connection */
	__u16 refused_service; /* the service id of that connection, plus 1; 0: the node has accepted a connection to it since */
	__u16 debt_until;      /* in units of 1,024 ms. If this is more than 32 of them ahead, first SYNs do not avoid the node */
	__u32 exhausted_ms;    /* when a new flow last found no source port towards the node; 0: never */
};

/*
 * Value of node_limits (ARRAY by node index), for max_connections. Both counts have confirmed flows in the upper half, and TCP handshakes
 * in the lower.
 */
struct gale_node_limit {
	__u64 connections;
	__u64 swept;	  /* what gale_sweep has found in its present pass. User space then corrects connections by the difference */
	__u32 limit;	  /* 0: none */
	__u32 crowded_ms; /* since when handshakes fill the rest of the limit; 0: they do not */
};

/* Value of service_policies (ARRAY by service id). All zeros for a service without least_connections and client_limits. */
struct gale_service_policy {
	__u32 client_connections; /* 0: no limit */
	__u32 client_interval_ns; /* a second by per_second; 0: no limit */
	__u16 first_id;		  /* of the service's addresses, which share their counts */
	__u16 members;		  /* how many nodes service_members has */
	__u8 flags;		  /* enum gale_service_flag: only those that need this entry */
	__u8 zero[3];
};

/* Value of service_members (HASH by 65,536 times first_id, plus a position from 0): a node of a service with least_connections. */
struct gale_member {
	__u32 node_index; /* the upper half has the index of the node's second address, or 0 */
	__u32 weight;
};

/* Key of node_tallies and client_tallies (LRU_HASH). Only the programs write these maps (services/tally.h). */
struct gale_tally_key {
	__u32 subject[2]; /* 0 and the index of a node, 0 and an IPv4 address, or the first half of an IPv6 address */
	__u32 first_id;
	__u32 version; /* of IP; 0 for a node */
};

/* Value of node_tallies and client_tallies. */
struct gale_tally {
	__s32 open;
	__s32 swept; /* what gale_sweep has found in this pass */
	__u32 pass;  /* during which the entry was last changed */
	__u32 zero;
	__u64 due_ns; /* of a client: when it has its whole allowance of a second again */
};

/* Value of tally_passes (ARRAY of one). The present or next pass of gale_sweep has the number complete + aborted + 1. */
struct gale_tally_passes {
	__u32 complete; /* the number of the last complete pass */
	__u32 aborted;	/* passes since then */
	__u32 is_running;
};

/* node_given_up: ARRAY of __u32 by node index: when user space last wrote a table in which the node was given up. 0: never. */

/* Value of next_hops (ARRAY by node index): this replica's next hop to the node. */
struct gale_next_hop {
	__u32 ifindex;
	__u32 mtu; /* of the interface or the route, with the IP header */
	__u8 destination_mac[6];
	__u8 source_mac[6];
	__u8 state;			    /* enum gale_next_hop_state */
	__u8 vlan_count;		    /* tags to add: 0, 1 or 2 */
	__be16 vlan_tci[2];		    /* outer first */
	__u8 reach;			    /* enum gale_next_hop_reach */
	__u8 is_local;			    /* 1: the node is on this machine */
	struct gale_address source_address; /* for NAT and tunnels; zero: one of the addresses in config */
};

/* idle_timeouts: ARRAY of __u32 by service id: the idle_timeout of the service in ms. 0: the timeouts in config apply. */

/*
 * Key of blocks (LPM_TRIE): a range of blocked clients. IPv4 prefixes are 96 bits longer, because their addresses are mapped to IPv6. The
 * value, __u32, is the index in block_pages.
 */
struct gale_block_key {
	__u32 prefix_length;
	struct gale_address address;
};

/* Key of allowed_clients (LPM_TRIE): a network whose clients may use a service with GALE_SERVICE_ALLOW. The value, __u32, is 0. */
struct gale_allowed_key {
	__u32 prefix_length; /* 32 longer than that of the same range in blocks */
	__u16 service_id;
	__u16 version; /* of IP: 4 or 6, so that ::/0 does not contain IPv4 */
	struct gale_address address;
};

GALE_ASSERT_SIZE(gale_service_key, 20);
GALE_ASSERT_SIZE(gale_range_key, 24);
GALE_ASSERT_SIZE(gale_service, 20);
GALE_ASSERT_SIZE(gale_ring, 131074);
GALE_ASSERT_SIZE(gale_ring_absent, 2048);
GALE_ASSERT_SIZE(gale_node, 24);
GALE_ASSERT_SIZE(gale_departures, 512);
GALE_ASSERT_SIZE(gale_node_limit, 24);
GALE_ASSERT_SIZE(gale_service_policy, 16);
GALE_ASSERT_SIZE(gale_member, 8);
GALE_ASSERT_SIZE(gale_tally_key, 16);
GALE_ASSERT_SIZE(gale_tally, 24);
GALE_ASSERT_SIZE(gale_tally_passes, 12);
GALE_ASSERT_SIZE(gale_next_hop, 44);
GALE_ASSERT_SIZE(gale_block_key, 20);
GALE_ASSERT_SIZE(gale_allowed_key, 24);

#endif
