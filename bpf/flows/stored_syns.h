/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * What the programs remember of SYNs: marks of dropped ones (handshakes.h), and headers of those that a node may need again
 * (inherited_port.h), may refuse (refused_syn.h) or may answer (cookie_flow.h). They share a map, because a program can use only 64. Only
 * the programs use it. It is pinned, because the program that keeps a SYN and the one that repeats it may be of different objects, as with
 * TC behind XDP.
 */
#ifndef GALELB_STORED_SYNS_H
#define GALELB_STORED_SYNS_H

#include "flows/flow_table.h"
#include "packets/segment.h"

enum {
	DROPPED_SYN_SETS = 1 << 15,
	DROPPED_SYN_MARKS = 32,
	KEPT_SYNS = 1 << 14, /* each is needed only for a round trip to its node */
	KEPT_OPTION_WORDS = TCP_OPTIONS_MAX / 4,
};

/* 16 bits of the hash of each SYN that was dropped, until another one replaces them. */
struct dropped_syn_set {
	__u16 mark[DROPPED_SYN_MARKS];
};

/* What a kept SYN is good for. The programs of 0.5.0 set no mark, and take no SYN that has one. */
enum kept_mark {
	KEPT_WHOLE = 1,	       /* the SYN had nothing but this header, so another node can get it */
	KEPT_REFUSAL_ONLY = 2, /* kept_syn_take does not return it */
};

/* A flow. Slots and versions begin again in a table of another size, so they alone do not suffice. */
struct syn_owner {
	__u32 slot;
	__u32 version; /* 0: none */
	__be32 client; /* the last word of its address */
	__be16 client_port;
	__u16 marks; /* enum kept_mark; no part of the comparison */
};

/* The TCP header of a SYN, as its node has got it. Flows share the elements, so the latest one has it. Readers take the lock too. */
struct kept_syn {
	struct syn_owner owner;
	__be32 sequence;
	__be32 control; /* TCP_CONTROL_WORD */
	__be32 options[KEPT_OPTION_WORDS];
};

/* The sets of dropped SYNs come first. */
union stored_syn {
	struct dropped_syn_set dropped;
	struct kept_syn kept;
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, DROPPED_SYN_SETS + KEPT_SYNS);
	__uint(map_flags, BPF_F_MMAPABLE);
	__type(key, __u32);
	__type(value, union stored_syn);
} stored_syns SEC(".maps");

static __always_inline struct dropped_syn_set *dropped_syn_set(__u32 hash)
{
	__u32 number = hash % DROPPED_SYN_SETS;

	return bpf_map_lookup_elem(&stored_syns, &number);
}

/* The element of the flow that was found last. Ports are taken in order, so neighbors are in the cache. */
static __always_inline __u32 kept_syn_index(const struct flow_args *args)
{
	return DROPPED_SYN_SETS + args->port_index % KEPT_SYNS;
}

static __always_inline bool syn_owner_equal(const struct syn_owner *a, const struct syn_owner *b)
{
	return !((a->slot ^ b->slot) | (a->version ^ b->version) | (a->client ^ b->client) | (a->client_port ^ b->client_port));
}

/*
 * Keeps the header of a client's SYN, whose flow was found last. It must be readable up to end. Unless is_first, this only replaces an
 * earlier SYN of the same flow. If that one could be taken, this one can be taken too.
 */
static __always_inline void kept_syn_store(const struct flow_args *args, const __be32 *words, const void *end, __u16 marks, bool is_first)
{
	struct syn_owner owner = { args->slot, args->version, args->key.source.word[3], args->key.source_port, marks };
	__u32 index = kept_syn_index(args);
	struct kept_syn *kept = bpf_map_lookup_elem(&stored_syns, &index);
	struct flow_lock *lock = flow_lock(index);
	bool is_own;

	barrier_var(words);
	if (!kept || !lock || (const void *)(words + TCP_WORDS) > end)
		return;
	bpf_spin_lock(&lock->lock);
	is_own = syn_owner_equal(&kept->owner, &owner);
	if (is_own)
		owner.marks &= kept->owner.marks | KEPT_WHOLE;
	if (is_first || is_own) {
		kept->owner = owner;
		kept->sequence = ((const struct tcphdr *)words)->seq;
		kept->control = words[TCP_CONTROL_WORD];
		/* Words behind the header are never sent. */
#pragma clang loop unroll(disable)
		for (int n = 0; n < KEPT_OPTION_WORDS; n++) {
			const __be32 *word = words + TCP_WORDS + n;

			barrier_var(word);
			if ((const void *)(word + 1) > end)
				break;
			kept->options[n] = *word;
		}
	}
	bpf_spin_unlock(&lock->lock);
}

/* Copies the SYN of the flow that a node's packet has found last, and leaves it only for a refusal. Returns whether there was one. */
static __always_inline bool kept_syn_read(const struct flow_args *args, struct kept_syn *copy)
{
	struct syn_owner owner = { args->slot, args->version, args->found.destination.word[3], args->found.destination_port };
	__u32 index = kept_syn_index(args);
	struct kept_syn *kept = bpf_map_lookup_elem(&stored_syns, &index);
	struct flow_lock *lock = flow_lock(index);
	bool is_own;

	if (!kept || !lock)
		return false;
	bpf_spin_lock(&lock->lock);
	is_own = syn_owner_equal(&kept->owner, &owner);
	if (is_own) {
		*copy = *kept;
		kept->owner.marks |= KEPT_REFUSAL_ONLY;
	}
	bpf_spin_unlock(&lock->lock);
	return is_own;
}

/* The same for a SYN that was kept for more than a refusal. That succeeds only once. */
static __always_inline bool kept_syn_take(const struct flow_args *args, struct kept_syn *copy)
{
	return kept_syn_read(args, copy) && !(copy->owner.marks & KEPT_REFUSAL_ONLY);
}

/* Makes a kept SYN the segment that is being built. */
static __always_inline void kept_syn_build(const struct kept_syn *syn, struct segment *segment)
{
	segment_begin(segment, bpf_ntohl(syn->sequence), 0, TCP_SYN, 0);
	segment->words[TCP_CONTROL_WORD] = syn->control;
	__builtin_memcpy(segment->words + TCP_WORDS, syn->options, sizeof(syn->options));
	segment->length = segment->header.doff * 4;
}

#endif
