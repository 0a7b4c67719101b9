/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Reasons, counters and traces. maps/layout.h has the rules for these types. */
#ifndef GALELB_STATS_LAYOUT_H
#define GALELB_STATS_LAYOUT_H

#include "maps/flow_layout.h"

/*
 * The result of a packet: the index into reason_stats, and the label of the metrics. Each packet counts exactly one reason. RESET_SENT and
 * UNREACHABLE_SENT are counted in addition, if a refusal was answered, and so are PORT_REUSED_ANSWERED and PORT_REUSED_WAITING.
 */
enum gale_reason {
	/* passed to the kernel untouched */
	GALE_PASS_NOT_OURS = 0, /* no service has this address, port and protocol */
	GALE_PASS_CONTROL = 1,	/* a control or protected port; also the answer to a probe, which ends here */
	GALE_PASS_UNPARSED = 2, /* neither IPv4 nor IPv6, or cut short before its ports */
	GALE_PASS_FRAGMENT = 3, /* a later fragment that belongs to no known service packet */
	/* forwarded */
	GALE_FORWARDED_L4 = 4,
	GALE_FORWARDED_L3 = 5,
	GALE_FORWARDED_L2 = 6,
	GALE_RETURNED_L4 = 7,	 /* node to client, translated back */
	GALE_FORWARDED_ICMP = 8, /* an error about a flow, to its node */
	GALE_RETURNED_ICMP = 9,	 /* an error about a flow, to its client */
	/* answered here */
	GALE_ANSWERED_ECHO = 10,
	GALE_ANSWERED_TOO_BIG = 11,
	/* refused or dropped */
	GALE_DROP_MALFORMED = 12,    /* for a service, with a header that contradicts itself */
	GALE_DROP_FRAGMENT = 13,     /* for a service, and fragments are not forwarded in its mode */
	GALE_DROP_OPTIONS = 14,	     /* for a service, with an IPv4 option that asks for a route of its own */
	GALE_DROP_TTL = 15,	     /* would have expired here */
	GALE_DROP_BLOCKED = 16,	     /* client in blocks */
	GALE_DROP_NO_NODES = 17,     /* service without a ring; on_no_nodes */
	GALE_DROP_NODE_INVALID = 18, /* the ring names a node that nodes does not have; a bug above */
	GALE_DROP_NODE_REFUSED = 19, /* the flow's node was given up; on_node_failure */
	GALE_DROP_NO_FLOW = 20,	     /* TCP, not a SYN, and no flow */
	GALE_DROP_UNRESOLVED = 21,   /* the node's next hop has no neighbour entry here */
	GALE_DROP_TABLE_FULL = 22,   /* no room in flows among those that are confirmed */
	GALE_DROP_PORTS = 23,	     /* no free source port towards this node */
	GALE_DROP_NO_SOURCE = 24,    /* no source address of the node's family in config, or another replica has it */
	GALE_DROP_DEAD_MAN = 25,     /* new flow after the dead-man deadline, or a packet for an address without a lease */
	GALE_DROP_NAT_UNKNOWN = 26,  /* for our source address and port range, and no flow, while flows are moving */
	GALE_DROP_FAMILY = 27,	     /* service and node differ in family where that cannot be translated */
	GALE_DROP_TOO_BIG = 28,	     /* too big for the next hop and no answer possible */
	GALE_DROP_REWRITE = 29,	     /* a helper failed in the middle of a rewrite */
	/* counted besides one of the above */
	GALE_RESET_SENT = 30,
	GALE_UNREACHABLE_SENT = 31,
	/* dropped */
	GALE_DROP_NOT_ALLOWED = 32, /* the service is for other clients */
	GALE_DROP_NODE_FULL = 33,   /* every node that was found has as many connections as it may have */
	GALE_DROP_PROXY = 34,	    /* data that could pass for a PROXY protocol header, or a reset because a node has missed one */
	/* counted besides: as a last resort, a new flow took the source port of a UDP flow within 5 s of its last question */
	GALE_PORT_REUSED_ANSWERED = 35, /* that flow had an answer for each question */
	GALE_PORT_REUSED_WAITING = 36,	/* it had not: a late answer may reach another client */
	GALE_DROP_HANDSHAKES = 37,	/* a SYN in a flood: young handshakes have the ports or slots. The client repeats it */
	/* refused by client_limits */
	GALE_DROP_CLIENT_CONNECTIONS = 38, /* the client has as many connections as it may have */
	GALE_DROP_CLIENT_RATE = 39,	   /* it opens them too fast, and repeats this packet */
	/* dropped */
	GALE_DROP_LOOP = 40,	 /* L2 and L3: this replica or another one has balanced the packet before */
	GALE_DROP_NO_ROUTE = 41, /* L4: this machine has no route to the client */
	/* answered here */
	GALE_ANSWERED_TIME_WAIT = 42, /* a node's ACK for a port that it has in TIME_WAIT: it gets a reset, and the client's SYN again */
	GALE_ANSWERED_COOKIE = 43,    /* a SYN in a flood, or a probe of a client that has a cookie and no flow */
	/* dropped */
	GALE_DROP_COOKIE = 44,	       /* a segment that does not fit a handshake that the replica makes for a client with a cookie */
	GALE_DROP_WRITER_UNKNOWN = 45, /* first: a new flow while replicas may disagree about its node. The client repeats it */
	/* answered here */
	GALE_ANSWERED_REFUSAL = 46, /* a node's reset or ICMP error for a SYN: another node gets that SYN */
	GALE_ANSWERED_SYN = 47,	    /* a SYN for an open connection whose node has left the ring: its client gets an ACK */
	GALE_REASONS = 48,
};

/* Value of reason_stats (PERCPU_ARRAY by enum gale_reason), and in block_pages (by the index in blocks). */
struct gale_counter {
	__u64 packets;
	__u64 bytes;
};

/* Value in traffic_pages: by node index, and from GALE_NODES_MAX on by service id. Bytes are counted from the IP header. */
struct gale_traffic {
	__u64 connections;
	__u64 packets_to_node;
	__u64 bytes_to_node;
	__u64 packets_from_node;
	__u64 bytes_from_node;
	__u64 refused; /* new flows that were refused */
};

/* The interface on which a packet arrived. */
enum gale_trace_side {
	GALE_TRACE_PUBLIC = 0,
	GALE_TRACE_PRIVATE = 1,
};

/* A packet is reported if it matches all of it. */
struct gale_trace_filter {
	__u64 reasons;		     /* bits by enum gale_reason: the reason or the answer of the packet must be among them */
	struct gale_address address; /* with mask: a range that contains one of the packet's four addresses, received or sent */
	struct gale_address mask;
	__u32 service_id; /* or GALE_TRACE_ANY */
	__u32 node_index; /* or GALE_TRACE_ANY */
	__u32 one_in;	  /* each CPU reports one of this many matching packets */
	__be16 port;	  /* one of the packet's four ports; 0: any */
	__u8 protocol;	  /* 0: any */
	__u8 zero;
};

/* A record of traces (RINGBUF): one packet, as it arrived and as it left. */
struct gale_trace {
	__u64 at_ns;		   /* CLOCK_MONOTONIC */
	struct gale_flow_key came; /* as the packet arrived; ports are 0 if it has none */
	struct gale_flow_key left; /* as the packet was sent, with the outer header if encapsulated; zero if nothing was sent */
	__u32 length;		   /* of the IP packet that arrived */
	__u32 ifindex;
	__u32 service_id; /* GALE_TRACE_ANY: none was found */
	__u32 node_index; /* GALE_TRACE_ANY: none was looked at */
	__u32 verdict;	  /* XDP_* on the public side, TC_ACT_* on the private one */
	__u8 side;	  /* enum gale_trace_side */
	__u8 reason;	  /* enum gale_reason */
	__u8 answer;	  /* enum gale_reason: an additional one, such as a reset that was sent; GALE_REASONS: none */
	__u8 tcp_flags;
};

/* Value of trace_scratch (PERCPU_ARRAY of one), only with tracing. */
struct gale_trace_scratch {
	struct gale_trace packet; /* the last one, reported or not */
	__u64 matched;
	__u64 lost; /* not reported, because traces was full */

	struct gale_trace_filter filter; /* user space writes it for all processors before the programs run */
};

GALE_ASSERT_SIZE(gale_counter, 16);
GALE_ASSERT_SIZE(gale_traffic, 48);
GALE_ASSERT_SIZE(gale_trace_filter, 56);
GALE_ASSERT_SIZE(gale_trace, 112);
GALE_ASSERT_SIZE(gale_trace_scratch, 184);

#endif
