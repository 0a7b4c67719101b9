# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of services that have a range of ports."""
from scapy.layers.inet import UDP
from scapy.packet import Raw

from icmp import error_frame, quote
from l4 import ACK, DATA, FORWARDED, REQUEST, RETURNED, SYN, SYN_ACK, V4, V6, Conversation, both, opened
from stateless import L2, L3, out_l2, out_l3
from world import (CONFIG_RANGES, MAC_CLIENT, MAC_NODE, MAC_PRIVATE, MAC_PUBLIC, PRIVATE, PUBLIC, TCP_NUMBER, UDP_NUMBER, Case, node,
                   service, service_range, world)

FIRST, LAST = 10001, 10999


def ranged(f, protocol=TCP_NUMBER, shift=0, forwarding=0, flags=CONFIG_RANGES, extra=()):
    """A range of ports of the VIP besides the service on port 80."""
    entries = service_range(f.vip, FIRST, LAST, protocol, shift=shift, forwarding=forwarding)
    return world(f, protocol, extra=[*entries, *extra], flags=flags)


def cases_of(f):
    for name, port in (("first", FIRST), ("middle", 10500), ("last", LAST)):
        talk = Conversation(f, vip_port=port, node_port=port)
        case = opened(Case("range: tcp to its %s port goes to the same port of the node" % name, ranged(f)), talk)
        case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.to_node(REQUEST, **DATA), FORWARDED)
        yield case

    case = Case("range: ports before and after it pass", ranged(f))
    for port in (FIRST - 1, LAST + 1):
        case.step(PUBLIC, Conversation(f, vip_port=port).from_client(**SYN), "pass", None, {"PASS_NOT_OURS": 1})
    yield case

    case = Case("range: the other protocol passes", ranged(f))
    case.step(PUBLIC, Conversation(f, vip_port=FIRST, transport=UDP).from_client(Raw(b"query")), "pass", None,
              {"PASS_NOT_OURS": 1})
    yield case

    case = Case("range: is not looked for while the configuration says that there is none", ranged(f, flags=0))
    case.step(PUBLIC, Conversation(f, vip_port=FIRST).from_client(**SYN), "pass", None, {"PASS_NOT_OURS": 1})
    yield case

    for shift in (10000, -10000):
        talk = Conversation(f, vip_port=10002, node_port=10002 + shift, transport=UDP)
        case = Case("range: udp to ports that are %d away, whatever port the node names" % shift,
                    ranged(f, UDP_NUMBER, shift, extra=[node(0, f.nodes[0], port=9999)]))
        case.step(PUBLIC, talk.from_client(Raw(b"query")), "redirect", talk.to_node(Raw(b"query")), FORWARDED,
                  half_open=both("UDP_ONE_WAY"))
        case.step(PRIVATE, talk.from_node(Raw(b"answer")), "redirect", talk.to_client(Raw(b"answer")), RETURNED)
        yield case

    single = Conversation(f, vip_port=10500, node_port=8080)
    case = Case("range: a service that has the very port goes before it",
                ranged(f, extra=[service(f.vip, 10500, TCP_NUMBER)]))
    case.step(PUBLIC, single.from_client(**SYN), "redirect", single.to_node(**SYN), FORWARDED)
    yield case

    case = Case("range: a datagram that claims to come from it opens no flow", ranged(f, UDP_NUMBER))
    looping = Conversation(f, port=10500, client=f.vip, vip_port=10600, transport=UDP).from_client(Raw(b"query"))
    case.step(PUBLIC, looping, "drop", None, {"DROP_MALFORMED": 1}, half_open=[])
    yield case

    talk = Conversation(f, vip_port=LAST, node_port=LAST)
    case = opened(Case("range: an icmp error about an answer goes to its node", ranged(f)), talk)
    there = error_frame(f, (MAC_CLIENT, MAC_PUBLIC), f.other_client, f.vip, "port", quote(talk.to_client(**SYN_ACK)))
    back = error_frame(f, (MAC_PRIVATE, MAC_NODE[0]), f.source, f.nodes[0], "port",
                       quote(talk.from_node(ttl=63, **SYN_ACK)), ttl=63)
    case.step(PUBLIC, there, "redirect", back, {"FORWARDED_ICMP": 1})
    yield case

    for name, forwarding in (("l2", L2), ("l3", L3)):
        case = Case("range: %s leaves the port as it is" % name, ranged(f, forwarding=forwarding))
        for fields in (SYN, ACK):
            data = Conversation(f, vip_port=LAST).from_client(**fields)
            out = out_l2(data) if forwarding == L2 else out_l3(data, f, f.nodes[0])
            case.step(PUBLIC, data, "redirect", out, {"FORWARDED_" + name.upper(): 1})
        yield case


def cases():
    for family in (V4, V6):
        for case in cases_of(family):
            case.record["name"] = family.name + " " + case.record["name"]
            yield case.record
