/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * L3: fragments IPv4 packets without DF that do not fit after encapsulation (RFC 2003, 5.1). Each fragment gets an outer header of its own,
 * so a node decapsulates it like any packet. Only TC can make several packets of one, so XDP passes these packets to gale_tc_public.
 *
 * A merged packet (GRO, GSO) is first divided into segments: UDP into its datagrams, and TCP into segments that need no fragments. Any
 * other packet is one segment. A piece is the payload of one packet that leaves.
 */
#ifndef GALELB_TUNNEL_FRAGMENTS_H
#define GALELB_TUNNEL_FRAGMENTS_H

#include "forwarding/encap.h"
#include "forwarding/local_node.h"
#include "forwarding/loop.h"
#include "forwarding/split.h"
#include "packets/options.h"

enum {
	FRAGMENT_UNIT = 8,
	FRAGMENT_MTU_MIN = 256, /* the first piece must have room for the longest TCP header */
};

static __always_inline bool may_fragment(struct public_md *ctx, const struct packet *packet)
{
	struct iphdr *ip = (void *)(long)ctx->data + (packet->l3_offset & HEADER_OFFSET_MASK);
	__u32 field;

	barrier_var(ip);
	if (packet->traits & PACKET_IPV6 || packet->mtu < FRAGMENT_MTU_MIN || (void *)(ip + 1) > (void *)(long)ctx->data_end)
		return false;
	field = bpf_ntohs(ip->frag_off);
	return !(field & IPV4_DONT_FRAGMENT) && (field & IPV4_FRAGMENT_OFFSET) * FRAGMENT_UNIT + packet->ip_length <= IP_LENGTH_MAX;
}

#ifdef GALE_PUBLIC_TC

enum {
	HEADER_ROOM = 64, /* for the longest header of IPv4 or TCP */
	IPV4_OPTIONS_MAX = 40,
	IPV4_OPTION_COPIED = 0x80,
};

union ipv4_header {
	struct iphdr ip;
	__u8 byte[HEADER_ROOM];
};

/* How the arrived packet is divided. It is the last entry of datagram_parts, and the others have the pieces. */
struct piece_plan {
	union ipv4_header first, later; /* the headers for the pieces of a segment, with zeros behind them */
	union {
		struct iphdr ipv4;
		struct ipv6hdr ipv6;
	} outer;
	__u32 ip_header;    /* its length */
	__u32 repeated;	    /* the length of the transport header of a merged packet, otherwise 0 */
	__u32 data;	    /* the bytes behind these headers */
	__u32 segment_data; /* those of each segment but the last */
	__u32 piece_max;
	__u32 pieces_per_segment;
	__u32 pieces;
	__u32 needs_checksum;
	__u32 sum;	     /* of the pieces of a segment that are saved so far */
	__u32 option_end;    /* of the option that option_filter is in */
	__u32 is_copied;     /* whether later fragments have that option */
	__u32 outer_offset;  /* in the frames that leave */
	__u32 is_outer_ipv4; /* as the frame was prepared */
	__u16 id, fragment;  /* the fields of the arrived packet, in host order */
};

_Static_assert(sizeof(struct piece_plan) <= sizeof(struct datagram_part), "the plan fits an entry");

static __always_inline struct piece_plan *piece_plan(void)
{
	__u32 index = PIECES_MAX;

	return bpf_map_lookup_elem(&datagram_parts, &index);
}

static __always_inline __u32 smaller_of(__u32 one, __u32 other)
{
	return one < other ? one : other;
}

/* Shows older verifiers that a length is from 1 to most, which is a power of two. */
static __always_inline __u64 bounded_length(__u64 length, __u64 most)
{
	length--;
	barrier_var(length);
	return (length & (most - 1)) + 1;
}

/* With its transport header. */
static __always_inline __u32 segment_length(const struct piece_plan *plan, __u32 segment)
{
	return plan->repeated + smaller_of(plan->segment_data, plan->data - segment * plan->segment_data);
}

/* Where a piece begins in its segment. */
static __always_inline __u32 piece_offset(const struct piece_plan *plan, __u32 number)
{
	return number % plan->pieces_per_segment * plan->piece_max;
}

/* The bytes from the beginning of a piece to the end of its segment. */
static __always_inline __u32 piece_rest(const struct piece_plan *plan, __u32 number)
{
	return segment_length(plan, number / plan->pieces_per_segment) - piece_offset(plan, number);
}

static __always_inline __u64 piece_length(const struct piece_plan *plan, __u32 number)
{
	return bounded_length(smaller_of(plan->piece_max, piece_rest(plan, number)), PART_BYTES);
}

/* Called for each byte of the options in turn. Pads those in plan.later that belong only into the first fragment (RFC 791). */
__attribute__((noinline)) int option_filter(__u64 at)
{
	struct piece_plan *plan = piece_plan();
	__u8 kind;

	if (!plan || at >= HEADER_ROOM - 1 || at >= plan->ip_header)
		return 0;
	if (at >= plan->option_end) {
		kind = plan->first.byte[at];
		plan->is_copied = kind & IPV4_OPTION_COPIED || kind == OPTION_END;
		plan->option_end = at + (kind > OPTION_PADDING ? plan->first.byte[at + 1] : 1);
	}
	if (!plan->is_copied)
		plan->later.byte[at] = OPTION_PADDING;
	return 0;
}

/*
 * Writes the plan for the arrived packet and its mtu, and leaves the frame as it is. 0, or -1 if the packet cannot be divided.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int pieces_plan(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct piece_plan *plan = piece_plan();
	__u32 last;

	if (!packet || !plan)
		return -1;
	__builtin_memset(plan, 0, sizeof(*plan));
	plan->ip_header = packet->l4_offset - packet->l3_offset;
	if (bpf_skb_load_bytes(skb, packet->l3_offset, &plan->first, bounded_length(plan->ip_header, HEADER_ROOM)))
		return -1;
	/* The fragments get new checksums, which must not hide a damaged header. */
	if (csum_fold((__u32)bpf_csum_diff(NULL, 0, (__be32 *)&plan->first, sizeof(plan->first), 0)) != 0xffff)
		return -1;
	plan->id = bpf_ntohs(plan->first.ip.id);
	plan->fragment = bpf_ntohs(plan->first.ip.frag_off);
	plan->first.ip.ttl--;
	plan->later = plan->first;
	if (packet->traits & PACKET_OPTIONS) {
#pragma clang loop unroll(disable)
		for (__u32 n = 0; n < IPV4_OPTIONS_MAX; n++)
			option_filter(sizeof(struct iphdr) + n);
	}
	plan->piece_max = smaller_of(packet->mtu - plan->ip_header, PART_BYTES) & ~(FRAGMENT_UNIT - 1);
	plan->data = plan->segment_data = datagram_length(packet);
	if (skb->gso_size && !(packet->traits & (PACKET_FRAGMENT_FIRST | PACKET_FRAGMENT_LATER))) {
		plan->repeated = length_before_data(packet) - plan->ip_header;
		plan->data -= plan->repeated;
		plan->segment_data = packet->key.protocol == IPPROTO_TCP ? plan->piece_max - plan->repeated : skb->gso_size;
	}
	if (!plan->data)
		return -1;
	last = (plan->data - 1) / plan->segment_data;
	plan->pieces_per_segment = (segment_length(plan, 0) - 1) / plan->piece_max + 1;
	plan->pieces = last * plan->pieces_per_segment + (segment_length(plan, last) - 1) / plan->piece_max + 1;
	return plan->pieces <= PIECES_MAX ? 0 : -1;
}

/* Completes the transport header in the first piece of a segment. plan.sum is that of the other pieces. 0, or -1. */
__attribute__((noinline)) int segment_finish(__u32 number)
{
	struct datagram_part *part = bpf_map_lookup_elem(&datagram_parts, &number);
	struct piece_plan *plan = piece_plan();
	struct tcphdr *tcp = (void *)part;
	struct udphdr *udp = (void *)part;
	__u32 segment;
	__be16 length;
	__u64 sum;

	if (!part || !plan)
		return -1;
	segment = number / plan->pieces_per_segment;
	length = bpf_htons(segment_length(plan, segment));
	sum = (__u64)plan->sum + plan->first.ip.saddr + plan->first.ip.daddr + bpf_htons(plan->first.ip.protocol) + length;
	plan->sum = 0;
	if (plan->first.ip.protocol == IPPROTO_UDP) {
		udp->len = length;
		udp->check = 0;
		udp->check = (__u16)~csum_fold(sum + part_sum(part)) ?: 0xffff;
		return 0;
	}
	tcp->seq = bpf_htonl(bpf_ntohl(tcp->seq) + segment * plan->segment_data);
	if (segment)
		tcp->cwr = 0;
	if (number + plan->pieces_per_segment < plan->pieces)
		tcp->fin = tcp->psh = 0;
	tcp->check = 0;
	tcp->check = ~csum_fold(sum + part_sum(part));
	return 0;
}

/*
 * Copies a piece of the arrived packet to datagram_parts. Begin with the last one, because of the checksums. 0, or -1.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int piece_save(struct __sk_buff *skb, __u32 number)
{
	struct datagram_part *part = bpf_map_lookup_elem(&datagram_parts, &number);
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct piece_plan *plan = piece_plan();
	__u32 from;

	if (!part || !packet || !plan)
		return -1;
	from = packet->l4_offset + number / plan->pieces_per_segment * plan->segment_data + piece_offset(plan, number);
	if (plan->needs_checksum)
		__builtin_memset(part, 0, sizeof(*part));
	if (bpf_skb_load_bytes(skb, from, part, piece_length(plan, number)))
		return -1;
	if (!plan->needs_checksum)
		return 0;
	if (piece_offset(plan, number)) {
		plan->sum += part_sum(part);
		return 0;
	}
	if (plan->repeated && bpf_skb_load_bytes(skb, packet->l4_offset, part, bounded_length(plan->repeated, HEADER_ROOM)))
		return -1;
	return segment_finish(number);
}

/*
 * Saves all pieces, and makes the frame an untagged one without offloads. 0, or -1.
 * Reads the parsed packet, and changes its offsets.
 */
__attribute__((noinline)) int pieces_save(struct __sk_buff *skb)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct piece_plan *plan = piece_plan();
	int is_partial = skb_is_half_summed(skb, offsetof(struct ethhdr, h_dest));

	if (!packet || !plan || is_partial < 0)
		return -1;
	/* No NIC can complete the checksum of fragments. Those of merged packets were verified. Any other one stays, also a wrong one. */
	plan->needs_checksum = is_partial || plan->repeated;
#pragma clang loop unroll(disable)
	for (__u32 n = 0; n < PIECES_MAX; n++) {
		if (n >= plan->pieces)
			break;
		if (piece_save(skb, plan->pieces - 1 - n))
			return -1;
	}
	if (skb_pop_tags(skb))
		return -1;
	packet->l3_offset = sizeof(struct ethhdr);
	packet->l4_offset = sizeof(struct ethhdr) + plan->ip_header;
	return skb_cut(skb, packet, HEADERS_LENGTH_MAX);
}

/*
 * Writes the link header towards a node, and plan.outer. The kernel is not told about the encapsulation, because it would then allow no
 * other length. For the same reason, older kernels need the new room after skb_cut. 0, or -1.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int pieces_address(struct __sk_buff *skb, __u32 node_index, __u32 hash)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	struct gale_next_hop *hop = next_hop_lookup(node_index);
	struct gale_node *node = node_lookup(node_index);
	struct gale_config *settings = config_lookup();
	struct piece_plan *plan = piece_plan();
	__be16 type = bpf_htons(ETH_P_IP);
	__u32 untagged;

	if (!packet || !plan || !settings)
		return -1;
	if (!hop || !node)
		return -1;
	plan->is_outer_ipv4 = address_is_ipv4(&node->address);
	if (plan->is_outer_ipv4) {
		write_outer_ipv4(&plan->outer.ipv4, packet, tunnel_low_word(&settings->tunnel_source_v4, settings->tunnel_bits_v4, hash),
				 node->address.word[3]);
		if (bpf_skb_adjust_room(skb, sizeof(struct iphdr), BPF_ADJ_ROOM_MAC, 0))
			return -1;
	} else {
		write_outer_ipv6(&plan->outer.ipv6, packet, &settings->tunnel_source_v6,
				 tunnel_low_word(&settings->tunnel_source_v6, settings->tunnel_bits_v6, hash), &node->address);
		type = bpf_htons(ETH_P_IPV6);
		if (bpf_skb_change_proto(skb, type, 0))
			return -1;
	}
	untagged = skb->len;
	if (bpf_skb_store_bytes(skb, offsetof(struct ethhdr, h_proto), &type, sizeof(type), 0) || skb_push_tags(skb, hop))
		return -1;
	plan->outer_offset = sizeof(struct ethhdr) + skb->len - untagged;
	return skb_write_macs(skb, hop);
}

/* size is that of the header, or includes zeros behind it. */
static __always_inline void ipv4_set_length(struct iphdr *ip, __u32 size, __u32 length)
{
	ip->tot_len = bpf_htons(length);
	ip->check = 0;
	ip->check = ~csum_fold((__u32)bpf_csum_diff(NULL, 0, (__be32 *)ip, size, 0));
}

/* Writes a piece with both IP headers into the frame. 0, or -1. */
__attribute__((noinline)) int piece_write(struct __sk_buff *skb, __u32 number)
{
	struct datagram_part *part = bpf_map_lookup_elem(&datagram_parts, &number);
	struct piece_plan *plan = piece_plan();
	union ipv4_header *inner;
	__u32 length, outer;

	if (!part || !plan)
		return -1;
	length = plan->ip_header + piece_length(plan, number);
	inner = piece_offset(plan, number) ? &plan->later : &plan->first;
	inner->ip.id = bpf_htons(plan->id + number / plan->pieces_per_segment);
	inner->ip.frag_off = bpf_htons(plan->fragment + piece_offset(plan, number) / FRAGMENT_UNIT);
	if (piece_rest(plan, number) > plan->piece_max)
		inner->ip.frag_off |= bpf_htons(IPV4_MORE_FRAGMENTS);
	ipv4_set_length(&inner->ip, sizeof(*inner), length);
	if (plan->is_outer_ipv4) {
		outer = sizeof(struct iphdr);
		ipv4_set_length(&plan->outer.ipv4, outer, outer + length);
	} else {
		outer = sizeof(struct ipv6hdr);
		plan->outer.ipv6.payload_len = bpf_htons(length);
	}
	if (bpf_skb_change_tail(skb, plan->outer_offset + outer + length, 0) ||
	    bpf_skb_store_bytes(skb, plan->outer_offset, &plan->outer, bounded_length(outer, HEADER_ROOM), 0) ||
	    bpf_skb_store_bytes(skb, plan->outer_offset + outer, inner, bounded_length(plan->ip_header, HEADER_ROOM), 0))
		return -1;
	return bpf_skb_store_bytes(skb, plan->outer_offset + outer + plan->ip_header, part, piece_length(plan, number), 0) ? -1 : 0;
}

/* Sends all pieces but the last, which stays in the frame. Returns the verdict for it. */
__attribute__((noinline)) int pieces_send(struct __sk_buff *skb, __u32 node_index)
{
	struct gale_next_hop *hop = next_hop_lookup(node_index);
	struct piece_plan *plan = piece_plan();

	if (!hop || !plan)
		return PUBLIC_DROP;
#pragma clang loop unroll(disable)
	for (__u32 number = 0; number < PIECES_MAX; number++) {
		if (piece_write(skb, number))
			return PUBLIC_DROP;
		if (number + 1 >= plan->pieces)
			break;
		/* A positive result is that of a full queue, which counts its drops itself. */
		if (!is_explaining() && (int)bpf_clone_redirect(skb, hop->ifindex, 0) < 0)
			return PUBLIC_DROP;
	}
	return bpf_redirect(hop->ifindex, 0);
}

/*
 * Forwards the arrived packet, which is larger than its mtu. Returns the verdict, or PUBLIC_CONTINUE if the packet must be refused.
 * Reads the parsed packet, and changes its offsets.
 */
__attribute__((noinline)) int tunnel_in_fragments(struct public_md *ctx, __u32 service_id, __u32 node_index, __u32 hash)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	int verdict;

	if (!packet || !may_fragment(ctx, packet) || pieces_plan(ctx))
		return PUBLIC_CONTINUE;
	if (has_returned(ctx, packet, hash))
		return public_exit(packet, GALE_DROP_LOOP, PUBLIC_DROP);
	if (packet->key.protocol == IPPROTO_TCP && is_opening(packet))
		count_connection(service_id, node_index);
	count_to_node(service_id, node_index, skb_segments(ctx), packet->ip_length);
	verdict = pieces_save(ctx) || pieces_address(ctx, node_index, hash) ? PUBLIC_DROP : pieces_send(ctx, node_index);
	return public_exit(packet, verdict == PUBLIC_DROP ? GALE_DROP_REWRITE : GALE_FORWARDED_L3, verdict);
}

#else

/*
 * A global function must use all its arguments, or the compiler leaves their registers unset.
 * Reads the parsed packet.
 */
__attribute__((noinline)) int leave_fragmenting_to_tc(struct xdp_md *ctx)
{
	struct packet *packet = parsed_packet(PARSED_ARRIVED);
	int verdict;

	if (!packet || !may_fragment(ctx, packet))
		return PUBLIC_CONTINUE;
	verdict = leave_to_tc(ctx);
	if (verdict == PUBLIC_PASS)
		trace_reason(GALE_FORWARDED_L3);
	return verdict;
}

static __always_inline int tunnel_in_fragments(struct xdp_md *ctx, __u32 service_id, __u32 node_index, __u32 hash)
{
	trace_service(service_id);
	return leave_fragmenting_to_tc(ctx);
}

#endif

#endif
