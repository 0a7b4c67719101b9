/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Counts frames that XDP redirected but that were not transmitted. The packet programs count them as forwarded, since their verdict is the
 * same. The kernel reports such frames in two tracepoints: if a device cannot transmit them at all, and if its driver accepted fewer than
 * it got.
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

enum { PORTS_MAX = 32, EOPNOTSUPP = 95 };

/* Indexes of errors. */
enum {
	ERRORS_ALL = 0,
	ERRORS_UNSUPPORTED = 1, /* of those, frames for a device that cannot transmit any */
	ERRORS_KINDS = 2,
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

/* (device, program, target, error, ...) */
SEC("tp_btf/xdp_redirect_err")
int gale_refused(const __u64 *ctx)
{
	if (!is_ours((const struct net_device *)ctx[0]))
		return 0;
	if ((int)ctx[3] == -EOPNOTSUPP)
		count(ERRORS_UNSUPPORTED, 1);
	return count(ERRORS_ALL, 1);
}

/* (from, to, sent, drops, error) */
SEC("tp_btf/xdp_devmap_xmit")
int gale_dropped(const __u64 *ctx)
{
	int drops = ctx[3];

	return drops > 0 && ctx[0] && is_ours((const struct net_device *)ctx[0]) ? count(ERRORS_ALL, drops) : 0;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
