/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Answers to the SYNs with which user space probes nodes. No socket could receive them: they may come from a service address that this
 * machine has too, or go to a source address that is on no interface, and the firewall has not seen the SYN.
 */
#ifndef GALELB_PRIVATE_PROBE_H
#define GALELB_PRIVATE_PROBE_H

#include "maps/atomic.h"
#include "maps/maps.h"
#include "packets/parsed.h"
#include "services/service.h"

enum { MSS_KIND_AND_LENGTH = 0x0204 };

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, GALE_PROBES_MAX);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, struct gale_probe);
} probes SEC(".maps");

/*
 * Returns whether the segment that has arrived answers a probe, and stores the answer.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int_bool probe_take_answer(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_probe *probe;
	__u32 sequence, index;
	__be16 option[2];

	if (!packet || bpf_skb_load_bytes(skb, packet->l4_offset + offsetof(struct tcphdr, ack_seq), &sequence, sizeof(sequence)))
		return false;
	sequence = bpf_ntohl(sequence) - 1;
	index = sequence % GALE_PROBES_MAX;
	probe = bpf_map_lookup_elem(&probes, &index);
	if (!probe || probe->sequence != sequence || probe->destination != packet->key.source.word[3])
		return false;
	if (probe->destination_port != packet->key.source_port || probe->source_port != packet->key.destination_port)
		return false;
	if (!bpf_skb_load_bytes(skb, packet->l4_offset + sizeof(struct tcphdr), option, sizeof(option)) &&
	    option[0] == bpf_htons(MSS_KIND_AND_LENGTH))
		*(volatile __be16 *)&probe->mss = option[1];
	cpu_fence();
	*(volatile __u8 *)&probe->answer_flags = packet->tcp_flags;
	return true;
}

static __always_inline bool is_probe_answer(struct __sk_buff *skb, const struct packet *packet)
{
	if (likely(!(packet->tcp_flags & (TCP_SYN | TCP_RST))) || !(packet->tcp_flags & TCP_ACK))
		return false;
	if (!is_probe_port(packet->key.destination_port))
		return false;
	return probe_take_answer(skb);
}

#endif
