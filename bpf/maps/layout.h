/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * What the packet programs and user space share: map keys, map values, enums, limits.
 *
 * Every type has fixed-width fields, explicit zeroed padding and an asserted size. The types of C# are generated from them, with their
 * comments: GALELB_WRITE_LAYOUT=1 ./build.sh test DataPlane --filter Layout. A field whose comment begins with "enum NAME" has that type
 * there.
 *
 * Addresses are 16 bytes in network order; an IPv4 address is mapped (::ffff:a.b.c.d), so one key space
 * serves both families and the family can be read off the address.
 *
 * Times are CLOCK_MONOTONIC in milliseconds, truncated to 32 bits: compare by ms_since (maps/clock.h), since
 * a time stamp may be a moment ahead. They wrap after 49 days, far beyond any timeout.
 */
#ifndef GALELB_LAYOUT_H
#define GALELB_LAYOUT_H

#include <linux/types.h>

enum gale_limit {
	GALE_RING_SLOTS = 65537,
	GALE_RINGS_MAX = 1024,
	GALE_NODES_MAX = 16384,
	GALE_SERVICES_MAX = 4096,
	GALE_SOURCES_MAX = 8,
	GALE_PORT_WORDS = 1024,	 /* 65,536 ports as bits of 64-bit words */
	GALE_PORT_LOWEST = 1024, /* of source ports */
	GALE_FLOW_SLOTS = 30,	 /* flows per bucket of flow_table */
	GALE_BLOCKS_MAX = 65536,
	GALE_RANGES_MAX = 262144,
	GALE_ALLOWED_MAX = 524288,    /* twice as many as a table has, so that all can be replaced at once */
	GALE_ALLOWED_EXCEPT = 0x8000, /* added to the service id in allowed_clients: networks without client_limits */
	GALE_MEMBERS_MAX = 65536,
	GALE_STATS_MAX = 32,		    /* reasons in the map stats; more_stats has the others */
	GALE_RING_NONE = 0x7fffffff,	    /* the ring number of a service without nodes */
	GALE_TRACE_ANY = 0x7ffffffe,	    /* matches any service or node */
	GALE_GENERATION_ENDED = 0x7ffffffd, /* the node generation of flows that GaleLB has ended */
};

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

/* The response to packets that no node can get. */
enum gale_refusal {
	GALE_REFUSE_RESET = 0, /* TCP reset, ICMP port unreachable for UDP */
	GALE_REFUSE_DROP = 1,
};

enum gale_node_flag {
	GALE_NODE_VALID = 1,
	GALE_NODE_REFUSE = 2,	/* the node was given up: the next packet of its flows is refused */
	GALE_NODE_LEAVING = 4,	/* about to stop: the node keeps its TCP connections, but UDP flows follow the ring again */
	GALE_NODE_DEPARTED = 8, /* the node takes no flows of the services in node_departures */
};

enum gale_next_hop_state {
	GALE_HOP_UNRESOLVED = 0,
	GALE_HOP_RESOLVED = 1,
};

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
	GALE_CONFIG_FLOWS_FIRST = 512, /* all services use L4 and take all clients: packets of open flows need no look at services */
	GALE_CONFIG_LIMITS = 1024,     /* count flows: some nodes have a limit in node_limits, or some services a policy */
	GALE_CONFIG_POLICIES_ONLY = 2048, /* with GALE_CONFIG_LIMITS: no node has a limit, so node_limits needs no counts */
};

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
 * CLOSED, but no other.
 */
enum gale_flow_state {
	GALE_FLOW_NONE = 0,
	GALE_FLOW_SYN_SENT = 1,	    /* client's SYN went to the node */
	GALE_FLOW_SYN_RECEIVED = 2, /* node's SYN/ACK went to the client */
	GALE_FLOW_ESTABLISHED = 3,
	GALE_FLOW_FIN = 4,	 /* one side has sent its FIN; data of the other may follow for hours */
	GALE_FLOW_TIME_WAIT = 5, /* both have; the source port is quarantined until swept */
	GALE_FLOW_CLOSED = 6,	 /* reset by either; quarantined as well */
	GALE_FLOW_UDP_ONE_WAY = 7,
	GALE_FLOW_UDP = 8, /* the node has answered, and the flow is more than a brief exchange */
	GALE_FLOW_STATES = 9,
};

/*
 * The result of a packet: the index into stats, and the label of the metrics. Each packet counts exactly one reason. RESET_SENT and
 * UNREACHABLE_SENT are counted in addition, if a refusal was answered, and so are PORT_REUSED_ANSWERED and PORT_REUSED_WAITING.
 */
enum gale_reason {
	/* passed to the kernel untouched */
	GALE_PASS_NOT_OURS = 0, /* no service has this address, port and protocol */
	GALE_PASS_CONTROL = 1,	/* a control or protected port */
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
	GALE_REASONS = 40,
};

struct gale_address {
	__be32 word[4];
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
	__u32 zero[2];	    /* earlier releases had something here, and their pinned map is taken over */
	__u16 service_id;   /* index into service_stats */
	__be16 target_port; /* for all nodes with GALE_SERVICE_TARGET_PORT, otherwise for nodes without a port of their own */
	__u8 forwarding;    /* enum gale_forwarding */
	__u8 hash;	    /* enum gale_hash */
	__u8 flags;	    /* enum gale_service_flag */
	__u8 zero_end;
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
 * that service for longer than flow_grace.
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
	__u16 zero;
	__u32 exhausted_ms; /* when a new flow last found no source port towards the node; 0: never */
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
	__u32 node_index;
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
	__u8 state;	    /* enum gale_next_hop_state */
	__u8 vlan_count;    /* tags to add: 0, 1 or 2 */
	__be16 vlan_tci[2]; /* outer first */
	__u8 zero[2];
	struct gale_address source_address; /* for NAT and tunnels; zero: one of the addresses in config */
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
	__u8 state;		 /* enum gale_flow_state */
	__u8 direction;		 /* enum gale_flow_direction, with the bits of enum gale_flow_proxy */
	__u8 fin_client;	 /* 1 once the client's FIN was seen; in UDP_ONE_WAY: its datagrams after the first */
	__u8 fin_node;		 /* in UDP_ONE_WAY: the node's datagrams; in SYN_SENT: enum flow_port and enum flow_syn */
	__u32 address_csum_diff; /* ones-complement sum: new addresses less the key's */
	__u32 port_csum_diff;
} __attribute__((aligned(8)));

enum gale_flow_trait {
	GALE_FLOW_IPV6 = 1,
	GALE_FLOW_REPLACED = 2, /* the client has opened another flow from the same port: only packets of the node find this one */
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
	__u8 protocol;	 /* 0: the slot is free or being replaced */
	__u8 traits;	 /* enum gale_flow_trait */
	__u8 state;	 /* enum gale_flow_state */
	__u8 fin_client; /* 1 once the client's FIN was seen; in UDP_ONE_WAY: its datagrams after the first */
	__u8 fin_node;	 /* in UDP_ONE_WAY: the node's datagrams; in SYN_SENT: enum flow_port */
	__u8 proxy;	 /* enum gale_flow_proxy */
	__u16 copied;	 /* not 0: another replica has reported the flow, and no packet has come here since. User space gives the number */
	__u32 version;	 /* odd while the slot is being written; another one afterwards, and once the flow is deleted */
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

/* Further bits of fin_client and fin_node in a flow with GALE_GENERATION_ENDED. */
enum gale_end_mark {
	GALE_END_ASKED = 2, /* user space tries to make this side send a packet */
	GALE_END_HEARD = 4, /* a packet of this side was refused */
};

/* What gale_end reads from its frame, behind the Ethernet header. */
struct gale_end_request {
	__u32 slot;    /* 32 * bucket + slot */
	__u32 version; /* of that slot */
	__u32 deletes; /* 1: delete the flow, and do not tell other replicas */
};

/* What gale_end returns. */
enum gale_end_result {
	GALE_END_GONE = 0,    /* the slot has another flow by now, or none */
	GALE_END_DELETED = 1, /* also for handshakes and datagrams */
	GALE_END_CLOSED = 2,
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
	__u64 orphans;	   /* half-open flows that expired after another flow had taken their port */
	__u32 attended_ms; /* only in the second element: when gale_sweep last ran */
	__u32 removed;	   /* with GALE_CONFIG_REMOVED: remaining flows whose service was removed */
};

/*
 * Value of control_ports (ARRAY of one): the ports of the host that no service can take over. Port p, in host order, is bit (p & 63) of
 * word (p >> 6).
 */
struct gale_control_ports {
	__u64 tcp[GALE_PORT_WORDS];
	__u64 udp[GALE_PORT_WORDS];
};

/* Value of source_ports (ARRAY of one). The first source addresses in config may be exclusive: the host does not use them. */
struct gale_source_ports {
	__u32 exclusive_v4; /* how many */
	__u32 exclusive_v6;
	__u64 skipped[GALE_PORT_WORDS]; /* ports of the other addresses that flows do not get; bits as in control_ports */
};

/* Value of service_ports (ARRAY of one): a hint which ports belong to services, at any address. */
struct gale_service_ports {
	__u64 tcp[GALE_PORT_WORDS]; /* bits as in control_ports */
};

/* idle_timeouts: ARRAY of __u32 by service id: the idle_timeout of the service in ms. 0: the timeouts in config apply. */

/* Value of node_ports (ARRAY by node index): what the programs have learned about the source ports towards a node. */
struct gale_node_ports {
	__u32 ignored_reset_ms; /* when the node last kept a connection in TIME_WAIT in spite of a reset; 0: never */
	__u32 crowded_ms;	/* when a SYN last found no port because of handshakes */
	__u32 overrun_ms;	/* the same for a repeated SYN */
	__be16 crowded_port;	/* the node's port of that SYN */
	__u16 is_scarce;	/* not 0: the last SYN has taken the port of another flow */
};

/*
 * Key of blocks (LPM_TRIE): a range of blocked clients. IPv4 prefixes are 96 bits longer, because their addresses are mapped to IPv6. The
 * value, __u32, is the index in block_stats.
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

/* dead_man: ARRAY of one __u64, CLOCK_MONOTONIC in ns: new flows are refused after it (GALE_CONFIG_DEAD_MAN). */

/* forward_until: ARRAY of one __u64, CLOCK_MONOTONIC in ns: every packet passes after it (GALE_CONFIG_STOPPED). */

/*
 * public_mac: ARRAY of one __u64, the public interface's address as it is in a frame, then two zeros. Frames for others are not ours. 0:
 * it has none, and all are.
 */

/* Value of config (ARRAY of one): settings that can change at run time. */
struct gale_config {
	__u32 flags; /* enum gale_config_flag */
	__u32 hash_seed;
	__u32 public_ifindex;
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
	__u32 public_mtu;		    /* of the public interface; larger responses of nodes are rejected with an ICMP error */
	__u32 timeout_ms[GALE_FLOW_STATES]; /* by enum gale_flow_state; element 0 is unused */
	__u32 flow_sets;		    /* buckets of flow_table. The position of a flow depends on it, flow_seed and flow_port_bits */
	__u32 flow_seed;
	struct gale_address source_v4[GALE_SOURCES_MAX]; /* IPv4 is mapped to IPv6 */
	struct gale_address source_v6[GALE_SOURCES_MAX];
	struct gale_address tunnel_source_v4; /* L3: outer source address */
	struct gale_address tunnel_source_v6;
};

/*
 * Value of stats (PERCPU_ARRAY by enum gale_reason), of more_stats (the same from GALE_STATS_MAX on), and of block_stats (by the index in
 * blocks).
 */
struct gale_counter {
	__u64 packets;
	__u64 bytes;
};

/* Value of node_stats (PERCPU_ARRAY by node index) and service_stats (by service id). Bytes are counted from the IP header. */
struct gale_traffic {
	__u64 connections;
	__u64 packets_to_node;
	__u64 bytes_to_node;
	__u64 packets_from_node;
	__u64 bytes_from_node;
	__u64 refused; /* new flows that were refused */
};

/* source_cursors: ARRAY of __u32 by node index, programs' own: where the search for a source port goes on. */

/* The interface on which a packet arrived. */
enum gale_trace_side {
	GALE_TRACE_PUBLIC = 0,
	GALE_TRACE_PRIVATE = 1,
};

/* Value of trace_filter (ARRAY of one), only with tracing. A packet is reported if it matches all of it. */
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

/* Value of trace_scratch (PERCPU_ARRAY of one). Only the programs write it. */
struct gale_trace_scratch {
	struct gale_trace packet; /* the last one, reported or not */
	__u64 matched;
	__u64 lost; /* not reported, because traces was full */
};

/* Section .rodata.options: set once, after opening and before loading. */
struct gale_options {
	__u32 explain;		  /* only with tracing. 1: write only to trace_scratch, which contains the result */
	__u32 coarse_clock;	  /* 1: the kernel supports bpf_ktime_get_coarse_ns (5.11), which is faster */
	__u32 private_headerless; /* 1: packets on the private interface begin with their IP header (WireGuard, TUN) */
	__u32 tc_behind;	  /* gale_xdp_public only. 1: gale_tc_public follows it and forwards the packets that XDP cannot */
	__u32 copy_flows;	  /* 1: flow_changes tells which flows have changed. If not, the verifier removes that code */
};

#define GALE_ASSERT_SIZE(type, size) _Static_assert(sizeof(struct type) == (size), #type)
GALE_ASSERT_SIZE(gale_address, 16);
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
GALE_ASSERT_SIZE(gale_flow_key, 40);
GALE_ASSERT_SIZE(gale_flow, 64);
GALE_ASSERT_SIZE(gale_flow_slot, 64);
GALE_ASSERT_SIZE(gale_flow_set, 2048);
GALE_ASSERT_SIZE(gale_flow_addresses, 1536);
GALE_ASSERT_SIZE(gale_proxy_starts, 128);
GALE_ASSERT_SIZE(gale_proxy_check, 8);
GALE_ASSERT_SIZE(gale_proxy_checks, 256);
GALE_ASSERT_SIZE(gale_end_request, 12);
GALE_ASSERT_SIZE(gale_sweep, 48);
GALE_ASSERT_SIZE(gale_control_ports, 16384);
GALE_ASSERT_SIZE(gale_source_ports, 8200);
GALE_ASSERT_SIZE(gale_service_ports, 8192);
GALE_ASSERT_SIZE(gale_node_ports, 16);
GALE_ASSERT_SIZE(gale_block_key, 20);
GALE_ASSERT_SIZE(gale_allowed_key, 24);
GALE_ASSERT_SIZE(gale_config, 364);
GALE_ASSERT_SIZE(gale_counter, 16);
GALE_ASSERT_SIZE(gale_traffic, 48);
GALE_ASSERT_SIZE(gale_trace_filter, 56);
GALE_ASSERT_SIZE(gale_trace, 112);
GALE_ASSERT_SIZE(gale_trace_scratch, 128);
GALE_ASSERT_SIZE(gale_options, 20);
#undef GALE_ASSERT_SIZE

#endif
