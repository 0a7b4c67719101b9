// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * flows - opens or closes TCP connections through the packet programs of a replica, without clients and nodes:
 *
 *   flows PINS open|close CLIENT ADDRESS PORT RATE SECONDS
 *
 * The programs in the directory PINS get the packets of each handshake by BPF_PROG_TEST_RUN: a client's SYN to ADDRESS and PORT, the node's
 * SYN/ACK, and the client's ACK. They open and confirm flows as for packets from the network, but send nothing. "close" sends the FINs of both
 * sides for the same connections. CLIENT is the first client's address.
 */
#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <linux/if_ether.h>
#include <linux/ip.h>
#include <linux/pkt_cls.h>
#include <linux/tcp.h>

enum { BURSTS = 200 /* a second */, PORTS = 50000, PORT_FIRST = 10000 };

struct frame {
	struct ethhdr ethernet;
	struct iphdr ip;
	struct tcphdr tcp;
	char padding[64]; /* what a program may add */
} __attribute__((packed));

static const size_t length = sizeof(struct frame) - 64;

static void die(const char *what)
{
	fprintf(stderr, "flows: %s: %s\n", what, strerror(errno));
	exit(1);
}

static int open_program(const char *pins, const char *name)
{
	char path[4096];
	int program;

	snprintf(path, sizeof(path), "%s/%s", pins, name);
	program = bpf_obj_get(path);
	if (program < 0)
		die(path);
	return program;
}

/* Replaces the frame by what the program sends. */
static void forward(int program, struct frame *frame, const char *what)
{
	LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = frame, .data_size_in = length, .data_out = frame, .data_size_out = sizeof(*frame));

	if (bpf_prog_test_run_opts(program, &run))
		die(what);
	if (run.retval != TC_ACT_REDIRECT) {
		fprintf(stderr, "flows: the program has not forwarded the %s: verdict %d\n", what, (int)run.retval);
		exit(1);
	}
}

static struct frame segment(uint32_t from, uint16_t from_port, uint32_t to, uint16_t to_port)
{
	/* The MAC address of the loopback interface, by which test-run receives, is zero. The sender needs another one. */
	struct frame frame = {
		.ethernet.h_source = { 2, 0, 0, 0, 0, 1 },
		.ethernet.h_proto = htons(ETH_P_IP),
		.ip = { .version = 4,
			.ihl = 5,
			.tot_len = htons(length - ETH_HLEN),
			.ttl = 64,
			.protocol = IPPROTO_TCP,
			.saddr = from,
			.daddr = to },
		.tcp = { .source = from_port, .dest = to_port, .doff = 5 },
	};

	return frame;
}

struct connection {
	uint32_t client;
	uint32_t service;
	uint16_t client_port;
	uint16_t service_port;
};

/* Sends a client's segment, and the node's answer to it. */
static void exchange(const int programs[2], const struct connection *c, int syn, int fin)
{
	struct frame frame = segment(c->client, c->client_port, c->service, c->service_port);

	frame.tcp.syn = syn;
	frame.tcp.fin = fin;
	frame.tcp.ack = !syn;
	forward(programs[0], &frame, "client's segment");
	frame = segment(frame.ip.daddr, frame.tcp.dest, frame.ip.saddr, frame.tcp.source);
	frame.tcp.syn = syn;
	frame.tcp.fin = fin;
	frame.tcp.ack = 1;
	forward(programs[1], &frame, "node's segment");
}

static void acknowledge(int program, const struct connection *c)
{
	struct frame frame = segment(c->client, c->client_port, c->service, c->service_port);

	frame.tcp.ack = 1;
	forward(program, &frame, "client's acknowledgement");
}

int main(int count, char **arguments)
{
	struct connection connection;
	struct timespec next;
	uint32_t client;
	int programs[2], closes;
	long done = 0, rate, bursts;

	if (count != 8 || inet_pton(AF_INET, arguments[3], &client) != 1 || inet_pton(AF_INET, arguments[4], &connection.service) != 1) {
		fprintf(stderr, "usage: flows PINS open|close CLIENT ADDRESS PORT RATE SECONDS\n");
		return 2;
	}
	programs[0] = open_program(arguments[1], "tc_public");
	programs[1] = open_program(arguments[1], "tc_private");
	closes = !strcmp(arguments[2], "close");
	connection.service_port = htons(atoi(arguments[5]));
	rate = atol(arguments[6]);
	bursts = (long)(atof(arguments[7]) * BURSTS + 0.5);
	clock_gettime(CLOCK_MONOTONIC, &next);
	for (long burst = 1; burst <= bursts; burst++) {
		for (; done < rate * burst / BURSTS; done++) {
			connection.client = htonl(ntohl(client) + done / PORTS);
			connection.client_port = htons(PORT_FIRST + done % PORTS);
			exchange(programs, &connection, !closes, closes);
			if (!closes)
				acknowledge(programs[0], &connection);
		}
		next.tv_nsec += 1000000000 / BURSTS;
		next.tv_sec += next.tv_nsec / 1000000000;
		next.tv_nsec %= 1000000000;
		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &next, NULL);
	}
	return 0;
}
