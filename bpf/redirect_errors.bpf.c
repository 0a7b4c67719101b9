/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Counts frames that XDP sent, but that were not transmitted. The packet programs count them as forwarded, since their verdict is the same.
 * The kernel reports such frames in three tracepoints: if a device cannot transmit redirected frames at all, if its driver accepted fewer
 * than it got, and if a veth could not send frames back.
 */
#include <stdbool.h>
#include <linux/bpf.h>
#include <bpf/bpf_helpers.h>
#include "maps/atomic.h"

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
struct ns_common {
	unsigned int inum;
};

struct net {
	struct ns_common ns;
};

typedef struct {
	struct net *net;
} possible_net_t;

struct net_device {
	int ifindex;
	possible_net_t nd_net;
};
#pragma clang attribute pop

enum { PORTS_MAX = 32, ENXIO = 6, EOPNOTSUPP = 95 };

/* Indexes of errors. */
enum {
	ERRORS_ALL = 0,
	ERRORS_REFUSED = 1, /* of those, frames that a device has refused */
	ERRORS_REFUSER = 2, /* no count: the index of the last such device, or 0 if the kernel does not name it */
	ERRORS_KINDS = 3,
};

/*
 * The interfaces that redirect, and the ports of bonds. They are identified by index and network namespace, since indexes repeat in other
 * namespaces. Set between open and load.
 */
const volatile __u32 from_ifindexes[PORTS_MAX] SEC(".rodata.ifindexes") = {};
const volatile __u32 from_namespace SEC(".rodata.namespace") = 0;

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, ERRORS_KINDS);
	__type(key, __u32);
	__type(value, __u64);
} errors SEC(".maps");

static __always_inline bool is_ours(const struct net_device *from)
{
	__u32 ifindex = from->ifindex;

#pragma clang loop unroll(full)
	for (int port = 0; port < PORTS_MAX; port++) {
		if (from_ifindexes[port] == ifindex)
			return from->nd_net.net->ns.inum == from_namespace;
	}
	return false;
}

static __always_inline int count(__u32 kind, __u64 frames)
{
	__u64 *sum = bpf_map_lookup_elem(&errors, &kind);

	if (sum)
		atomic_add(sum, frames);
	return 0;
}

/*
 * Drivers answer ENXIO if they have no queue for this processor, or none for XDP. With a full queue they take fewer frames, or answer
 * ENOSPC. An interface that is down answers ENETDOWN.
 */
static __always_inline int count_lost(int frames, int error, __u32 ifindex)
{
	__u32 key = ERRORS_REFUSER;
	__u64 *refuser = bpf_map_lookup_elem(&errors, &key);

	if (refuser && (error == -ENXIO || error == -EOPNOTSUPP)) {
		*refuser = ifindex;
		count(ERRORS_REFUSED, frames);
	}
	return count(ERRORS_ALL, frames);
}

/* (device, program, target, error, ...) */
SEC("tp_btf/xdp_redirect_err")
int gale_refused(const __u64 *ctx)
{
	return is_ours((const struct net_device *)ctx[0]) ? count_lost(1, ctx[3], 0) : 0;
}

/* (from, to, sent, drops, error) */
SEC("tp_btf/xdp_devmap_xmit")
int gale_dropped(const __u64 *ctx)
{
	const struct net_device *from = (const struct net_device *)ctx[0], *to = (const struct net_device *)ctx[1];
	int drops = ctx[3];

	return drops > 0 && from && is_ours(from) ? count_lost(drops, ctx[4], to->ifindex) : 0;
}

/* (device, sent, drops, error) */
SEC("tp_btf/xdp_bulk_tx")
int gale_not_back(const __u64 *ctx)
{
	const struct net_device *device = (const struct net_device *)ctx[0];
	int drops = ctx[2];

	return drops > 0 && is_ours(device) ? count_lost(drops, ctx[3], device->ifindex) : 0;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
