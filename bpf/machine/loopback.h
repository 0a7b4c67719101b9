/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/* At the egress of the loopback interface: packets for an L4 service at an address of this machine enter the public interface. */
#ifndef GALELB_LOOPBACK_H
#define GALELB_LOOPBACK_H

#include "packets/host.h"
#include "packets/machine.h"
#include "sides/public_icmp.h"

/* Whether a service takes the packet. A connection that the machine's own server has accepted stays with it. */
static __always_inline bool loopback_is_for_service(struct __sk_buff *skb, struct packet *packet)
{
	struct gale_service *service = service_lookup(&packet->key);

	if (likely(!service) || service->forwarding != GALE_FORWARD_L4 || is_for_control_plane(packet, service))
		return false;
	if (lease_is_released(&packet->key.destination))
		return false;
	return !host_has_socket(skb, packet, service->flags & GALE_SERVICE_HOST_PORTS ? service->flags : 0);
}

static __always_inline int loopback_packet(struct __sk_buff *skb)
{
	void *cursor = (void *)(long)skb->data, *end = (void *)(long)skb->data_end, *l3;
	struct gale_config *settings = config_lookup();
	struct packet packet = {};
	int protocol;

	if (!settings || !(settings->flags & GALE_CONFIG_LOOPBACK) || has_stopped(settings))
		return TC_ACT_UNSPEC;
	protocol = parse_headers(&cursor, &l3, end, &packet, 0);
	if (protocol != IPPROTO_TCP && protocol != IPPROTO_UDP)
		return TC_ACT_UNSPEC;
	/* Answers find only such a client. That leaves out 127.0.0.1 and ::1. */
	if (!machine_has(&packet.key.source))
		return TC_ACT_UNSPEC;
	if (packet.traits & PACKET_FRAGMENT_LATER ? fragment_recall(&packet) : parse_ports(cursor, end, &packet))
		return TC_ACT_UNSPEC;
	if (!loopback_is_for_service(skb, &packet))
		return TC_ACT_UNSPEC;
	/* The next fragment may come here before the public side has seen this one. */
	if (packet.traits & PACKET_FRAGMENT_FIRST && fragment_remember(&packet))
		return TC_ACT_SHOT;
	return skb_enter(skb, settings, settings->public_ifindex);
}

#endif
