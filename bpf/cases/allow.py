# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of services that are only for some networks of clients."""
import ipaddress
import struct

from scapy.layers.inet import TCP, UDP
from scapy.packet import Raw

from fragments import PAYLOAD, SENDERS_ID, pieces
from icmp import ROUTER, error_frame, quote
from l4 import ANSWER, DATA, FORWARDED, REQUEST, RESPONSE, SYN, SYN_ACK, Conversation, both, opened
from proxy import SERVICE_PROXY
from stateless import L2, L3, out_l2, out_l3
from world import (MAC_CLIENT, MAC_NODE, MAC_PRIVATE, MAC_PUBLIC, PUBLIC, TCP_NUMBER, UDP_NUMBER, V4, V6, Case, address, entry, service,
                   world)

SERVICE_ALLOW = 16
DROPPED = {"DROP_NOT_ALLOWED": 1}


def allowed(prefix, service_id=1):
    network = ipaddress.ip_network(prefix)
    length = 32 + network.prefixlen + (96 if network.version == 4 else 0)
    return entry("allowed_clients", struct.pack("<IHH", length, service_id, network.version)
                 + address(str(network.network_address)), bytes(4))


def cases_of(f):
    """The client's network is allowed, the other client's is not."""
    inside = allowed("198.51.100.0/28" if f is V4 else "2001:db8:c::10/124")
    talk, other = Conversation(f), Conversation(f, client=f.other_client)

    def restricted(protocol=TCP_NUMBER, forwarding=0, networks=(inside,), flags=SERVICE_ALLOW):
        return world(f, protocol, extra=[service(f.vip, 80, protocol, forwarding=forwarding, flags=flags), *networks])

    for forwarding, name, out, reason in ((0, "l4", None, FORWARDED),
                                          (L3, "l3", lambda data: out_l3(data, f, f.nodes[0]), {"FORWARDED_L3": 1}),
                                          (L2, "l2", out_l2, {"FORWARDED_L2": 1})):
        for transport, number, fields in ((TCP, TCP_NUMBER, SYN), (UDP, UDP_NUMBER, {})):
            one, two = Conversation(f, transport=transport), Conversation(f, client=f.other_client, transport=transport)
            case = Case("%s %s service is for allowed clients only" % (name, transport.__name__), restricted(number, forwarding))
            case.step(PUBLIC, two.from_client(**fields), "drop", None, DROPPED, flows=[], half_open=[])
            data = one.from_client(**fields)
            case.step(PUBLIC, data, "redirect", out(data) if out else one.to_node(**fields), reason)
            yield case

    case = Case("proxy service is for allowed clients only", restricted(flags=SERVICE_ALLOW | SERVICE_PROXY))
    case.step(PUBLIC, other.from_client(**SYN), "drop", None, DROPPED, half_open=[])
    case.step(PUBLIC, talk.from_client(**SYN), "redirect", talk.to_node(**SYN), FORWARDED)
    yield case

    case = opened(Case("connection of a client that is no longer allowed is cut off", world(f)), talk)
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "drop", None, DROPPED, flows=both("ESTABLISHED"),
              given=[service(f.vip, 80, TCP_NUMBER, flags=SERVICE_ALLOW)])
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.to_node(REQUEST, **DATA), FORWARDED, given=[inside])
    yield case

    case = Case("networks of another service or of the other family do not matter",
                restricted(networks=[allowed("0.0.0.0/0" if f is V6 else "::/0"), allowed("0.0.0.0/0", 2), allowed("::/0", 2)]))
    case.step(PUBLIC, talk.from_client(**SYN), "drop", None, DROPPED, half_open=[])
    case.step(PUBLIC, talk.from_client(**SYN), "redirect", talk.to_node(**SYN), FORWARDED,
              given=[allowed("0.0.0.0/0" if f is V4 else "::/0")])
    yield case

    case = Case("fragments of a client that is not allowed", restricted(UDP_NUMBER))
    first, second = pieces(f, Conversation(f, client=f.other_client, transport=UDP).from_client(Raw(PAYLOAD)), SENDERS_ID)
    case.step(PUBLIC, first, "drop", None, DROPPED, half_open=[])
    case.step(PUBLIC, second, "pass", None, {"PASS_FRAGMENT": 1}, note="without its first one, the kernel discards it")
    yield case

    case = opened(Case("error of a router that is in no allowed network reaches the node", restricted()), talk)
    case.step(PUBLIC, error_frame(f, (MAC_CLIENT, MAC_PUBLIC), ROUTER[f.name], f.vip, "too big", quote(talk.to_client(RESPONSE, **ANSWER))),
              "redirect",
              error_frame(f, (MAC_PRIVATE, MAC_NODE[0]), f.source, f.nodes[0], "too big", quote(talk.from_node(RESPONSE, ttl=63, **ANSWER)),
                          ttl=63),
              {"FORWARDED_ICMP": 1})
    yield case

    # With one interface for both sides, the node's answer comes to the service's port as well.
    case = Case("answer of a node is not a client's packet",
                world(f, extra=[service(f.source, talk.source_port, TCP_NUMBER, flags=SERVICE_ALLOW, service_id=2)]))
    case.step(PUBLIC, talk.from_client(**SYN), "redirect", talk.to_node(**SYN), FORWARDED)
    case.step(PUBLIC, talk.from_node(**SYN_ACK), "pass", None, {"PASS_NOT_OURS": 1})
    yield case


def cases():
    for family in (V4, V6):
        for case in cases_of(family):
            case.record["name"] = family.name + " allow: " + case.record["name"]
            yield case.record
