/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The maps of the connection log. User space creates the two inner maps when a service first needs them. */
#ifndef GALELB_LOG_MAPS_H
#define GALELB_LOG_MAPS_H

#include "maps/maps.h"

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_log_state);
} log_state SEC(".maps");

/* The inner maps have other sizes than these templates, which Linux allows from 5.10 on. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
	__uint(max_entries, 1);
	__type(key, __u32);
	__array(
	    values, struct {
		    __uint(type, BPF_MAP_TYPE_RINGBUF);
		    __uint(max_entries, 1 << 16);
	    });
} log_buffer SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
	__uint(max_entries, 1);
	__type(key, __u32);
	__array(
	    values, struct {
		    __uint(type, BPF_MAP_TYPE_HASH);
		    __uint(max_entries, 1);
		    __uint(map_flags, BPF_F_NO_PREALLOC);
		    __uint(key_size, sizeof(struct gale_flow_key));
		    __uint(value_size, sizeof(struct gale_log_direct));
	    });
} log_direct SEC(".maps");

static __always_inline void *log_lookup(void *map)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(map, &zero);
}

#endif
