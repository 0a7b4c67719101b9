# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of fragments. Those of NAT, whose ids the programs choose, are in FragmentTests."""
from scapy.layers.inet import IP, UDP
from scapy.layers.inet6 import IPv6, IPv6ExtHdrFragment
from scapy.layers.l2 import Ether
from scapy.packet import Raw

from icmp import ROUTER, error_frame, quote
from l4 import FORWARDED, RETURNED, V4, V6, Conversation
from stateless import L2, L3, out_l2, quoted_error, told_node
from world import MAC_CLIENT, MAC_NODE, MAC_PRIVATE, MAC_PUBLIC, PRIVATE, PUBLIC, UDP_NUMBER, Case, world

SENDERS_ID = 0x1234
PAYLOAD = bytes(range(64))


def pieces(f, data, identification, cut=32, protocol=UDP_NUMBER):
    """The IP packet of a frame in two fragments: so many bytes of its payload, and the rest."""
    packet = Ether(data)
    ip = packet.payload
    body = bytes(ip.payload)
    out = []
    for part, offset, more in ((body[:cut], 0, 1), (body[cut:], cut, 0)):
        if f is V4:
            head = IP(src=ip.src, dst=ip.dst, ttl=ip.ttl, id=identification & 0xffff, flags="MF" if more else 0,
                      frag=offset // 8, proto=protocol)
            out.append(bytes(Ether(src=packet.src, dst=packet.dst) / head / Raw(part)))
        else:
            head = IPv6(src=ip.src, dst=ip.dst, hlim=ip.hlim)
            fragment = IPv6ExtHdrFragment(nh=protocol, offset=offset // 8, m=more, id=identification)
            out.append(bytes(Ether(src=packet.src, dst=packet.dst) / head / fragment / Raw(part)))
    return out


def fragment_cases(f):
    talk = Conversation(f, transport=UDP)
    case = Case("fragments overtaking their first pass as not ours", world(f, UDP_NUMBER))
    first, second = pieces(f, talk.from_client(Raw(PAYLOAD)), SENDERS_ID)
    case.step(PUBLIC, second, "pass", None, {"PASS_FRAGMENT": 1}, half_open=[])
    yield case

    case = Case("fragments l2: the second follows the first", world(f, UDP_NUMBER, forwarding=L2))
    case.step(PUBLIC, first, "redirect", out_l2(first), {"FORWARDED_L2": 1})
    case.step(PUBLIC, second, "redirect", out_l2(second), {"FORWARDED_L2": 1})
    yield case

    case = Case("fragments of a datagram that is not ours do not follow an older one of ours", world(f, UDP_NUMBER, forwarding=L2))
    other_first, other_second = pieces(f, Conversation(f, transport=UDP, vip_port=81).from_client(Raw(PAYLOAD)), SENDERS_ID)
    case.step(PUBLIC, first, "redirect", out_l2(first), {"FORWARDED_L2": 1})
    case.step(PUBLIC, other_first, "pass", None, {"PASS_NOT_OURS": 1})
    case.step(PUBLIC, other_second, "pass", None, {"PASS_FRAGMENT": 1})
    yield case

    case = Case("fragments l3: a first one too big inside the other: the client is told what fits", world(f, UDP_NUMBER, forwarding=L3))
    overhead = 20 if f is V4 else 40
    big = pieces(f, talk.from_client(Raw(bytes(3000))), SENDERS_ID, 1480 if f is V4 else 1448)[0]
    if f is V4:
        forbidding = Ether(big)
        forbidding[IP].flags = "MF+DF"
        del forbidding[IP].chksum
        big = bytes(forbidding)
    case.step(PUBLIC, big, "redirect", quoted_error(f, big, 1500 - overhead), {"ANSWERED_TOO_BIG": 1})
    yield case


def answer_cases(f):
    """Answers that a node sent in pieces, and the size that fits on their way."""
    talk = Conversation(f, transport=UDP)

    def answered(name, **settings):
        case = Case(name, world(f, UDP_NUMBER, **settings))
        case.step(PUBLIC, talk.from_client(Raw(b"q")), "redirect", talk.to_node(Raw(b"q")), FORWARDED)
        return case.step(PRIVATE, talk.from_node(Raw(b"a")), "redirect", talk.to_client(Raw(b"a")), RETURNED)

    for kind in ("too big", "expired"):
        case = answered("fragments: an error (%s) about an answer's first goes to its node" % kind)
        there = error_frame(f, (MAC_CLIENT, MAC_PUBLIC), ROUTER[f.name], f.vip, kind,
                            quote(pieces(f, talk.to_client(Raw(PAYLOAD)), SENDERS_ID)[0]))
        back = error_frame(f, (MAC_PRIVATE, MAC_NODE[0]), f.source, f.nodes[0], kind,
                           quote(pieces(f, talk.from_node(Raw(PAYLOAD), ttl=63), SENDERS_ID)[0]), ttl=63)
        case.step(PUBLIC, there, "redirect", back, {"FORWARDED_ICMP": 1})
        yield case

    case = answered("fragments: a later one quoted is not ours to judge")
    later = error_frame(f, (MAC_CLIENT, MAC_PUBLIC), ROUTER[f.name], f.vip, "too big",
                        quote(pieces(f, talk.to_client(Raw(PAYLOAD)), SENDERS_ID)[1]))
    case.step(PUBLIC, later, "pass", None, {"PASS_NOT_OURS": 1})
    yield case

    case = answered("fragments: an answer's first too big for the clients' network: the node is told what fits", public_mtu=1400)
    first, second = pieces(f, talk.from_node(Raw(bytes(3000))), SENDERS_ID, 1480 if f is V4 else 1448)
    case.step(PRIVATE, first, "redirect", told_node(f, first, 1400), {"ANSWERED_TOO_BIG": 1})
    case.step(PRIVATE, second, "shot", None, {"DROP_TOO_BIG": 1})
    yield case


def cases():
    for family in (V4, V6):
        for source in (fragment_cases, answer_cases):
            for case in source(family):
                case.record["name"] = family.name + " " + case.record["name"]
                yield case.record
