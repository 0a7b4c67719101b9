/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Records of connections. maps/layout.h has the rules for these types. */
#ifndef GALELB_LOG_LAYOUT_H
#define GALELB_LOG_LAYOUT_H

#include "maps/stats_layout.h"

enum gale_log_limit {
	GALE_LOG_BUFFER_BYTES = 16777216,
	GALE_LOG_DIRECT_MAX = 524288, /* L2 and L3 flows */
	GALE_LOG_REFUSALS = 4096,     /* that are remembered, so that a repeated packet gives no second record */
	GALE_LOG_LOST_FULL = 62,      /* index in reason_stats: records without room */
	GALE_LOG_LOST_FLOOD = 63,     /* the same for those beyond the budget of their service */
};

_Static_assert((int)GALE_REASONS <= GALE_LOG_LOST_FULL, "reasons do not need these counters");

/* The event that has ended a flow. User space combines it with the flow's state and with the forwarding table. */
enum gale_log_cause {
	GALE_CAUSE_NONE = 0,   /* no record: the connection goes on with another flow, or at another replica */
	GALE_CAUSE_CLOSED = 1, /* the order of the FINs is unknown */
	GALE_CAUSE_CLIENT_CLOSED = 2,
	GALE_CAUSE_NODE_CLOSED = 3,
	GALE_CAUSE_CLIENT_RESET = 4,
	GALE_CAUSE_NODE_RESET = 5, /* for UDP: port unreachable */
	GALE_CAUSE_EXPIRED = 6,
	GALE_CAUSE_EVICTED = 7,
	GALE_CAUSE_ENDED = 8, /* by GaleLB */
	GALE_CAUSE_MOVED = 9, /* the client's packets go to another node */
	GALE_CAUSE_REFUSED = 10,
};

/* A record of the ring buffer in log_buffer. */
struct gale_log_record {
	struct gale_flow_key key; /* of the client's packets */
	struct gale_flow flow;	  /* before its end. A refusal has only service_id */
	__u32 ended_ms;
	__u8 cause;   /* enum gale_log_cause */
	__u8 reason;  /* enum gale_reason: of a refusal */
	__u8 is_copy; /* 1: see copied of gale_flow_slot */
	__u8 zero;
};

/* Value of log_state (ARRAY of one). */
struct gale_log_state {
	__u8 logs[GALE_SERVICES_MAX];		 /* by service id. 1: its L4 flows give records */
	__u32 spent_until_ms[GALE_SERVICES_MAX]; /* up to when the budget of a service for attempts is used up */
	__u64 refusals[GALE_LOG_REFUSALS];	 /* the hash of a packet, above the time of its record */
};

/* Value of the HASH in log_direct, by the key of the client's packets: an L2 or L3 flow. */
struct gale_log_direct {
	struct gale_flow flow; /* GALE_FLOW_CLOSED: it has its record */
	__u64 hash;	       /* selects its word in flow_nodes or datagram_nodes */
};

GALE_ASSERT_SIZE(gale_log_record, 112);
GALE_ASSERT_SIZE(gale_log_state, 53248);
GALE_ASSERT_SIZE(gale_log_direct, 72);

#endif
