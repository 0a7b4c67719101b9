/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * Leases of service addresses that move between replicas. While this replica has no lease for such an address, it must not answer for it:
 * ARP requests and neighbour solicitations do not reach the kernel, and no new flow is opened. Packets of existing flows are not checked.
 * A clean stop releases the addresses, so that another program can have them (sides/public_released.h).
 */
#ifndef GALELB_LEASE_H
#define GALELB_LEASE_H

#include "packets/hook.h"
#include "maps/leases.h"
#include "services/node.h"
#include "services/service.h"
#include "packets/machine.h"
#include "packets/packet.h"

enum {
	ARP_REQUEST = 1,
	ICMPV6_NEIGHBOUR_SOLICITATION = 135,
	ICMPV6_NEIGHBOUR_ADVERTISEMENT = 136,
};

/* ARP for IPv4, with the ethertype before it. Addresses are aligned to 2 bytes only. */
struct arp_packet {
	__be16 ethertype;
	__be16 hardware;
	__be16 protocol;
	__u8 hardware_length;
	__u8 protocol_length;
	__be16 operation;
	__u16 sender_mac[3];
	__u16 sender[2];
	__u16 target_mac[3];
	__u16 target[2];
};

struct neighbour_message {
	__u8 type;
	__u8 code;
	__sum16 check;
	__be32 flags;
	struct in6_addr target;
};

/* Whether nodes may answer to an address, because some replica opens connections from it. */
static __noinline int_bool lease_is_source(const struct gale_address *address)
{
	struct gale_lease *lease;

	if (!address)
		return false;
	lease = bpf_map_lookup_elem(&address_leases, address);
	return lease && lease->flags & (GALE_LEASE_SOURCE | GALE_LEASE_LOCAL_SOURCE);
}

/* Whether a clean stop has left the new connections of an address to the kernel. */
static __always_inline bool lease_is_released(const struct gale_address *address)
{
	struct gale_lease *lease = bpf_map_lookup_elem(&address_leases, address);

	return lease && (lease->flags & (GALE_LEASE_RELEASED | GALE_LEASE_ON_LOOPBACK)) == GALE_LEASE_RELEASED;
}

/* Whether the kernel must not be asked for an address. */
static __always_inline int_bool lease_is_fenced(const struct gale_address *address)
{
	struct gale_lease *lease = bpf_map_lookup_elem(&address_leases, address);
	struct gale_config *settings = config_lookup();

	if (!lease || !settings)
		return false;
	if (lease->flags & GALE_LEASE_RELEASED)
		return lease->flags & GALE_LEASE_HIDDEN && !has_stopped(settings);
	return lease_is_silent(lease);
}

/* Returns the interface on which a moving address belongs. */
static __always_inline __u32 lease_ifindex(const struct gale_config *settings, const struct gale_lease *lease)
{
	if (lease->flags & GALE_LEASE_SOURCE)
		return settings->private_ifindex;
	return options.several_public && lease->ifindex ? lease->ifindex : settings->public_ifindex;
}

/* Returns the public interface on which a client on this machine expects packets from a service address (rp_filter). */
static __always_inline __u32 service_ifindex(const struct gale_config *settings, const struct gale_address *address)
{
	struct gale_lease *lease = options.several_public ? bpf_map_lookup_elem(&address_leases, address) : NULL;

	return lease ? lease_ifindex(settings, lease) : settings->public_ifindex;
}

/* Whether a client's packet must not open a flow, because its destination may be another replica's by now. */
static __noinline int_bool lease_refuses(const struct packet *packet)
{
	struct gale_lease *lease;

	if (!packet)
		return false;
	lease = bpf_map_lookup_elem(&address_leases, &packet->key.destination);
	return lease && lease_is_over(lease);
}

/*
 * The reason why no flow may be opened from this NAT source address, or 0. Another replica may have it, and use the same ports. The client
 * of a service address that moves gets no reset: one of the two addresses moves soon, and then its repeated SYN is served.
 */
static __noinline int lease_refuses_source(const struct gale_address *source, const struct gale_address *service)
{
	struct gale_lease *lease;

	if (!source || !service)
		return 0;
	lease = bpf_map_lookup_elem(&address_leases, source);
	if (!lease || !lease_is_over(lease))
		return 0;
	return lease->flags & GALE_LEASE_ROUTED || bpf_map_lookup_elem(&address_leases, service) ? GALE_DROP_NO_SOURCE : GALE_DROP_DEAD_MAN;
}

static __always_inline void lease_note_claim(const struct gale_address *address, const __u16 *mac)
{
	struct gale_lease *lease = bpf_map_lookup_elem(&address_leases, address);
	struct gale_machine *here = machine_lookup();
	__u32 zero = 0;
	__u64 *own;

	/* A shared machine hears its own announcements. */
	if (!lease || !here || mac_equal(mac, here->private_mac))
		return;
	/* So does a machine with two interfaces on one switch. */
	if (options.several_public && is_public_mac_global(mac_as_number(mac)))
		return;
	if (lease->flags & GALE_LEASE_RELAYED)
		return;
	own = bpf_map_lookup_elem(&public_mac, &zero);
	if (own && *own != mac_as_number(mac))
		lease->claimed_ns = bpf_ktime_get_boot_ns();
}

/* A request for the sender's own address announces it. The kernel needs it to find the new holder, and nobody answers. */
static __always_inline bool arp_is_announcement(const struct arp_packet *arp)
{
	return arp->sender[0] == arp->target[0] && arp->sender[1] == arp->target[1];
}

/* Whether the kernel must not see a packet that is not IP and begins at l3_offset: an ARP request for an address that is not held. */
static __always_inline int_bool arp_is_fenced(void *data, void *end, __u32 l3_offset)
{
	struct arp_packet *arp = data + ((l3_offset - sizeof(__be16)) & HEADER_OFFSET_MASK);
	struct gale_address address;

	if ((void *)(arp + 1) > end || arp->ethertype != bpf_htons(ETH_P_ARP))
		return false;
	if (arp->protocol != bpf_htons(ETH_P_IP) || arp->hardware_length != 6 || arp->protocol_length != 4)
		return false;
	address_from_ipv4(&address, arp->sender[0] | (__u32)arp->sender[1] << 16);
	lease_note_claim(&address, arp->sender_mac);
	if (arp->operation != bpf_htons(ARP_REQUEST) || arp_is_announcement(arp))
		return false;
	address.word[3] = arp->target[0] | (__u32)arp->target[1] << 16;
	return lease_is_fenced(&address);
}

/* The same for an ICMPv6 message. */
static __always_inline int_bool neighbour_is_fenced(void *data, void *end, __u32 l4_offset)
{
	struct neighbour_message *message = data + (l4_offset & HEADER_OFFSET_MASK);
	struct ethhdr *eth = data;
	struct gale_address address;

	/* Hides from the compiler that the second check implies the first, which the verifier needs. */
	asm volatile("" : "+r"(eth));
	if ((void *)(eth + 1) > end || (void *)(message + 1) > end)
		return false;
	address_from_ipv6(&address, &message->target);
	if (message->type == ICMPV6_NEIGHBOUR_ADVERTISEMENT)
		lease_note_claim(&address, (const __u16 *)eth->h_source);
	if (message->type != ICMPV6_NEIGHBOUR_SOLICITATION)
		return false;
	return lease_is_fenced(&address);
}

/* Functions of their own, because both sides rarely get such packets. The context's type differs between them. */
#define LEASE_FENCE(name, context, is_fenced) \
	static __noinline int_bool name(context *ctx, __u32 offset) \
	{ \
		return is_fenced((void *)(long)ctx->data, (void *)(long)ctx->data_end, offset); \
	}

LEASE_FENCE(lease_fences_arp, struct public_md, arp_is_fenced)
LEASE_FENCE(lease_fences_neighbour, struct public_md, neighbour_is_fenced)
LEASE_FENCE(lease_fences_private_arp, struct __sk_buff, arp_is_fenced)
LEASE_FENCE(lease_fences_private_neighbour, struct __sk_buff, neighbour_is_fenced)

/* For a packet that no service can have: whether it asks for an address that this replica does not hold. */
static __always_inline bool lease_fences(struct public_md *ctx, const struct packet *packet, int protocol)
{
	struct gale_config *settings = config_lookup();

	if (likely(!settings || !(settings->flags & GALE_CONFIG_LEASES)))
		return false;
	if (protocol < 0)
		return lease_fences_arp(ctx, packet->l3_offset);
	return packet->traits & PACKET_IPV6 && protocol == IPPROTO_ICMPV6 && lease_fences_neighbour(ctx, packet->l4_offset);
}

/* The same on the private side, for NAT source addresses. */
static __always_inline bool lease_fences_private(struct __sk_buff *skb, const struct packet *packet, int protocol)
{
	struct gale_config *settings = config_lookup();

	if (likely(!settings || !(settings->flags & GALE_CONFIG_LEASES)) || options.private_headerless)
		return false;
	if (protocol < 0)
		return lease_fences_private_arp(skb, packet->l3_offset);
	return packet->traits & PACKET_IPV6 && protocol == IPPROTO_ICMPV6 && lease_fences_private_neighbour(skb, packet->l4_offset);
}

#endif
