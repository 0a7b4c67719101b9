/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Settings of a replica. maps/layout.h has the rules for these types. */
#ifndef GALELB_CONFIG_LAYOUT_H
#define GALELB_CONFIG_LAYOUT_H

#include "maps/flow_layout.h"
#include "maps/service_layout.h"

/* The response to packets that no node can get. */
enum gale_refusal {
	GALE_REFUSE_RESET = 0, /* TCP reset, ICMP port unreachable for UDP */
	GALE_REFUSE_DROP = 1,
};

/* The programs of 0.3.0 give 512 a meaning, so it stays clear. */
enum gale_config_flag {
	GALE_CONFIG_NO_SOURCE_NAT = 1, /* source_nat = "off": nodes see the client's address */
	GALE_CONFIG_BLOCKS = 2,	       /* blocks is not empty: look there first */
	GALE_CONFIG_DEAD_MAN = 4,      /* dead_man is on: new flows only before the deadline */
	GALE_CONFIG_CLAMP_MSS = 8,     /* L4: limit the MSS in SYN packets to the MTU of the interfaces */
	GALE_CONFIG_STOPPED = 16,      /* gale-lb was stopped: forward only until forward_until */
	GALE_CONFIG_MOVING = 32,       /* flows are being moved here from another table or replica: do not refuse packets without a flow */
	GALE_CONFIG_RANGES = 64,       /* service_ranges is not empty: look there for what services does not have */
	GALE_CONFIG_LEASES = 128,      /* address_leases is not empty: some service addresses move between replicas */
	GALE_CONFIG_REMOVED = 256,     /* flows of removed services may exist */
	GALE_CONFIG_LIMITS = 1024,     /* count flows: some nodes have a limit in node_limits, or some services a policy */
	GALE_CONFIG_POLICIES_ONLY = 2048, /* with GALE_CONFIG_LIMITS: no node has a limit, so node_limits needs no counts */
	GALE_CONFIG_REPLICA_MACS = 4096,  /* replica_macs is not empty */
	GALE_CONFIG_LOOPBACK = 8192,	  /* gale_tc_loopback is in use. Earlier releases clear the flag, but leave the program attached */
	GALE_CONFIG_SHARED = 16384,	  /* nodes may be on the replicas' machines, and moving addresses are on no interface */
	GALE_CONFIG_XDP_ATTACHED = 32768, /* gale_xdp_public has seen what gale_tc_public gets from outside */
	GALE_CONFIG_RELEASED = 65536,	  /* some leases have GALE_LEASE_RELEASED */
	GALE_CONFIG_PERSISTENCE = 131072, /* some services have GALE_EXTRA_PERSISTENCE */

	GALE_CONFIG_ONLY_SERVICES = 2097152, /* refuse_other_ports: service and source addresses offer only their services */

	GALE_CONFIG_NOTE_PORTS = 0x10000000,   /* their other ports are open, and used_ports names those that are in use */
	GALE_CONFIG_XDP_BYPASSED = 0x20000000, /* a card refuses what XDP sends, so gale_xdp_public leaves all packets to TC */

	GALE_CONFIG_SEVERAL_L4 = 0x40000000, /* several services use flow_table */

	GALE_CONFIG_ROUTES_V4 = 0x1000000,   /* answers to IPv4 clients follow client_routes */
	GALE_CONFIG_ROUTES_ULA = 0x2000000,  /* so do those to fc00::/7 */
	GALE_CONFIG_ROUTES_V6 = 0x4000000,   /* so do those to other IPv6 clients */
	GALE_CONFIG_ROUTE_VIEWS = 0x8000000, /* some service addresses have their own view in client_routes */
	GALE_CONFIG_RELAYS = 1048576,	     /* some leases have GALE_LEASE_RELAYED */
};

/* What precedes gale_tc_public. */
enum gale_xdp_ahead {
	GALE_XDP_NONE = 0,
	GALE_XDP_PARTIAL = 1,  /* gale_xdp_public with tc_behind */
	GALE_XDP_COMPLETE = 2, /* it forwards all packets from outside */
};

/*
 * The ports of the host that no service can take over. Port p, in host order, is bit (p & 63) of
 * word (p >> 6).
 */
struct gale_control_ports {
	__u64 tcp[GALE_PORT_WORDS];
	__u64 udp[GALE_PORT_WORDS];
};

/* The first source addresses in config may be exclusive: the host does not use them. */
struct gale_source_ports {
	__u32 exclusive_v4; /* how many */
	__u32 exclusive_v6;
	__u64 skipped[GALE_PORT_WORDS]; /* ports of the other addresses that flows do not get; bits as in control_ports */
};

/*
 * Value of small_tables_1 (ARRAY of one): what gale-lb writes again after each start, field by field through mapped memory. A new field
 * takes spare bytes if 0 is its default and earlier releases may ignore it. Any other change needs the next number in the map's name.
 */
struct gale_small_tables {
	__u64 services_version; /* another one after each change of services or ranges; 0 during a change. See service_of_client */
	__u64 writers_until;	/* CLOCK_MONOTONIC in ns, for GALE_EXTRA_ONE_WRITER; 0: no limit */
	__u64 spare[46];
	__u32 used_ports[GALE_USED_PORTS_MAX]; /* the programs add: 1 << 24 | protocol << 16 | port in host order. 0: unused */
	struct gale_control_ports control_ports;
	struct gale_source_ports source_ports;
	__u64 unused[GALE_PORT_WORDS]; /* 0.3.0 writes here */
};

/* dead_man: ARRAY of one __u64, CLOCK_MONOTONIC in ns: new flows are refused after it (GALE_CONFIG_DEAD_MAN). */

/* forward_until: ARRAY of one __u64, CLOCK_MONOTONIC in ns: every packet passes after it (GALE_CONFIG_STOPPED). */

/* keep_until: ARRAY of one __u64, CLOCK_BOOTTIME in ns: a shared machine answers for addresses without a lease at most until then. */

/*
 * public_mac: ARRAY of one __u64, the public interface's address as it is in a frame, then two zeros. Frames for others are not ours. 0:
 * it has none, and all are. With several_public, the map machine has the address of each interface.
 */

/*
 * replica_macs, replica_addresses: HASHes whose keys are the MAC addresses (as in public_mac) and IP addresses of other replicas' machines.
 * Filled only while this machine is a node, so that they may send L2 frames here.
 */

/* A public interface. */
struct gale_link {
	__u32 ifindex; /* 0: the element is unused */
	__u8 mac[6];
	__u16 mtu;
};

/* A prefix of an IPv4 address, or of the first half of an IPv6 address, in network order. If both are 0, it has no client. */
struct gale_network {
	__u64 address;
	__u64 host_mask;
};

/* Value of machine (ARRAY of one). The keys of own_addresses (HASH) are the addresses of both sides, and those added to lo. */
struct gale_machine {
	__u8 public_mac[6];
	__u8 private_mac[6];
	__u16 public_mtu;
	__u16 private_mtu;
	struct gale_address fixed_source_v4; /* the NAT source towards nodes on this machine if no moving address can be */
	struct gale_address fixed_source_v6;
	__u64 endings[GALE_ENDING_WORDS]; /* of own_addresses; bits as in control_ports */

	struct gale_link public_links[GALE_PUBLIC_LINKS_MAX]; /* in no order, with gaps: each keeps its element across restarts */

	struct gale_network usual_v4[GALE_USUAL_NETWORKS_MAX]; /* clients whose answers need no look at client_routes */
	struct gale_network usual_v6[GALE_USUAL_NETWORKS_MAX];
};

/* Value of config (ARRAY of one): settings that can change at run time. */
struct gale_config {
	__u32 flags; /* enum gale_config_flag */
	__u32 hash_seed;
	__u32 public_ifindex; /* of several, the first one that has a link */
	__u32 private_ifindex;
	__u16 port_first; /* NAT source ports of addresses that are not exclusive; inclusive, host order */
	__u16 port_last;
	__u8 on_node_failure; /* enum gale_refusal */
	__u8 on_no_nodes;     /* enum gale_refusal */
	__u8 on_no_flow;      /* enum gale_refusal: for TCP packets without a flow */
	__u8 source_v4_count;
	__u8 source_v6_count;
	__u8 tunnel_bits_v4; /* L3: the number of low bits of the tunnel source that vary by flow */
	__u8 tunnel_bits_v6;
	__u8 flow_port_bits;		    /* flow_ports has 2 to this power elements */
	__u32 public_mtu;		    /* the smallest of the public interfaces; larger responses of nodes get an ICMP error */
	__u32 timeout_ms[GALE_FLOW_STATES]; /* by enum gale_flow_state; element 0 is unused */
	__u32 flow_sets;		    /* buckets of flow_table. The position of a flow depends on it, flow_seed and flow_port_bits */
	__u32 flow_seed;
	struct gale_address source_v4[GALE_SOURCES_MAX]; /* IPv4 is mapped to IPv6 */
	struct gale_address source_v6[GALE_SOURCES_MAX];
	struct gale_address tunnel_source_v4; /* L3: outer source address */
	struct gale_address tunnel_source_v6;
};

/* Section .rodata.options: set once, after opening and before loading. */
struct gale_options {
	__u32 explain;			/* only with tracing. 1: write only to trace_scratch, which contains the result */
	__u32 coarse_clock;		/* 1: the kernel supports bpf_ktime_get_coarse_ns (5.11), which is faster */
	__u32 private_headerless;	/* 1: packets on the private interface begin with their IP header (WireGuard, TUN) */
	__u32 tc_behind;		/* gale_xdp_public only. 1: gale_tc_public follows it and forwards the packets that XDP cannot */
	__u32 copy_flows;		/* 1: flow_changes tells which flows have changed. If not, the verifier removes that code */
	struct gale_address private_v6; /* an address in the IPv6 subnet of the private interface */
	struct gale_address private_v6_mask; /* of that subnet; 0 if there is none */
	__u32 xdp_ahead;		     /* enum gale_xdp_ahead: gale_tc_public only */
	__u32 several_public;		     /* 1: there is more than one public interface. If not, the verifier removes that code */
};

GALE_ASSERT_SIZE(gale_control_ports, 16384);
GALE_ASSERT_SIZE(gale_source_ports, 8200);
GALE_ASSERT_SIZE(gale_small_tables, 33288);
GALE_ASSERT_SIZE(gale_config, 364);
GALE_ASSERT_SIZE(gale_options, 60);
GALE_ASSERT_SIZE(gale_link, 12);
GALE_ASSERT_SIZE(gale_machine, 880);
GALE_ASSERT_SIZE(gale_network, 16);

#endif
