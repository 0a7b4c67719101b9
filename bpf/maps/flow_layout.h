/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Flows and their source ports. maps/layout.h has the rules for these types. */
#ifndef GALELB_FLOW_LAYOUT_H
#define GALELB_FLOW_LAYOUT_H

#include "maps/base_layout.h"

enum gale_flow_direction {
	GALE_FLOW_FORWARD = 0, /* client to node */
	GALE_FLOW_REVERSE = 1, /* node to client */
};

/* Whether a connection begins with a PROXY protocol header for the node (forwarding/proxy.h), and how far that is. */
enum gale_flow_proxy {
	GALE_PROXY_HEADER = 2,
	GALE_PROXY_SENT = 4,	  /* to the node, which may not have received it */
	GALE_PROXY_TAKEN = 8,	  /* the node has acknowledged it */
	GALE_PROXY_ANSWERED = 16, /* proxy_checks has the distance of the node's SYN/ACK */
	GALE_PROXY_EARLY = 32,	  /* data has followed it before the node has acknowledged it. Without SENT, the header was lost then */
	GALE_PROXY_DOUBTED = 64,  /* after a reset or another SYN, the node may no longer have the connection that got the header */
	GALE_PROXY_NO_LATE_DATA = 128, /* after the node's FIN, data of the client could begin another connection there */
};

/*
 * SYN_SENT, SYN_RECEIVED and UDP_ONE_WAY are half-open: new flows may evict such a flow, one in TIME_WAIT, and a silent one in FIN or
 * CLOSED. Of the others, only those in UDP give way, if their service has the largest share.
 */
enum gale_flow_state {
	GALE_FLOW_NONE = 0,
	GALE_FLOW_SYN_SENT = 1,	    /* client's SYN went to the node */
	GALE_FLOW_SYN_RECEIVED = 2, /* node's SYN/ACK went to the client */
	GALE_FLOW_ESTABLISHED = 3,
	GALE_FLOW_FIN = 4,	 /* one side has sent its FIN; data of the other may follow for hours */
	GALE_FLOW_TIME_WAIT = 5, /* both have; the source port is quarantined until swept */
	GALE_FLOW_CLOSED = 6,	 /* reset by either, or ended by GaleLB; quarantined as well */
	GALE_FLOW_UDP_ONE_WAY = 7,
	GALE_FLOW_UDP = 8, /* the node has answered, and the flow is more than a brief exchange */
	GALE_FLOW_STATES = 9,
};

/* The key of a flow: addresses, ports and protocol as the packet arrives on its side. */
struct gale_flow_key {
	struct gale_address source;
	struct gale_address destination;
	__be16 source_port;
	__be16 destination_port;
	__u8 protocol;
	__u8 zero[3];
} __attribute__((aligned(8)));

/*
 * A flow in one direction: the new addresses and ports of its packets. The key of the other direction has them reversed: (destination,
 * source, destination_port, source_port).
 */
struct gale_flow {
	struct gale_address source;
	struct gale_address destination;
	__be16 source_port;
	__be16 destination_port;
	__u32 node_generation;
	__u16 node_index;
	__u16 service_id;
	__u32 last_seen_ms;
	__u32 created_ms;
	__u8 state;	/* enum gale_flow_state */
	__u8 direction; /* enum gale_flow_direction, with the bits of enum gale_flow_proxy */
	union {
		__u8 fin_client;       /* confirmed TCP: not 0 once the client has closed */
		__u8 client_datagrams; /* UDP_ONE_WAY: the client's datagrams after the first */
		__u8 client_end_marks; /* GALE_GENERATION_ENDED: enum gale_end_mark, beside the FIN */
		__u8 client_progress;  /* the whole byte, in any state */
	};
	union {
		__u8 fin_node;	     /* confirmed TCP: not 0 once the node has closed */
		__u8 node_datagrams; /* UDP_ONE_WAY: the node's datagrams */
		__u8 port_status;    /* SYN_SENT, bits 0 and 1: enum flow_port */
		__u8 syn_status;     /* SYN_SENT, bits 2 to 7: enum flow_syn */
		__u8 node_end_marks; /* GALE_GENERATION_ENDED: enum gale_end_mark, beside the FIN */
		__u8 node_progress;  /* the whole byte, in any state */
	};
	__u32 address_csum_diff; /* ones-complement sum: new addresses less the key's */
	__u32 port_csum_diff;
} __attribute__((aligned(8)));

enum gale_flow_trait {
	GALE_FLOW_IPV6 = 1,
	GALE_FLOW_REPLACED = 2, /* the client has opened another flow from the same port: only packets of the node find this one */
	GALE_FLOW_COOKIE = 4,	/* it began with a SYN cookie, and cookie_flows has its numbers */
};

/*
 * The upper bits of traits say when a node with GALE_NODE_WATCHED has last sent data on the connection. They have the number of that tick,
 * from 1 to GALE_TICK_COUNT in a circle, or 0. Replicas do not copy it.
 */
enum gale_tick_limit {
	GALE_TICK_SHIFT = 3,
	GALE_TICK_COUNT = 31,
	GALE_TICK_MS = 4096,
};

/*
 * A flow as flow_table stores it, with both directions, in one cache line: (client, service) becomes (source, node), and (node, source)
 * becomes (service, client). Addresses are the last words only. The others are in flow_addresses for IPv6, and known for IPv4.
 */
struct gale_flow_slot {
	__be32 client;
	__be32 service;
	__be32 node;
	__be32 source; /* of packets to the node */
	__be16 client_port;
	__be16 service_port;
	__be16 node_port;
	__be16 source_port;
	__u8 protocol; /* 0: the slot is free or being replaced */
	__u8 traits;   /* enum gale_flow_trait: the upper bits have a tick of gale_tick_limit */
	__u8 state;    /* enum gale_flow_state */
	union {
		__u8 fin_client;       /* confirmed TCP: not 0 once the client has closed */
		__u8 client_datagrams; /* UDP_ONE_WAY: the client's datagrams after the first */
		__u8 client_end_marks; /* GALE_GENERATION_ENDED: enum gale_end_mark, beside the FIN */
		__u8 client_progress;  /* the whole byte, in any state */
	};
	union {
		__u8 fin_node;	     /* confirmed TCP: not 0 once the node has closed */
		__u8 node_datagrams; /* UDP_ONE_WAY: the node's datagrams */
		__u8 port_status;    /* SYN_SENT, bits 0 and 1: enum flow_port */
		__u8 syn_status;     /* SYN_SENT, bits 2 to 7: enum flow_syn */
		__u8 node_end_marks; /* GALE_GENERATION_ENDED: enum gale_end_mark, beside the FIN */
		__u8 node_progress;  /* the whole byte, in any state */
	};
	__u8 proxy;    /* enum gale_flow_proxy */
	__u16 copied;  /* not 0: another replica has reported the flow, and no packet has come here since. User space gives the number */
	__u32 version; /* odd while the slot is being written; another one afterwards, and once the flow is deleted */
	__u32 node_generation;
	__u16 node_index;
	__u16 service_id;
	__u32 last_seen_ms; /* by packets of both directions; written at most once a second */
	__u32 created_ms;
	__u32 port_index;	 /* index in flow_ports */
	__u32 address_csum_diff; /* from the client to the node; the other direction has the complement */
	__u32 port_csum_diff;
} __attribute__((aligned(64)));

/*
 * Value of flow_table (ARRAY): a bucket, half a page. The key of a client's packet selects the bucket, with flow_seed and flow_sets of
 * config: see flows/flow_slot.h.
 */
struct gale_flow_set {
	struct gale_flow_slot slot[GALE_FLOW_SLOTS];
	__u16 tag[GALE_FLOW_SLOTS + 2];	 /* of the key's hash; 0: the slot is free, 1: GALE_FLOW_REPLACED. The last two have no slot */
	__u16 rank[GALE_FLOW_SLOTS + 2]; /* 0: never evicted; otherwise 0x8000 and when last seen, in units of 32 ms */
};

/*
 * flow_changes: ARRAY of __u32, by bucket, with copy_flows of gale_options; otherwise it has one element. Bit n: the flow in slot n was
 * confirmed, closed or reopened by a packet. User space sets it to 0 before it reads the slots, so it finds changed flows without reading
 * the table.
 */

/* Value of flow_addresses (ARRAY by bucket): the first three words of IPv6 addresses, for client, service, node and source. */
struct gale_flow_addresses {
	__be32 high[GALE_FLOW_SLOTS + 2][4][3];
};

/*
 * Value of proxy_starts (ARRAY by bucket): the first sequence number of each client whose node gets a PROXY protocol header, as in the
 * node's SYN/ACK.
 */
struct gale_proxy_starts {
	__u32 first[GALE_FLOW_SLOTS + 2];
};

/* What decides whether a client's segment may follow its PROXY protocol header. Replicas do not copy it. */
struct gale_proxy_check {
	__u32 distance; /* the node's first sequence number less the client's */
	__u32 since_ms; /* the last reset of either side, or the last segment with GALE_PROXY_EARLY */
};

/* Value of proxy_checks (ARRAY by bucket). */
struct gale_proxy_checks {
	struct gale_proxy_check slot[GALE_FLOW_SLOTS + 2];
};

/*
 * flow_ports: ARRAY of __u64, 2 ^ flow_port_bits of config. Which flow has a source port towards a node: bits 0 to 31 are its slot (32
 * times the bucket, and the number in it), bits 32 to 47 a tag of the key, bits 48 and above enum gale_port_mark. Neighboring ports are
 * in neighboring words.
 */
enum gale_port_mark {
	GALE_PORT_FREE = 0,
	GALE_PORT_HALF_OPEN = 1, /* another flow may take it: at once, or with UDP some seconds after the last question */
	GALE_PORT_ENDED = 2,	 /* the flow is in TIME_WAIT or half-closed: another one may take it when both sides have been silent */
	GALE_PORT_HELD = 3,
};

/* Bits of client_end_marks and node_end_marks, in a flow with GALE_GENERATION_ENDED. */
enum gale_end_mark {
	GALE_END_ASKED = 2, /* user space tries to make this side send a packet */
	GALE_END_HEARD = 4, /* a packet of this side was refused */
};

/* What gale_end reads from its frame, behind the Ethernet header. */
struct gale_end_request {
	__u32 slot;    /* 32 * bucket + slot */
	__u32 version; /* of that slot */
	__u32 deletes; /* 1: delete the flow, and do not tell other replicas */

	__u32 only_idle; /* 1: end it only if it is a connection whose idle timeout has passed, here and by the next two times */
	__u32 idle_ms;	 /* the time since the last packet that other replicas know of */
	__u32 known_ms;	 /* for so long, no replica can have seen a packet that is unknown */
};

/* What gale_end returns. */
enum gale_end_result {
	GALE_END_GONE = 0,    /* the slot has another flow by now, or none */
	GALE_END_DELETED = 1, /* or ended with nobody to tell: a confirmed UDP flow */
	GALE_END_CLOSED = 2,
	GALE_END_KEPT = 3, /* with only_idle: the flow is not known to be idle */
};

/*
 * Value of sweep (ARRAY of two): the progress and results of a pass over the flow table. User space sets the first element to zero, and
 * runs gale_sweep until next is past the last slot. The packet programs use the second one, in which next counts buckets.
 */
struct gale_sweep {
	__u64 next;  /* position of the next entry: 32 * bucket + slot */
	__u64 flows; /* remaining confirmed flows that have not ended */
	__u64 half_open;
	__u64 expired;	   /* expired flows that were deleted */
	__u32 orphans;	   /* half-open flows that expired after another flow had taken their port */
	__u32 idle;	   /* remaining connections whose idle timeout has passed, and which user space may end */
	__u32 attended_ms; /* only in the second element: when gale_sweep last ran */
	__u32 removed;	   /* with GALE_CONFIG_REMOVED: remaining flows whose service was removed */
};

/* Value of node_ports (ARRAY by node index): what the programs have learned about the source ports towards a node. */
struct gale_node_ports {
	__u32 ignored_reset_ms; /* when the node last seemed to ignore the reset of a port. Bits 0 and 1: how often in a row */
	__u32 crowded_ms;	/* when a SYN last found no port because of handshakes */
	__u32 overrun_ms;	/* the same for a repeated SYN */
	__be16 crowded_port;	/* the node's port of that SYN */
	__u16 is_scarce;	/* not 0: the last SYN has taken the port of another flow */
	__u32 obeyed_reset_ms;	/* when the node last accepted a SYN after a reset of its port */
};

/* source_cursors: ARRAY of __u32 by node index, programs' own: where the search for a source port goes on. */

GALE_ASSERT_SIZE(gale_flow_key, 40);
GALE_ASSERT_SIZE(gale_flow, 64);
GALE_ASSERT_SIZE(gale_flow_slot, 64);
GALE_ASSERT_SIZE(gale_flow_set, 2048);
GALE_ASSERT_SIZE(gale_flow_addresses, 1536);
GALE_ASSERT_SIZE(gale_proxy_starts, 128);
GALE_ASSERT_SIZE(gale_proxy_check, 8);
GALE_ASSERT_SIZE(gale_proxy_checks, 256);
GALE_ASSERT_SIZE(gale_end_request, 24);
GALE_ASSERT_SIZE(gale_sweep, 48);
GALE_ASSERT_SIZE(gale_node_ports, 20);

#endif
