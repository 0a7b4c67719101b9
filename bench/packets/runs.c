// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* Loads the harness's own programs, and runs programs on one CPU or on two. */
#define _GNU_SOURCE
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "measure.h"

struct bpf_object *open_own(const char *name)
{
	char directory[4096] = {}, path[sizeof(directory) + 64];
	struct bpf_object *object;

	if (readlink("/proc/self/exe", directory, sizeof(directory) - 1) < 0)
		fail("find the directory of this program");
	*strrchr(directory, '/') = 0;
	snprintf(path, sizeof(path), "%s/%s", directory, name);
	object = bpf_object__open(path);
	if (!object)
		fail("open %s", path);
	return object;
}

int load_only(struct bpf_object *object, const char *name)
{
	struct bpf_program *program;

	bpf_object__for_each_program(program, object)
		bpf_program__set_autoload(program, !strcmp(bpf_program__name(program), name));
	if (bpf_object__load(object))
		fail("load %s", name);
	return bpf_program__fd(bpf_object__find_program_by_name(object, name));
}

int load_reset_from(struct bpf_object *object, const char *name, const struct cell *cell, int target)
{
	struct bpf_map *section = bpf_object__find_map_by_name(object, ".rodata.cell");
	uint32_t zero = 0;
	int program;

	if (!section || bpf_map__set_initial_value(section, cell, sizeof(*cell)))
		fail("give %s its template", name);
	program = load_only(object, name);
	put(map_of(object, "under_test"), &zero, &target, "under_test");
	return program;
}

int load_reset(const struct cell *cell, int target)
{
	return load_reset_from(open_own("reset.bpf.o"), "reset_and_call", cell, target);
}

double run(int program, int repeat, uint32_t *verdict)
{
	uint8_t in[TEMPLATE_LONG] = { [12] = 0x08, [14] = 0x45 }, out[512]; /* TC takes the protocol from this frame */
	LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = in, .data_size_in = sizeof(in), .data_out = out, .data_size_out = sizeof(out),
		    .repeat = repeat);

	if (bpf_prog_test_run_opts(program, &options))
		fail("test-run");
	if (verdict)
		*verdict = options.retval;
	return options.duration;
}

void stay_on(int cpu)
{
	cpu_set_t set;

	CPU_ZERO(&set);
	CPU_SET(cpu, &set);
	if (sched_setaffinity(0, sizeof(set), &set))
		fail("stay on CPU %d", cpu);
}

static void *run_second(void *argument)
{
	struct second_run *second = argument;

	second->ns = run(second->program, second->repeat, &second->verdict);
	return NULL;
}

void start_second(struct second_run *second, int cpu)
{
	pthread_attr_t attributes;
	cpu_set_t set;

	CPU_ZERO(&set);
	CPU_SET(cpu, &set);
	pthread_attr_init(&attributes);
	pthread_attr_setaffinity_np(&attributes, sizeof(set), &set);
	if (pthread_create(&second->thread, &attributes, run_second, second))
		fail("start a thread on CPU %d", cpu);
	pthread_attr_destroy(&attributes);
}

/* Both runs begin together: the later one waits while the kernel adds the program to its dispatcher for the earlier one. */
double run_on_two(int program, int repeat, uint32_t *verdict)
{
	struct second_run second = { .program = program, .repeat = repeat / 2 };
	double ns;

	start_second(&second, neighbor_of(sched_getcpu()));
	ns = run(program, repeat / 2, verdict);
	pthread_join(second.thread, NULL);
	if (second.verdict == XDP_ABORTED)
		errno = 0, fail("the second CPU has not reached the program under test");
	return (ns + second.ns) / 2;
}
