/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * PROXY protocol, version 2: a node learns the client's address from a header before the client's data.
 *
 * The client's first acknowledgement carries the header, because in some protocols the server speaks first. From then on, the client's
 * sequence numbers are higher for the node by the length of the header.
 *
 * The first data of the client can follow the header in the same segment. Any other data is removed, and the client repeats it.
 * proxy_state.h decides which segments carry the header, and which may follow it.
 */
#ifndef GALELB_PROXY_H
#define GALELB_PROXY_H

#include "forwarding/proxy_state.h"
#include "packets/hook.h"
#include "packets/options.h"
#include "packets/reply.h"

enum {
	PROXY_SIGNATURE_1 = 0x0d0a0d0a,
	PROXY_SIGNATURE_2 = 0x000d0a51,
	PROXY_SIGNATURE_3 = 0x5549540a,
	PROXY_TCP_IPV4 = 0x2111000c, /* version 2, addresses of a client, TCP over IPv4, and how many bytes follow */
	PROXY_TCP_IPV6 = 0x21210024,
	PROXY_SEGMENT_WORDS = (60 + PROXY_LENGTH_IPV6) / 4, /* with all TCP options */
	TCP_PSH = 0x08,
	TCP_OPTION_MULTIPATH = 30,
	TCP_OPTION_FAST_OPEN = 34,
	TCP_OPTION_EXPERIMENT = 254, /* Linux asks with it for a cookie of Fast Open if it has got none */
};

/* Writes the header of the client with this key. 0, or -1. */
static __always_inline int proxy_write_header(__be32 *to, const void *end, const struct gale_flow_key *key)
{
	if ((void *)to + PROXY_LENGTH_IPV4 > end)
		return -1;
	to[0] = bpf_htonl(PROXY_SIGNATURE_1);
	to[1] = bpf_htonl(PROXY_SIGNATURE_2);
	to[2] = bpf_htonl(PROXY_SIGNATURE_3);
	if (address_is_ipv4(&key->source)) {
		to[3] = bpf_htonl(PROXY_TCP_IPV4);
		to[4] = key->source.word[3];
		to[5] = key->destination.word[3];
		__builtin_memcpy(to + 6, &key->source_port, 4);
		barrier(); /* otherwise both families share their last write, at a variable offset */
		return 0;
	}
	if ((void *)to + PROXY_LENGTH_IPV6 > end)
		return -1;
	to[3] = bpf_htonl(PROXY_TCP_IPV6);
	__builtin_memcpy(to + 4, &key->source, 32);
	__builtin_memcpy(to + 12, &key->source_port, 4);
	return 0;
}

/* Sums a TCP segment without pseudo header. Its length is a multiple of 4. */
static __always_inline __u64 proxy_segment_sum(const __u32 *segment, const void *end, __u32 length)
{
	__u64 sum = 0;

	/* If the compiler knows the lengths, it checks a word in the round before its use, which costs the verifier another pass. */
	barrier_var(length);
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < PROXY_SEGMENT_WORDS; n++) {
		const __u32 *word = segment + n;

		barrier_var(word);
		if (n * 4 >= length || (const void *)(word + 1) > end)
			break;
		sum += *word;
	}
	return sum;
}

/* Returns the new length, or -1. */
static __always_inline int proxy_set_ip_length(void *l3, const void *end, const struct gale_flow_key *key, __u32 ip_length)
{
	if (address_is_ipv4(&key->source)) {
		struct iphdr *ip = l3;
		__be16 old;

		if ((void *)(ip + 1) > end)
			return -1;
		old = ip->tot_len;
		ip->tot_len = bpf_htons(ip_length);
		ip->check = csum_update(ip->check, (__u64)ip->tot_len + (__u16)~old);
	} else {
		struct ipv6hdr *ip = l3;

		if ((void *)(ip + 1) > end)
			return -1;
		ip->payload_len = bpf_htons(ip_length - sizeof(*ip));
	}
	return ip_length;
}

/*
 * Replaces the payload of a client's segment, whose flow was found last, by its header or by nothing. action: PROXY_OPEN, PROXY_HEADER or
 * PROXY_PROBE. Returns the IP length, or -1.
 * Reads args->key and slot.
 */
__attribute__((noinline)) int proxy_replace_payload(struct public_md *ctx, __u32 l3_offset, __u32 l4_offset, __u32 action)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	__u32 *start = args ? proxy_start(args->slot) : NULL;
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	__u32 length, tcp_length, sum;
	struct tcphdr *tcp;
	int is_partial;

	l3_offset &= HEADER_OFFSET_MASK;
	l4_offset &= HEADER_OFFSET_MASK;
	tcp = data + l4_offset;
	if (!start || (void *)(tcp + 1) > end)
		return -1;
	tcp_length = tcp->doff * 4;
	length = action == PROXY_HEADER ? proxy_length(&args->key) : 0;
	if (public_resize(ctx, l4_offset + tcp_length, length))
		return -1;
	is_partial = public_is_half_summed(ctx, l4_offset + offsetof(struct tcphdr, urg_ptr));
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	tcp = data + l4_offset;
	if (is_partial < 0 || (void *)(tcp + 1) > end)
		return -1;
	tcp->urg_ptr = 0;
	if (action != PROXY_OPEN) {
		tcp->seq = bpf_htonl(*start);
		((__u8 *)tcp)[TCP_FLAGS_OFFSET] = length ? TCP_PSH | TCP_ACK : TCP_ACK;
	}
	if (length && proxy_write_header((void *)tcp + tcp_length, end, &args->key))
		return -1;
	tcp->check = 0;
	sum = pseudo_sum(&args->key, tcp_length + length, IPPROTO_TCP, 0);
	if (is_partial)
		tcp->check = csum_fold(sum);
	else
		tcp->check = ~csum_fold(sum + proxy_segment_sum((void *)tcp, end, tcp_length + length));

	return proxy_set_ip_length(data + l3_offset, end, &args->key, l4_offset - l3_offset + tcp_length + length);
}

/*
 * Puts the header before the data of a client's segment. A wrong checksum stays wrong. Returns the IP length, or -1.
 * Reads args->key.
 */
__attribute__((noinline)) int proxy_join_header(struct public_md *ctx, __u32 l3_offset, __u32 l4_offset, __u32 tcp_length, __u32 ip_length)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	void *data, *end, *header;
	struct tcphdr *tcp;
	int is_partial;
	__u32 length;

	l3_offset &= HEADER_OFFSET_MASK;
	l4_offset &= HEADER_OFFSET_MASK;
	tcp_length &= OPTION_OFFSET_MASK;
	if (!args)
		return -1;
	length = proxy_length(&args->key);
	if (public_insert(ctx, l4_offset + tcp_length, length, l3_offset + ip_length))
		return -1;
	is_partial = public_is_half_summed(ctx, l4_offset + tcp_length);
	data = (void *)(long)ctx->data;
	end = (void *)(long)ctx->data_end;
	tcp = data + l4_offset;
	header = (void *)tcp + tcp_length;
	if (is_partial < 0 || (void *)(tcp + 1) > end || proxy_write_header(header, end, &args->key))
		return -1;
	/* The length in the pseudo header grows too. */
	if (is_partial)
		tcp->check = csum_fold((__u64)tcp->check + bpf_htons(length));
	else
		tcp->check = csum_update(tcp->check, proxy_segment_sum(header, end, length) + bpf_htons(length));
	return proxy_set_ip_length(data + l3_offset, end, &args->key, ip_length + length);
}

/*
 * Overwrites the options of Multipath TCP and Fast Open, with which a client could put its data before the header. It then uses plain TCP.
 * Returns whether there were any, or -1. The checksum is not updated.
 * Overwrites args->erasure.
 */
__attribute__((noinline)) int proxy_erase_options(struct public_md *ctx, __u32 l4_offset, __u32 tcp_length)
{
	volatile struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	__u8 *tcp, *end;

	l4_offset &= HEADER_OFFSET_MASK;
	if (!args)
		return -1;
	if (tcp_length <= sizeof(struct tcphdr))
		return 0;
	args->erasure.option_next = sizeof(struct tcphdr);
	args->erasure.option_erased = 0;
	if ((void *)(long)ctx->data + l4_offset + (tcp_length & OPTION_OFFSET_MASK) > (void *)(long)ctx->data_end &&
	    public_pull(ctx, l4_offset + tcp_length))
		return -1;
	tcp = (void *)(long)ctx->data + l4_offset;
	end = (void *)(long)ctx->data_end;
#pragma clang loop unroll(disable)
	for (__u32 n = sizeof(struct tcphdr); n < sizeof(struct tcphdr) + TCP_OPTIONS_MAX; n++) {
		__u8 *at = tcp + n;

		barrier_var(at);
		if (n >= tcp_length || at + 1 > end)
			break;
		if (n == args->erasure.option_next) {
			if (at[0] == OPTION_END || n + 1 >= tcp_length || at + 2 > end)
				break;
			if (at[0] != OPTION_PADDING && at[1] < 2)
				break;
			args->erasure.option_next = n + (at[0] == OPTION_PADDING ? 1 : at[1]);
			if (at[0] == TCP_OPTION_MULTIPATH || at[0] == TCP_OPTION_FAST_OPEN || at[0] == TCP_OPTION_EXPERIMENT)
				args->erasure.option_erased = args->erasure.option_next;
		}
		if (n < args->erasure.option_erased)
			*at = OPTION_PADDING;
	}
	return !!args->erasure.option_erased;
}

/* Whether a segment can take the header beside its payload, and so grow to ip_length. */
static __always_inline bool proxy_has_room(const struct public_md *ctx, __u32 payload, __u32 ip_length, __u32 mtu)
{
	return !public_segment_size(ctx) && payload <= INSERT_BEHIND_MAX && ip_length <= mtu;
}

/*
 * Prepares a client's segment for a node that gets a header. Its flow was found last. Returns the segment's IP length, or the negative
 * reason to drop it. mtu is that of the way to the node.
 * Reads args->key, found, slot and version. Overwrites args->erasure and change.
 */
__attribute__((noinline)) int proxy_to_node(struct public_md *ctx, __u32 l3_offset, __u32 l4_offset, __u32 ip_length, __u32 mtu)
{
	void *data = (void *)(long)ctx->data, *end = (void *)(long)ctx->data_end;
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct tcphdr *tcp = data + (l4_offset & HEADER_OFFSET_MASK);
	int action = PROXY_SHIFT, result;
	__u32 payload, tcp_length;
	__be32 old;
	__u8 flags;

	if (!args || (void *)(tcp + 1) > end)
		return -GALE_DROP_REWRITE;
	flags = ((__u8 *)tcp)[TCP_FLAGS_OFFSET];
	tcp_length = tcp->doff * 4;
	payload = ip_length - (l4_offset - l3_offset) - tcp_length;
	if (unlikely(!proxy_is_open(args->found.direction) || flags & (TCP_SYN | TCP_RST) || args->found.fin_node))
		action = proxy_admit(flags, bpf_ntohl(tcp->seq), bpf_ntohl(tcp->ack_seq), payload, public_segment_size(ctx));
	if (likely(action == PROXY_SHIFT)) {
		old = tcp->seq;
		tcp->seq = bpf_htonl(bpf_ntohl(old) + proxy_length(&args->key));
		result = public_l4_csum_update(ctx, l4_offset + offsetof(struct tcphdr, check), csum_word_diff(old, tcp->seq));
		return result ? -GALE_DROP_REWRITE : ip_length;
	}
	if (action == PROXY_KEEP)
		return ip_length;
	if (action == PROXY_DROP)
		return -GALE_DROP_PROXY;
	result = action == PROXY_PROBE ? 0 : proxy_erase_options(ctx, l4_offset, tcp_length);
	/* Data of a SYN (TCP Fast Open) would come before the header. */
	if (action == PROXY_OPEN && !payload && !result)
		return ip_length;
	if (action == PROXY_JOINED && (result || !proxy_has_room(ctx, payload, ip_length + proxy_length(&args->key), mtu)))
		action = PROXY_HEADER;
	if (action == PROXY_JOINED)
		result = proxy_join_header(ctx, l3_offset, l4_offset, tcp_length, ip_length);
	else if (result >= 0)
		result = proxy_replace_payload(ctx, l3_offset, l4_offset, action);
	return result < 0 ? -GALE_DROP_REWRITE : result;
}

/* Prepares a client's packet for a node that gets a header. 0, or the reason to drop it. */
static __always_inline int public_proxy(struct public_md *ctx, struct packet *packet, const struct gale_flow *flow, __u32 mtu)
{
	int ip_length;

	if (unlikely(packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER))) {
		/* Nothing can replace or remove a part of a segment. */
		if (!proxy_is_open(flow->direction) || packet->tcp_flags & TCP_SYN || flow->fin_node)
			return GALE_DROP_FRAGMENT;
		if (packet->traits & PACKET_FRAGMENT_LATER)
			return 0;
	}
	ip_length = proxy_to_node(ctx, packet->l3_offset, packet->l4_offset, packet->ip_length, mtu);
	if (ip_length < 0)
		return -ip_length;
	packet->ip_length = ip_length;
	return 0;
}

/*
 * Translates a node's segment for the client. Its flow was found last. proxy and state are those before the segment. 0, or -1.
 * Reads args->key, slot and version. Overwrites args->change.
 */
__attribute__((noinline)) int proxy_to_client(struct __sk_buff *skb, __u32 l4_offset, __u32 proxy, __u32 state)
{
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	__u32 length, acknowledged, diff, *start;
	int counts_header = 1;
	void *data, *end;
	struct tcphdr *tcp;
	__be32 old;
	__u8 flags;

	l4_offset &= HEADER_OFFSET_MASK;
	data = (void *)(long)skb->data;
	end = (void *)(long)skb->data_end;
	tcp = data + l4_offset;
	if (!args || (void *)(tcp + 1) > end)
		return -1;
	flags = ((__u8 *)tcp)[TCP_FLAGS_OFFSET];
	if (!(flags & (TCP_ACK | TCP_RST)) || (state == GALE_FLOW_SYN_SENT && !(flags & TCP_SYN)))
		return 0;
	if ((void *)tcp + tcp->doff * 4 > end) {
		if (skb_pull(skb, l4_offset + tcp->doff * 4))
			return -1;
		data = (void *)(long)skb->data;
		end = (void *)(long)skb->data_end;
		tcp = data + l4_offset;
		if ((void *)(tcp + 1) > end)
			return -1;
	}
	old = tcp->ack_seq;
	acknowledged = bpf_ntohl(old);
	if (unlikely(!proxy_is_open(proxy) || flags & (TCP_SYN | TCP_RST))) {
		counts_header = proxy_follow(flags, bpf_ntohl(tcp->seq), acknowledged, proxy);
		if ((flags & (TCP_SYN | TCP_ACK)) != TCP_ACK)
			return 0;
	}
	length = proxy_length(&args->key);
	if (likely(counts_header)) {
		acknowledged -= length;
	} else {
		start = proxy_start(args->slot);
		if (start && (__s32)(acknowledged - *start) > 0)
			acknowledged = *start;
	}
	tcp->ack_seq = bpf_htonl(acknowledged);
	diff = csum_fold((__u64)csum_word_diff(old, tcp->ack_seq) + sack_lower(tcp, end, length));
	return bpf_l4_csum_replace(skb, l4_offset + offsetof(struct tcphdr, check), 0, diff, 0);
}

#endif
