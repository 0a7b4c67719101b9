/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The harness: frames, the content of the maps, and the cells of the table. */
#ifndef BENCH_MEASURE_H
#define BENCH_MEASURE_H

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <stdint.h>
#include "cell.h"
#include "maps/layout.h"

enum packet_kind { TCP4, SYN4, UDP4, TCP6, SYN6, UDP6 };

/* The destination of a frame, which determines what the program does with it. */
enum target { TO_L4, TO_L3, TO_L2, TO_STRANGER, TO_CONTROL_PORT, TARGETS };

static inline int is_ipv6(enum packet_kind kind)
{
	return kind >= TCP6;
}

static inline int is_udp(enum packet_kind kind)
{
	return kind == UDP4 || kind == UDP6;
}

/* Prints a message, with the text of errno if it is set, and exits. */
void fail(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Client networks. Each group of cells has its own, so that they do not share flows. */
enum clients { CLIENTS_ESTABLISHED, CLIENTS_NEW, CLIENTS_ONE_WAY };

/* Creates the template of a frame, with all values that the reset program needs. */
void build_cell(struct cell *cell, enum packet_kind kind, enum target target, enum clients clients, uint32_t flows);

struct gale_address service_address(enum target target, int ipv6);

/* A loaded galelb object with filled maps: a service for each mode, IP version and protocol, and three nodes for each IP version. */
struct world {
	struct bpf_object *object;
	int public_program;
	int sweep_program;
	int stats;
	struct gale_flow_set *flows;
	uint64_t *ports;
};

void open_world(struct world *world, const char *path);

/* Tells the programs whether all services use L4. */
void look_for_flows_first(const struct world *world, int on);

/* End the process with a message if there is no such map, or it cannot be written. */
int map_of(struct bpf_object *object, const char *name);

void put(int map, const void *key, const void *value, const char *what);

/* Katran's program, with a service at the address of TO_L4. */
struct katran {
	int program;
	int flows; /* the table of the CPU that measures */
};

void open_katran(struct katran *katran, const char *path, int cpu);

void empty_katran(const struct katran *katran);

/* Returns the number of packets counted for a reason so far. */
uint64_t read_reason(const struct world *world, enum gale_reason reason);

/* Confirms all half-open flows, as the nodes' first responses and the clients' next packets would do. */
void establish(const struct world *world);

void forget_half_open(const struct world *world);

#endif
