/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* Counters. count_reason is called exactly once for each packet. */
#ifndef GALELB_STATS_H
#define GALELB_STATS_H

#include "maps/maps.h"
#include "packets/packet.h"
#include "packets/trace.h"

static __always_inline void count_reason(__u32 reason, __u64 bytes)
{
	struct gale_counter *counter;

	trace_reason(reason);
	if (is_explaining())
		return;
	counter = bpf_map_lookup_elem(&reason_stats, &reason);
	if (likely(counter)) {
		counter->packets++;
		counter->bytes += bytes;
	}
}

/* Counts a client's packet and returns the verdict. If a program in TC follows, that one counts the packets passed to it. */
static __always_inline int public_exit(const struct packet *packet, __u32 reason, int verdict)
{
	if (!options.tc_behind || verdict != PUBLIC_PASS)
		count_reason(reason, packet->ip_length);
	return verdict;
}

/* Returns a counter in traffic_pages or block_pages, or NULL if its page is missing. */
static __always_inline void *paged_counter(void *pages, __u32 page_size, __u32 index)
{
	__u32 key = index / page_size;
	void *page = bpf_map_lookup_elem(pages, &key);

	key = index % page_size;
	return likely(page) ? bpf_map_lookup_elem(page, &key) : NULL;
}

/* Counts a packet of a blocked client to a service, by its range and by its reason. */
static __always_inline void count_blocked(__u32 index, __u64 bytes)
{
	struct gale_counter *counter;

	count_reason(GALE_DROP_BLOCKED, bytes);
	if (is_explaining())
		return;
	counter = paged_counter(&block_pages, GALE_BLOCK_PAGE, index);
	if (likely(counter)) {
		counter->packets++;
		counter->bytes += bytes;
	}
}

static __always_inline struct gale_traffic *traffic_of_node(__u32 node_index)
{
	return is_explaining() ? NULL : paged_counter(&traffic_pages, GALE_TRAFFIC_PAGE, node_index);
}

static __always_inline struct gale_traffic *traffic_of_service(__u32 service_id)
{
	trace_service(service_id);
	return is_explaining() ? NULL : paged_counter(&traffic_pages, GALE_TRAFFIC_PAGE, GALE_NODES_MAX + service_id);
}

static __always_inline void count_to_node(__u32 service_id, __u32 node_index, __u64 packets, __u64 bytes)
{
	struct gale_traffic *node = traffic_of_node(node_index);
	struct gale_traffic *service;

	if (likely(node)) {
		node->packets_to_node += packets;
		node->bytes_to_node += bytes;
	}
	service = traffic_of_service(service_id);
	if (likely(service)) {
		service->packets_to_node += packets;
		service->bytes_to_node += bytes;
	}
}

static __always_inline void count_from_node(__u32 service_id, __u32 node_index, __u64 packets, __u64 bytes)
{
	struct gale_traffic *node = traffic_of_node(node_index);
	struct gale_traffic *service;

	if (likely(node)) {
		node->packets_from_node += packets;
		node->bytes_from_node += bytes;
	}
	service = traffic_of_service(service_id);
	if (likely(service)) {
		service->packets_from_node += packets;
		service->bytes_from_node += bytes;
	}
}

static __always_inline void count_connection(__u32 service_id, __u32 node_index)
{
	struct gale_traffic *node = traffic_of_node(node_index);
	struct gale_traffic *service;

	if (likely(node))
		node->connections++;
	service = traffic_of_service(service_id);
	if (likely(service))
		service->connections++;
}

/* Counts a new flow that was refused. */
static __always_inline void count_refused(__u32 service_id)
{
	struct gale_traffic *service = traffic_of_service(service_id);

	if (likely(service))
		service->refused++;
}

#endif
