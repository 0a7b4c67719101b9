// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* The private side: packets of nodes for the established TCP flows of a world. */
#include <errno.h>
#include <netinet/in.h>
#include "measure.h"

int load_private(const struct world *world, const char *path)
{
	struct bpf_object *object = bpf_object__open(path);
	struct bpf_map *map;

	if (!object)
		fail("open %s", path);
	bpf_object__for_each_map(map, object)
		if (bpf_map__reuse_fd(map, map_of(world->object, bpf_map__name(map))))
			fail("share %s", bpf_map__name(map));
	return load_only(object, "gale_tc_private");
}

int load_answers(const struct world *world, const char *path, const struct cell *cell)
{
	uint32_t sets = bpf_map__max_entries(bpf_object__find_map_by_name(world->object, "flow_table")), found = 0;
	struct bpf_object *reset = open_own("reset.bpf.o");
	int program = load_reset_from(reset, "reset_answer", cell, load_private(world, path));

	for (uint32_t n = 0; n < sets * GALE_FLOW_SLOTS && found <= cell->flow_mask; n++) {
		const struct gale_flow_slot *slot = &world->flows[n / GALE_FLOW_SLOTS].slot[n % GALE_FLOW_SLOTS];
		struct ends answer = { slot->node, slot->source, slot->node_port, slot->source_port };
		uint32_t turn = found * STEP_OTHER & cell->flow_mask; /* not in the order of the table */

		if (slot->protocol != IPPROTO_TCP || slot->traits || slot->state != GALE_FLOW_ESTABLISHED)
			continue;
		put(map_of(reset, "answers"), &turn, &answer, "answers");
		found++;
	}
	if (found <= cell->flow_mask)
		errno = 0, fail("only %u flows are established", found);
	return program;
}
