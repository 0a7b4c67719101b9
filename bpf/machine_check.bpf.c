// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/* The smallest programs that show what a machine allows. HostRequirements loads them before the real ones. */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_helpers.h>

char LICENSE[] SEC("license") = "Dual BSD/GPL";

SEC("tc")
int gale_try(struct __sk_buff *skb)
{
	return TC_ACT_UNSPEC;
}

/* The verifier needs the kernel's BTF to recognize the context among the arguments of a global function. */
__attribute__((noinline)) int try_context(struct __sk_buff *skb)
{
	return skb->len;
}

SEC("tc")
int gale_try_btf(struct __sk_buff *skb)
{
	return try_context(skb) ? TC_ACT_UNSPEC : TC_ACT_OK;
}
