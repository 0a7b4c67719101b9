/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* The programs of galelb.bpf.c with the public side in TC, and those for clients and nodes on the replica's own machine. */
#define GALE_PUBLIC_TC
#include "galelb.bpf.c"
#include "machine/fence.h"
#include "machine/held.h"
#include "machine/loopback.h"
#include "machine/turn.h"

SEC("tc")
int gale_tc_loopback(struct __sk_buff *skb)
{
	return loopback_packet(skb);
}

SEC("tc")
int gale_tc_turn(struct __sk_buff *skb)
{
	return turn_frame(skb);
}

SEC("tc")
int gale_tc_held(struct __sk_buff *skb)
{
	return held_packet(skb);
}

SEC("tc")
int gale_fence_in(struct __sk_buff *skb)
{
	return fence_ingress(skb);
}

SEC("tc")
int gale_fence_out(struct __sk_buff *skb)
{
	return fence_egress(skb);
}
