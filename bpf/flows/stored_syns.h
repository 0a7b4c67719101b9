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

/* What a kept SYN is good for. */
enum kept_mark {
	KEPT_WHOLE = 1,	       /* the SYN had nothing but this header, so another node can get it */
	KEPT_REFUSAL_ONLY = 2, /* kept_syn_take does not return it */
};

/*
 * The TCP header of a SYN, as its node has got it. Flows share the elements, so the latest one has it. Its later packets take the lock of
 * its bucket, but that would cost each first SYN 4 %. So there is a seal: it fits neither another flow nor the mixed words of two writers.
 */
struct kept_syn {
	__u64 seal; /* the hash of the flow, plus the other words */
	__be32 options[KEPT_OPTION_WORDS];
	__be32 sequence;
	__be32 control; /* TCP_CONTROL_WORD */
	__u32 marks;	/* enum kept_mark */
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

/* The element of the flow in a slot. A SYN fetches that of its preferred slot together with its bucket. */
static __always_inline struct kept_syn *kept_syn_at(__u32 slot)
{
	__u32 index = DROPPED_SYN_SETS + slot % KEPT_SYNS;

	return bpf_map_lookup_elem(&stored_syns, &index);
}

/* Hashes the flow that was found last. Slots and versions begin again in a table of another size, so they alone do not suffice. */
static __always_inline __u64 kept_syn_owner(const struct flow_args *args, const struct gale_address *client, __be16 client_port)
{
	return hash_word(hash_word(args->slot, (__u64)args->version << 32 | client->word[3]), client_port);
}

/* Whether a SYN with these marks is whole, and of this owner. */
static __always_inline bool kept_syn_is_of(const struct kept_syn *syn, __u64 owner, __u32 marks)
{
	owner += (__u64)marks + syn->sequence + syn->control;
#pragma clang loop unroll(full)
	for (int n = 0; n < KEPT_OPTION_WORDS; n++)
		owner += syn->options[n];
	return owner == syn->seal;
}

/* Writes a TCP header that is readable up to end. */
static __always_inline void kept_syn_write(struct kept_syn *kept, __u64 owner, const __be32 *words, const void *end, __u32 marks)
{
	__u64 seal = owner + marks;
	__be32 word;

	barrier_var(words);
	if ((const void *)(words + TCP_WORDS) > end)
		return;
	kept->marks = marks;
	kept->sequence = word = ((const struct tcphdr *)words)->seq;
	seal += word;
	kept->control = word = words[TCP_CONTROL_WORD];
	seal += word;
	__builtin_memset(kept->options, 0, sizeof(kept->options));
	/* Words behind the header are never sent. */
#pragma clang loop unroll(full)
	for (int n = 0; n < KEPT_OPTION_WORDS; n++) {
		const __be32 *option = words + TCP_WORDS + n;

		if ((const void *)(option + 1) > end)
			break;
		kept->options[n] = word = *option;
		seal += word;
	}
	kept->seal = seal;
}

/* Keeps the header of the first SYN of the flow that was found last. */
static __always_inline void kept_syn_store(const struct flow_args *args, const __be32 *words, const void *end, __u32 marks)
{
	struct kept_syn *kept = kept_syn_at(args->slot);

	if (kept)
		kept_syn_write(kept, kept_syn_owner(args, &args->key.source, args->key.source_port), words, end, marks);
}

/* The same for a later SYN, which only replaces an earlier one of its flow. If that one could be taken, this one can be taken too. */
static __always_inline void kept_syn_replace(const struct flow_args *args, const __be32 *words, const void *end, __u32 marks)
{
	struct flow_lock *lock = flow_lock(args->slot >> SLOT_BITS);
	struct kept_syn *kept = kept_syn_at(args->slot);
	__u64 owner = kept_syn_owner(args, &args->key.source, args->key.source_port);
	__u32 former;

	if (!kept || !lock)
		return;
	bpf_spin_lock(&lock->lock);
	former = *(volatile __u32 *)&kept->marks;
	if (kept_syn_is_of(kept, owner, former))
		kept_syn_write(kept, owner, words, end, marks & (former | KEPT_WHOLE));
	bpf_spin_unlock(&lock->lock);
}

/* Copies the SYN of the flow that a node's packet has found last, and leaves it only for a refusal. Returns whether there was one. */
static __always_inline bool kept_syn_read(const struct flow_args *args, struct kept_syn *copy)
{
	struct flow_lock *lock = flow_lock(args->slot >> SLOT_BITS);
	struct kept_syn *kept = kept_syn_at(args->slot);
	bool is_own;

	if (!kept || !lock)
		return false;
	bpf_spin_lock(&lock->lock);
	*copy = *kept;
	barrier(); /* only the copy is read from here on */
	is_own = kept_syn_is_of(copy, kept_syn_owner(args, &args->found.destination, args->found.destination_port), copy->marks);
	if (is_own && !(copy->marks & KEPT_REFUSAL_ONLY)) {
		kept->marks = copy->marks + KEPT_REFUSAL_ONLY;
		kept->seal = copy->seal + KEPT_REFUSAL_ONLY;
	}
	bpf_spin_unlock(&lock->lock);
	return is_own;
}

/* The same for a SYN that was kept for more than a refusal. That succeeds only once. */
static __always_inline bool kept_syn_take(const struct flow_args *args, struct kept_syn *copy)
{
	return kept_syn_read(args, copy) && !(copy->marks & KEPT_REFUSAL_ONLY);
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
