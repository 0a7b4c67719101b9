// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* A service for each scheduler and forwarding. The nodes that packets go to show that the scheduler is at work. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include "measure.h"

enum { NODES = 3, RING_EVEN = 0, RING_UNEVEN = 2, RING_SINGLE = 3, FIRST_ID = 12 }; /* beside the rings and services of world.c */
enum { LEAST_MEMBERS = 2, PERSISTENCE_TICKS = 3600, TOLERANCE_PERCENT = 8, FLOWS_OF_ONE_CLIENT = 32 };

static const struct {
	uint32_t ring;
	uint8_t flags;
	uint8_t extras;
	int percent[NODES];
} schedulers[SCHEDULERS] = {
	[MAGLEV] = { RING_EVEN, 0, 0, { 33, 33, 33 } },
	[ROUND_ROBIN] = { RING_EVEN, 0, GALE_EXTRA_TURNS, { 33, 33, 33 } },
	[LEAST_CONNECTIONS] = { RING_EVEN, GALE_SERVICE_LEAST, 0, { 50, 50, 0 } }, /* only the ring would choose the third node */
	[LEAST_LOAD] = { RING_UNEVEN, 0, 0, { 50, 25, 25 } },
	[FIRST] = { RING_SINGLE, 0, 0, { 100, 0, 0 } },
	[PERSISTENCE] = { RING_EVEN, 0, GALE_EXTRA_PERSISTENCE, { 33, 33, 33 } },
	[PER_DATAGRAM] = { RING_EVEN, 0, GALE_EXTRA_PER_DATAGRAM, { 33, 33, 33 } },
};

static uint16_t port_of(enum scheduler scheduler)
{
	return 80 + scheduler;
}

/* The nodes begin again with the first one after each period of slots. */
static void add_ring(const struct world *world, uint32_t number, int period)
{
	static struct gale_ring ring;
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
	int inner = bpf_map_create(BPF_MAP_TYPE_ARRAY, "ring", sizeof(uint32_t), sizeof(ring), 1, &options);
	uint32_t zero = 0;

	if (inner < 0)
		fail("create a ring");
	for (int slot = 0; slot < GALE_RING_SLOTS; slot++)
		ring.node_index[slot] = slot % period % NODES;
	put(inner, &zero, &ring, "a ring");
	put(map_of(world->object, "rings"), &number, &inner, "rings");
}

static void add_members(const struct world *world, uint32_t id)
{
	struct gale_service_policy policy = { .first_id = id, .members = LEAST_MEMBERS, .flags = GALE_SERVICE_LEAST };

	put(map_of(world->object, "service_policies"), &id, &policy, "service_policies");
	for (uint32_t node = 0; node < LEAST_MEMBERS; node++) {
		struct gale_member member = { .node_index = node, .weight = 100 };
		uint32_t key = id << 16 | node;

		put(map_of(world->object, "service_members"), &key, &member, "service_members");
	}
}

__attribute__((weak)) uint8_t default_extras(uint8_t forwarding __attribute__((unused)), uint8_t protocol __attribute__((unused)))
{
	return 0;
}

static void add_service(const struct world *world, enum scheduler scheduler, enum target target, uint32_t id)
{
	static const uint8_t forwardings[] = { [TO_L4] = GALE_FORWARD_L4, [TO_L3] = GALE_FORWARD_L3, [TO_L2] = GALE_FORWARD_L2 };
	struct gale_service_key key = {
		.address = service_address(target, 0),
		.port = htons(port_of(scheduler)),
		.protocol = scheduler == PER_DATAGRAM ? IPPROTO_UDP : IPPROTO_TCP,
	};
	struct gale_service service = {
		.ring = schedulers[scheduler].ring,
		.persistence = scheduler == PERSISTENCE ? PERSISTENCE_TICKS : 0,
		.first_id = id,
		.client_bits = 128,
		.service_id = id,
		.target_port = htons(8080),
		.forwarding = forwardings[target],
		.flags = schedulers[scheduler].flags,
		.extras = schedulers[scheduler].extras | default_extras(forwardings[target], key.protocol),
	};

	if (scheduler == LEAST_CONNECTIONS)
		add_members(world, id);
	put(map_of(world->object, "services"), &key, &service, "services");
}

void add_schedulers(const struct world *world)
{
	uint32_t id = FIRST_ID;

	add_ring(world, RING_UNEVEN, NODES + 1);
	add_ring(world, RING_SINGLE, 1);
	for (int scheduler = MAGLEV; scheduler < SCHEDULERS; scheduler++)
		for (int target = TO_L4; target <= TO_L2; target++)
			if (scheduler != LEAST_CONNECTIONS || target == TO_L4)
				add_service(world, scheduler, target, id++);
}

/* Sends one packet of each flow, and notes its node, which is the end of the destination's MAC address. */
static void send_each(const struct world *world, const char *name, const struct cell *cell, uint8_t *nodes)
{
	int program = load_reset(cell, world->public_program);

	forget_silence(world);
	for (uint32_t flow = 0; flow <= cell->flow_mask; flow++) {
		uint8_t in[TEMPLATE_LONG] = {}, out[512] = {};
		LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = in, .data_size_in = sizeof(in), .data_out = out,
			    .data_size_out = sizeof(out));

		if (bpf_prog_test_run_opts(program, &options))
			fail("test-run");
		if (!is_sent(options.retval) || out[5] >= NODES)
			errno = 0, fail("%s: flow %u has reached no node; verdict %u", name, flow, options.retval);
		nodes[flow] = out[5];
	}
	close(program);
}

static void expect_share(const char *name, const char *what, int count, int percent)
{
	if (abs(100 * count / FLOWS_FEW - percent) > TOLERANCE_PERCENT)
		errno = 0, fail("%s: %d of %d packets %s; expected %d %%", name, count, FLOWS_FEW, what, percent);
}

static void check_nodes(const char *name, enum scheduler scheduler, const uint8_t *first, const uint8_t *later)
{
	int counts[NODES] = {}, stayed = 0, in_turn = 0;

	for (int flow = 0; flow < FLOWS_FEW; flow++) {
		counts[later[flow]]++;
		stayed += later[flow] == first[flow];
		in_turn += flow && later[flow] == (later[flow - 1] + 1) % NODES;
	}
	for (int node = 0; node < NODES; node++)
		expect_share(name, "went to one node", counts[node], schedulers[scheduler].percent[node]);
	expect_share(name, "stayed with the node of their flow", stayed, scheduler == PER_DATAGRAM ? 0 : 100);
	if (scheduler == ROUND_ROBIN || scheduler == PER_DATAGRAM)
		expect_share(name, "went to the nodes in turns", in_turn, 100);
}

static void check_persistence(const struct world *world, const char *name, enum target target)
{
	uint8_t nodes[FLOWS_OF_ONE_CLIENT] = {};
	struct cell cell;

	build_cell(&cell, SYN4, target, CLIENTS_NEW, FLOWS_OF_ONE_CLIENT);
	set_destination_port(&cell, port_of(PERSISTENCE));
	send_each(world, name, &cell, nodes);
	for (int flow = 1; flow < FLOWS_OF_ONE_CLIENT; flow++)
		if (nodes[flow] != nodes[0])
			errno = 0, fail("%s: the connections of one client went to several nodes", name);
}

static void build_scheduled(struct cell *cell, enum packet_kind kind, enum scheduler scheduler, enum target target)
{
	build_cell(cell, kind, target, CLIENTS_ESTABLISHED, FLOWS_FEW);
	set_destination_port(cell, port_of(scheduler));
	cell->has_many_clients = 1;
}

void open_scheduled(const struct world *world, const char *name, enum scheduler scheduler, enum target target, struct cell *cell)
{
	uint8_t first[FLOWS_FEW] = {}, later[FLOWS_FEW] = {};

	build_scheduled(cell, scheduler == PER_DATAGRAM ? UDP4 : SYN4, scheduler, target);
	send_each(world, name, cell, first);
	establish(world);
	build_scheduled(cell, scheduler == PER_DATAGRAM ? UDP4 : TCP4, scheduler, target);
	/* Two more packets complete a handshake, or give a sender of datagrams its flows to the other nodes. */
	send_each(world, name, cell, later);
	send_each(world, name, cell, later);
	check_nodes(name, scheduler, first, later);
	if (scheduler == PERSISTENCE)
		check_persistence(world, name, target);
	establish(world);
}
