/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * The source addresses and their ports. An address that the host uses too has the range in config, without the ports on which the host
 * listens. An exclusive address has all ports from GALE_PORT_LOWEST on.
 */
#ifndef GALELB_SOURCE_PORTS_H
#define GALELB_SOURCE_PORTS_H

#include "flows/flow_slot.h"
#include "services/lease.h"
#include "services/service.h"

enum { EXCLUSIVE_PORTS = 65536 - GALE_PORT_LOWEST };

static __always_inline struct gale_source_ports *source_ports_lookup(void)
{
	return field_at(small_tables(), offsetof(struct gale_small_tables, source_ports));
}

static __always_inline __u32 shared_ports(const struct gale_config *settings)
{
	return settings->port_last < settings->port_first ? 0 : (__u32)settings->port_last - settings->port_first + 1;
}

/*
 * Whether the node is on this machine, and the addresses in config are the machine's own. Answers to those would never leave the kernel.
 */
static __always_inline bool needs_local_source(const struct gale_next_hop *hop)
{
	return unlikely(hop->is_local) && !options.copy_flows;
}

/*
 * Gives the new flow to such a node the source with this number. It prefers the service address, which servers accept that admit only
 * their own network. Returns whether the source may be used.
 * Reads args->key. Writes the source of args->flow.
 */
__attribute__((noinline)) int_bool local_source_select(__u32 number)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_machine *own = machine_lookup();
	struct gale_address *service;
	struct gale_service *taken;

	if (!args || !own)
		return false;
	service = &args->key.destination;
	args->flow.source_port = bpf_htons(GALE_PORT_LOWEST + number);
	if (lease_is_source(service) && !machine_has(service)) {
		args->flow.source = *service;
		taken = service_find(service, args->flow.source_port, args->key.protocol);
		/* Ranges may leave no port. */
		if (!taken || !(taken->flags & GALE_SERVICE_RANGE))
			return !taken;
	}
	args->flow.source = address_is_ipv4(service) ? own->fixed_source_v4 : own->fixed_source_v6;
	return true;
}

/* How many pairs of source address and port there are towards a node. If its hop has an address, that is the only one. */
static __always_inline __u32 source_candidates(const struct gale_config *settings, const struct gale_next_hop *hop, int ipv4)
{
	struct gale_source_ports *ports = source_ports_lookup();
	__u32 exclusive;

	if (needs_local_source(hop))
		return EXCLUSIVE_PORTS;
	if (!ports || !address_is_zero(&hop->source_address))
		return shared_ports(settings);
	exclusive = ipv4 ? ports->exclusive_v4 : ports->exclusive_v6;
	return ((ipv4 ? settings->source_v4_count : settings->source_v6_count) - exclusive) * shared_ports(settings) +
	       exclusive * EXCLUSIVE_PORTS;
}

/* Gives the flow the pair with this number. Those of exclusive addresses come first. Returns whether it may be used. */
static __always_inline int_bool source_select(const struct gale_config *settings, const struct gale_next_hop *hop, __u32 number,
					      struct gale_flow *flow)
{
	struct gale_source_ports *ports = source_ports_lookup();
	int ipv4 = address_is_ipv4(&flow->destination);
	__u32 index = 0, port;

	if (!ports)
		return false;
	if (needs_local_source(hop))
		return local_source_select(number);
	if (!address_is_zero(&hop->source_address)) {
		flow->source = hop->source_address;
		port = settings->port_first + number;
	} else {
		index = ipv4 ? ports->exclusive_v4 : ports->exclusive_v6;
		if (number < index * EXCLUSIVE_PORTS) {
			index = number / EXCLUSIVE_PORTS % GALE_SOURCES_MAX;
			flow->source = ipv4 ? settings->source_v4[index] : settings->source_v6[index];
			flow->source_port = bpf_htons(GALE_PORT_LOWEST + number % EXCLUSIVE_PORTS);
			/* The address may move to a replica of an earlier release, which passes control ports to its kernel. */
			return !(settings->flags & GALE_CONFIG_LEASES) || !is_control_port(IPPROTO_TCP, flow->source_port);
		}
		number -= index * EXCLUSIVE_PORTS;
		if (unlikely(number >= shared_ports(settings))) {
			index += number / shared_ports(settings);
			number %= shared_ports(settings);
		}
		index %= GALE_SOURCES_MAX;
		flow->source = ipv4 ? settings->source_v4[index] : settings->source_v6[index];
		port = settings->port_first + number;
	}
	flow->source_port = bpf_htons(port);
	return !port_set_has(ports->skipped, port);
}

/* Returns the index of an address in the list of its IP version, or -1. */
static __always_inline int source_index(const struct gale_config *settings, const struct gale_address *address, int ipv6)
{
	const struct gale_address *sources = ipv6 ? settings->source_v6 : settings->source_v4;
	__u32 count = ipv6 ? settings->source_v6_count : settings->source_v4_count;

#pragma clang loop unroll(disable)
	for (__u32 index = 0; index < GALE_SOURCES_MAX; index++) {
		if (index >= count)
			break;
		if (address_equal(&sources[index], address))
			return index;
	}
	return -1;
}

/* Whether an address is a source that config does not list: one that moves, or one towards nodes on this machine. */
static __always_inline bool is_further_source(const struct gale_config *settings, const struct gale_address *address)
{
	if (unlikely(settings->flags & GALE_CONFIG_LEASES) && lease_is_source(address))
		return true;
	return unlikely(settings->flags & GALE_CONFIG_SHARED) && is_fixed_source(address);
}

/*
 * Whether a packet to this address may belong to a flow as a node's. Any port will do: an earlier process, or another replica whose
 * connections this one continues, may have had other ports.
 */
static __always_inline int_bool is_source_address(const struct gale_config *settings, const struct gale_address *address, int ipv6)
{
	return source_index(settings, address, ipv6) >= 0 || is_further_source(settings, address);
}

/*
 * Whether new flows may get the destination of the requested key in args, so that the host does not use it.
 * Reads args->key, and writes nothing.
 */
__attribute__((noinline)) int_bool is_nat_destination_global(void)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_source_ports *ports = source_ports_lookup();
	struct gale_config *settings = config_lookup();
	int index, ipv6;
	__u32 port;

	if (!args || !ports || !settings)
		return false;
	port = bpf_ntohs(args->key.destination_port);
	if (port < GALE_PORT_LOWEST)
		return false;
	ipv6 = !address_is_ipv4(&args->key.destination);
	index = source_index(settings, &args->key.destination, ipv6);
	if (index >= 0) {
		if ((__u32)index < (ipv6 ? ports->exclusive_v6 : ports->exclusive_v4))
			return true;
		if (port >= settings->port_first && port <= settings->port_last && !port_set_has(ports->skipped, port))
			return true;
	}
	return is_further_source(settings, &args->key.destination);
}

static __always_inline bool is_nat_destination(struct flow_args *args, const struct gale_flow_key *key)
{
	args->key = *key;
	return is_nat_destination_global();
}

#endif
