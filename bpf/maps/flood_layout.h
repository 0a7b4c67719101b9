/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Floods of SYNs, and SYN cookies. maps/layout.h has the rules for these types. */
#ifndef GALELB_FLOOD_LAYOUT_H
#define GALELB_FLOOD_LAYOUT_H

#include "maps/flow_layout.h"

enum gale_flood_limit {
	GALE_FLOOD_SHARDS = 8,	       /* sets of counters of a service, over which the processors are spread */
	GALE_COOKIE_PERIOD_SHIFT = 14, /* from milliseconds. A cookie is valid in its period and the next one */
	GALE_COOKIE_SECRETS = 4,
	GALE_COOKIE_CLIENTS = 16384,
};

/* What translates a flow with GALE_FLOW_COOKIE. */
struct gale_cookie_flow {
	__u32 cookie;		/* the sequence number of the SYN/ACK that the client has got. Its lowest bits name the client's options */
	__u32 first;		/* the number of the client's first byte */
	__u32 shift;		/* the cookie less the sequence number of the node's SYN/ACK; not valid in SYN_SENT */
	__u8 node_scale;	/* of the node's windows, or 15 if it scales none; not valid in SYN_SENT */
	__u8 window;		/* the client's first window, in units of 256 bytes */
	__u8 has_node_spoken;	/* 1: the node has sent more than its SYN/ACK, so it has the connection */
	__u8 has_client_spoken; /* 1: the client has sent more than probes of its closed window, so answers reach it */
};

/* Value of cookie_flows (ARRAY by bucket). */
struct gale_cookie_flows {
	struct gale_cookie_flow slot[GALE_FLOW_SLOTS + 2];
};

/* One cache line. */
struct gale_cookie_counts {
	__u64 sent;
	__u64 accepted;
	__u64 zero[6];
};

/* The smallest MSS that the nodes of a service have lately announced. */
struct gale_node_mss {
	__u32 bytes; /* 0: none is known */
	__u32 seen_ms;
};

/* What is known of the flood of one service. */
struct gale_flood {
	__u32 flooded_ms;	     /* when a flood was last seen; 0: not lately */
	__u32 sent_ms;		     /* when a cookie was last sent, up to a second too early; 0: not lately */
	__u32 counted_ms;	     /* since when abandoned counts */
	__u32 abandoned;	     /* handshakes that only their client has left open, and that a SYN has evicted soon */
	__u32 reviewed_ms;	     /* when unaccepted was written */
	__u32 unaccepted;	     /* cookies that were sent until then, less those that were accepted */
	struct gale_node_mss mss[2]; /* of IPv4 and IPv6 */
	__u64 zero[3];
	struct gale_cookie_counts counts[GALE_FLOOD_SHARDS];
};

/* A key of SipHash. */
struct gale_cookie_secret {
	__u64 low;
	__u64 high;
};

/* A client that has acknowledged a cookie. */
struct gale_cookie_client {
	struct gale_flow_key key;
	__u32 cookie;
	__u32 first; /* the number of its first byte */
};

/* Value of floods (ARRAY of one). */
struct gale_floods {
	struct gale_cookie_secret secrets[GALE_COOKIE_SECRETS]; /* by period. User space replaces each one before its next turn */
	__u64 clients_written;
	__u64 zero[7];
	struct gale_flood services[GALE_SERVICES_MAX]; /* by service id */
	struct gale_cookie_client
	    clients[GALE_COOKIE_CLIENTS]; /* the latest ones, by clients_written. User space prompts those that wait */
};

GALE_ASSERT_SIZE(gale_cookie_flow, 16);
GALE_ASSERT_SIZE(gale_cookie_flows, 512);
GALE_ASSERT_SIZE(gale_cookie_counts, 64);
GALE_ASSERT_SIZE(gale_node_mss, 8);
GALE_ASSERT_SIZE(gale_flood, 576);
GALE_ASSERT_SIZE(gale_cookie_secret, 16);
GALE_ASSERT_SIZE(gale_cookie_client, 48);
GALE_ASSERT_SIZE(gale_floods, 3145856);

#endif
