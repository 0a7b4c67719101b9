// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * How many clients connect to an L4 service during a flood of SYNs. They are 100 ms away, and repeat their SYN after 1 and 3 s. If the
 * flood is too fast for its CPU, they lose the same share of their SYNs, as they would in the queue of a NIC. They run on the
 * flooded CPU, so that whatever the program limits for each CPU applies to them too.
 */
#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#include "measure.h"

enum { CLIENTS = 3000, ROUND_TRIP_MS = 100, TRIES = 3, FLAGS_AT = 47, SYN = 0x02, ACK = 0x10, WARM_UP_S = 2 };

/* Runs a packet of a handshake, and returns whether it was forwarded. *ends has its addresses and ports, before and after. */
static int forward(int program, struct ends *ends, uint8_t flags)
{
	uint8_t out[512];
	struct cell cell;
	LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = cell.template, .data_size_in = TEMPLATE_SHORT, .data_out = out,
		    .data_size_out = sizeof(out));

	build_cell(&cell, TCP4, TO_L4, CLIENTS_NEW, 1);
	memcpy(cell.template + ENDS_AT, ends, sizeof(*ends));
	cell.template[FLAGS_AT] = flags;
	if (bpf_prog_test_run_opts(program, &options))
		fail("test-run");
	memcpy(ends, out + ENDS_AT, sizeof(*ends));
	return is_sent(options.retval) && out[FLAGS_AT] == flags;
}

static struct ends ends_of(int client)
{
	return (struct ends){ htonl(0x64400000 + client), service_address(TO_L4, 0).word[3], htons(40000), htons(80) };
}

static int begin(const struct world *world, int private_program, int client)
{
	struct ends ends = ends_of(client);

	if (!forward(world->public_program, &ends, SYN))
		return 0;
	ends = (struct ends){ ends.destination, ends.source, ends.destination_port, ends.source_port };
	return forward(private_program, &ends, SYN | ACK);
}

static double count_syns(const struct world *world)
{
	return read_reason(world, GALE_FORWARDED_L4) + read_reason(world, GALE_DROP_HANDSHAKES);
}

/* Waits for a random moment of that millisecond, so that clients do not keep step with the ticks of the clock. */
static void wait_until(const struct timespec *start, long ms)
{
	long ns = start->tv_nsec + ms * 1000000 + lrand48() % 1000000;
	struct timespec until = { start->tv_sec + ns / 1000000000, ns % 1000000000 };

	clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
}

void measure_clients(const struct world *world, const char *path, int rate, int cpu)
{
	static const int sent_ms[TRIES] = { 0, 1000, 3000 };
	static struct second_run flood = { .repeat = INT_MAX }; /* It ends with the process. */
	static int answered[CLIENTS];				/* 1 + the attempt that got a SYN/ACK */
	int private_program = load_private(world, path), connected[TRIES] = {};
	struct timespec start;
	struct cell cell;
	double handled;

	build_cell(&cell, SYN4, TO_L4, CLIENTS_NEW, 1 << 30);
	cell.gap_ns = 1e9 / rate;
	flood.program = load_reset(&cell, world->public_program);
	run(world->sweep_program, 1, NULL);
	start_second(&flood, cpu);
	/* This applies only to the clients' thread, which then interrupts the flood in time. */
	if (setpriority(PRIO_PROCESS, 0, -20))
		fail("raise the priority of the clients");
	sleep(WARM_UP_S);
	handled = count_syns(world);
	sleep(WARM_UP_S);
	handled = (count_syns(world) - handled) / WARM_UP_S;
	clock_gettime(CLOCK_MONOTONIC, &start);
	for (int ms = 0; ms < CLIENTS + sent_ms[TRIES - 1] + ROUND_TRIP_MS; ms++) {
		wait_until(&start, ms);
		for (int attempt = 0; attempt < TRIES; attempt++) {
			unsigned beginning = ms - sent_ms[attempt], finishing = beginning - ROUND_TRIP_MS;
			struct ends ends = ends_of(finishing);

			if (beginning < CLIENTS && !answered[beginning] && drand48() < handled / rate)
				answered[beginning] = begin(world, private_program, beginning) ? 1 + attempt : 0;
			if (finishing < CLIENTS && answered[finishing] == 1 + attempt)
				connected[attempt] += forward(world->public_program, &ends, ACK);
		}
	}
	printf("%.0f of %d SYNs a second handled; clients connected at once: %.1f %%, after 1 s: %.1f %%, after 3 s: %.1f %%\n", handled,
	       rate, 100.0 * connected[0] / CLIENTS, 100.0 * (connected[0] + connected[1]) / CLIENTS,
	       100.0 * (connected[0] + connected[1] + connected[2]) / CLIENTS);
}
