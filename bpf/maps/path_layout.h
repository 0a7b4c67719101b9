/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* What clients and probes meet on the paths to nodes. maps/layout.h has the rules for these types. */
#ifndef GALELB_PATH_LAYOUT_H
#define GALELB_PATH_LAYOUT_H

#include "maps/base_layout.h"

/* Value of handshakes (PERCPU_HASH by 65,536 times the service id, plus the node index). User space deletes idle entries. */
struct gale_handshakes {
	__u32 begun;
	__u32 repeated;		    /* further SYNs of a handshake */
	__u32 answered;		    /* L4: by a SYN/ACK, or by a first datagram */
	__u32 refused;		    /* L4: by a reset, or with UDP by "port unreachable" */
	__u32 completed;	    /* by the client's acknowledgement */
	__u32 client_ms;	    /* when client was written */
	struct gale_address client; /* the last one that has repeated a SYN, begun a UDP flow, or connected */
};

/* Value of probes (ARRAY by sequence number modulo GALE_PROBES_MAX): a SYN that user space has sent, and its answer. */
struct gale_probe {
	__u32 sequence;
	__be32 destination; /* the last word of the address */
	__be16 destination_port;
	__be16 source_port;
	__be16 mss;	   /* of the answer; 0 unless that is its first option */
	__u8 answer_flags; /* of TCP; 0: there is no answer yet */
	__u8 zero;
};

GALE_ASSERT_SIZE(gale_handshakes, 40);
GALE_ASSERT_SIZE(gale_probe, 16);

#endif
