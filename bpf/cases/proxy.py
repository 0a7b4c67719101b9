# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of services whose nodes get a PROXY protocol header."""
import ipaddress
import struct

from scapy.packet import Raw

from fragments import pieces
from icmp import ROUTER, error_frame, minimal, quote
from l4 import (ACK, ANSWER, CLIENT_PORT, DATA, FIN_CLIENT, FIN_NODE, FORWARDED, ISN_CLIENT, ISN_NODE, REQUEST, RESPONSE, RETURNED,
                RST_CLIENT, RST_NODE, SYN, SYN_ACK, Conversation, both)
from world import MAC_CLIENT, MAC_NODE, MAC_PRIVATE, MAC_PUBLIC, PRIVATE, PUBLIC, TCP_NUMBER, V4, V6, Case, node, service, world

SERVICE_PROXY = 8
CONFIG_REMOVED = 256
FIRST = ISN_CLIENT + 1
STAMPS = [("NOP", None), ("NOP", None), ("Timestamp", (5, 6))]


def header(f, port=CLIENT_PORT):
    """As the specification describes it (section 2.2): signature, version and command, family and protocol, length, addresses, ports."""
    addresses = ipaddress.ip_address(f.client).packed + ipaddress.ip_address(f.vip).packed + struct.pack(">HH", port, 80)
    return Raw(b"\r\n\r\n\0\r\nQUIT\n" + bytes([0x21, 0x11 if f is V4 else 0x21]) + struct.pack(">H", len(addresses)) + addresses)


def forged(f):
    """A header that a client has written, for another address."""
    return Raw(header(f).load.replace(ipaddress.ip_address(f.client).packed, ipaddress.ip_address(f.other_client).packed))


def proxied(f, **settings):
    return world(f, **settings) + [service(f.vip, 80, TCP_NUMBER, flags=SERVICE_PROXY)]


def cases_of(f):
    talk = Conversation(f)
    length = len(header(f).load)

    def higher(fields, by=length):
        """A client's segment as its node sees it."""
        return dict(fields, seq=fields["seq"] + by)

    def acknowledging(fields, by=length):
        """A node's segment as it leaves the node."""
        return dict(fields, ack=fields["ack"] + by)

    def up(case, fields, *payload, **more):
        return case.step(PUBLIC, talk.from_client(*payload, **fields), "redirect", talk.to_node(*payload, **higher(fields)), FORWARDED,
                         **more)

    def down(case, fields, *payload, **more):
        return case.step(PRIVATE, talk.from_node(*payload, **acknowledging(fields)), "redirect", talk.to_client(*payload, **fields),
                         RETURNED, **more)

    def with_header(case, came, *payload, **more):
        return case.step(PUBLIC, talk.from_client(*payload, **came), "redirect",
                         talk.to_node(header(f), **dict(came, flags="PA", seq=FIRST)),
                         FORWARDED, **more)

    def joined(case, came, payload, **more):
        return case.step(PUBLIC, talk.from_client(payload, **came), "redirect", talk.to_node(Raw(header(f).load + payload.load), **came),
                         FORWARDED, **more)

    def probes(case, came, *payload, **more):
        return case.step(PUBLIC, talk.from_client(*payload, **came), "redirect", talk.to_node(**dict(came, flags="A", seq=FIRST)),
                         FORWARDED, **more)

    def as_it_is(case, program, fields, **more):
        came, left = (talk.from_client, talk.to_node) if program == PUBLIC else (talk.from_node, talk.to_client)
        return case.step(program, came(**fields), "redirect", left(**fields), FORWARDED if program == PUBLIC else RETURNED, **more)

    def begun(name, given=None):
        return (Case("proxy " + name, given or proxied(f))
                .step(PUBLIC, talk.from_client(**SYN), "redirect", talk.to_node(**SYN), FORWARDED)
                .step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED))

    def opened(name, given=None):
        return with_header(begun(name, given), ACK, flows=both("ESTABLISHED"))

    case = opened("header goes out with the first acknowledgement")
    up(case, DATA, REQUEST)
    down(case, ANSWER, RESPONSE)
    up(case, DATA, REQUEST, note="repeated")
    up(case, FIN_CLIENT, flows=both("FIN"))
    down(case, FIN_NODE, flows=both("TIME_WAIT"))
    up(case, dict(flags="A", seq=ISN_CLIENT + 20, ack=ISN_NODE + 24))
    yield case

    case = with_header(begun("header keeps the options of its segment"), dict(ACK, options=STAMPS))
    up(case, dict(DATA, options=STAMPS), REQUEST)
    down(case, dict(ANSWER, options=STAMPS), RESPONSE)
    yield case

    case = opened("server speaks first")
    down(case, dict(flags="PA", seq=ISN_NODE + 1, ack=FIRST), RESPONSE)
    up(case, dict(flags="PA", seq=FIRST, ack=ISN_NODE + 23), REQUEST)
    yield case

    case = begun("first acknowledgement was lost")
    case.step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED)
    with_header(case, ACK)
    down(case, ANSWER, RESPONSE)
    yield case

    case = opened("header was lost: the SYN/ACK comes again")
    case.step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED)
    with_header(case, ACK)
    up(case, DATA, REQUEST)
    yield case

    room = 1500 - (20 if f is V4 else 40) - 32 - length
    for size in (1, 16, 17, length, room):
        payload = Raw(bytes(n % 251 for n in range(size)))
        case = joined(begun("first acknowledgement has %d bytes of data, which follow the header" % size), dict(DATA, options=STAMPS),
                      payload, flows=both("ESTABLISHED"))
        down(case, dict(flags="A", seq=ISN_NODE + 1, ack=FIRST + size))
        yield up(case, dict(DATA, seq=FIRST + size), REQUEST)

    payload = Raw(b"y" * (room + 1))
    case = with_header(begun("first acknowledgement has no room for the header, and is repeated"), dict(DATA, options=STAMPS), payload)
    down(case, dict(flags="A", seq=ISN_NODE + 1, ack=FIRST))
    yield up(case, DATA, payload)

    for name, fields in (("earlier", dict(DATA, seq=FIRST - 1)), ("later", dict(DATA, seq=FIRST + 1)), ("urgent", dict(DATA, flags="UA")),
                         ("wrongly acknowledging", dict(DATA, ack=ISN_NODE + 1 + length))):
        yield with_header(begun("first acknowledgement has %s data, which is removed" % name), fields, forged(f))
    yield with_header(as_it_is(opened("no data follows the header after another SYN"), PUBLIC, SYN), DATA, forged(f))

    case = opened("header was lost: data arrives without it")
    up(case, DATA, REQUEST)
    lost = dict(flags="A", seq=ISN_NODE + 1, ack=FIRST)
    hole = [("NOP", None), ("NOP", None), ("SAck", (FIRST + length, FIRST + length + 18))]
    seen = [("NOP", None), ("NOP", None), ("SAck", (FIRST, FIRST + 18))]
    case.step(PRIVATE, talk.from_node(**dict(lost, options=hole)), "redirect", talk.to_client(**dict(lost, options=seen)), RETURNED)
    with_header(case, DATA, REQUEST)
    down(case, ANSWER, RESPONSE)
    up(case, dict(DATA, seq=ISN_CLIENT + 19), REQUEST)
    yield case

    case = opened("SYN/ACK that comes late changes nothing")
    up(case, DATA, REQUEST)
    down(case, ANSWER, RESPONSE)
    case.step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED)
    up(case, dict(DATA, seq=ISN_CLIENT + 19), REQUEST)
    yield case

    case = opened("segments that arrive late, twice and out of order")
    later = dict(DATA, seq=ISN_CLIENT + 19)
    for fields in (later, DATA, DATA):
        up(case, fields, REQUEST)
    down(case, dict(ANSWER, ack=ISN_CLIENT + 37), RESPONSE)
    case.step(PUBLIC, talk.from_client(**ACK), "redirect", talk.to_node(**higher(ACK)), FORWARDED)
    down(case, ANSWER, RESPONSE)
    yield case

    case = opened("selective acknowledgements")
    down(case, ANSWER, RESPONSE)
    for padding in ([("NOP", None), ("NOP", None)], [("NOP", None)], STAMPS + [("NOP", None), ("NOP", None)]):
        blocks = (3000, 4000, 5000, 0xffffffff)
        came = dict(flags="A", seq=ISN_NODE + 23, ack=ISN_CLIENT + 19 + length,
                    options=padding + [("SAck", tuple((edge + length) % 2**32 for edge in blocks))])
        left = dict(came, ack=ISN_CLIENT + 19, options=padding + [("SAck", blocks)])
        case.step(PRIVATE, talk.from_node(**came), "redirect", talk.to_client(**left), RETURNED)
    yield case

    def taken(name):
        return down(up(opened(name), DATA, REQUEST), ANSWER, RESPONSE)

    # The node would see these two as the first segment of a connection. With a SYN cookie, it would accept both.
    before_first, shifted = dict(DATA, seq=FIRST - length), dict(DATA, ack=ISN_NODE + 1 + length)
    acknowledgement = dict(flags="A", seq=ISN_NODE + 23, ack=ISN_CLIENT + 19)
    following = dict(DATA, seq=ISN_CLIENT + 19, ack=ISN_NODE + 23)

    case = opened("data that could begin the connection becomes the header until the node has one")
    for fields in (before_first, shifted, dict(DATA, seq=FIRST - 1), dict(DATA, seq=FIRST + 65536), dict(DATA, seq=FIRST + 2**31)):
        with_header(case, fields, forged(f))
    with_header(case, dict(shifted, flags="A"))
    up(case, dict(DATA, seq=FIRST + 65535), REQUEST)
    yield case

    case = Case("proxy numbers wrap around within the header", proxied(f))
    last = 2**32 - 10
    as_it_is(case, PUBLIC, dict(SYN, seq=last - 1))
    as_it_is(case, PRIVATE, dict(SYN_ACK, ack=last))
    joined(case, dict(DATA, seq=last), forged(f))
    case.step(PUBLIC, talk.from_client(forged(f), **dict(DATA, seq=last - length)), "redirect",
              talk.to_node(header(f), **dict(DATA, seq=last)), FORWARDED)
    for seq in (last, 8):
        case.step(PUBLIC, talk.from_client(REQUEST, **dict(DATA, seq=seq)), "redirect",
                  talk.to_node(REQUEST, **dict(DATA, seq=(seq + length) % 2**32)), FORWARDED)
    down(case, dict(ANSWER, ack=26), RESPONSE)
    yield case

    case = taken("after 4 GiB, data has the numbers of the header")
    up(case, dict(following, seq=FIRST - length), REQUEST)
    down(case, dict(acknowledgement, ack=FIRST - length))
    up(case, following, REQUEST)
    yield case

    case = up(taken("no data after the client's reset"), RST_CLIENT)
    down(case, acknowledgement, note="sent before the reset arrived")
    probes(case, before_first, forged(f))
    case.step(PRIVATE, talk.from_node(**dict(acknowledgement, ack=FIRST)), "redirect",
              talk.to_client(**dict(acknowledgement, ack=FIRST - length)), RETURNED, later=1000, note="the probe has begun a connection")
    probes(case, before_first, forged(f))
    yield case

    case = as_it_is(taken("no data after the node's reset"), PRIVATE, dict(flags="R", seq=ISN_NODE + 23))
    yield probes(case, before_first, forged(f))

    case = up(taken("forged reset only delays the connection"), RST_CLIENT)
    probes(case, following, REQUEST, later=300)
    down(case, acknowledgement)
    yield up(case, following, REQUEST)

    case = as_it_is(taken("forged SYN only delays the connection"), PUBLIC, dict(SYN, seq=7000), later=300)
    probes(case, following, REQUEST)
    down(case, acknowledgement)
    yield up(case, following, REQUEST)

    case = up(taken("next connection with the same numbers has a header again"), RST_CLIENT)
    as_it_is(case, PUBLIC, SYN, later=300)
    probes(case, before_first, forged(f))
    as_it_is(case, PRIVATE, SYN_ACK)
    for _ in range(2):
        with_header(case, before_first, forged(f))
    yield up(case, DATA, REQUEST)

    closing = dict(acknowledgement, flags="FA")
    case = down(taken("data follows the node's FIN, unless it fits a SYN cookie"), closing)
    up(case, following, REQUEST)
    for fields in (before_first, following):
        case.step(PUBLIC, talk.from_client(forged(f), **fields), "drop", None, {"DROP_PROXY": 1})
    yield up(case, dict(following, flags="FA"), flows=both("TIME_WAIT"))

    case = down(taken("no data after the node's FIN and an empty segment that fits a SYN cookie"), closing)
    up(case, dict(shifted, flags="A", seq=FIRST + 2))
    yield case.step(PUBLIC, talk.from_client(forged(f), **following), "drop", None, {"DROP_PROXY": 1})

    case = as_it_is(Case("proxy no data after the node's FIN if the client has two SYN cookies", proxied(f)), PUBLIC, SYN)
    as_it_is(case, PRIVATE, dict(SYN_ACK, seq=77))
    as_it_is(case, PRIVATE, SYN_ACK)
    down(up(with_header(case, ACK), DATA, REQUEST), closing)
    yield case.step(PUBLIC, talk.from_client(forged(f), **following), "drop", None, {"DROP_PROXY": 1})

    for case, fields in ((opened("no fragments until the node has the header"), before_first), (taken("no fragments of a SYN"), SYN)):
        for piece in pieces(f, talk.from_client(forged(f), **fields), 7, cut=40, protocol=TCP_NUMBER)[:2 if fields is before_first else 1]:
            case.step(PUBLIC, piece, "drop", None, {"DROP_FRAGMENT": 1})
        yield case

    case = Case("proxy options of Multipath TCP do not reach the node", proxied(f))
    nothing, multipath = [("NOP", None)], [(30, b"\x01\x01")]
    case.step(PUBLIC, talk.from_client(**dict(SYN, options=nothing * 13 + multipath + [("WScale", 7)] + multipath)), "redirect",
              talk.to_node(**dict(SYN, options=nothing * 17 + [("WScale", 7)] + nothing * 4)), FORWARDED)
    as_it_is(case, PRIVATE, SYN_ACK)
    yield case.step(PUBLIC, talk.from_client(**dict(ACK, options=STAMPS + multipath)), "redirect",
                    talk.to_node(header(f), **dict(DATA, options=STAMPS + nothing * 4)), FORWARDED)

    case = begun("data beside an option of Multipath TCP is removed")
    yield case.step(PUBLIC, talk.from_client(REQUEST, **dict(DATA, options=multipath)), "redirect",
                    talk.to_node(header(f), **dict(DATA, options=nothing * 4)), FORWARDED)

    for name, option in (("request", (34, b"")), ("cookie", (34, b"12345678")), ("experimental request", (254, b"\xf9\x89"))):
        case = Case("proxy %s of Fast Open does not reach the node" % name, proxied(f))
        padded = (len(option[1]) + 5) // 4 * 4
        options = nothing * (padded - len(option[1]) - 2) + [option]
        yield case.step(PUBLIC, talk.from_client(**dict(SYN, options=options)), "redirect",
                        talk.to_node(**dict(SYN, options=nothing * padded)), FORWARDED)

    unknown = dict(flags="R", seq=ISN_NODE + 1)

    def missed(name):
        case = up(up(opened(name), DATA, REQUEST), dict(DATA, seq=ISN_CLIENT + 19), REQUEST)
        for _ in range(2):
            case.step(PRIVATE, talk.from_node(**unknown), "shot", None, {"DROP_PROXY": 1}, flows=both("ESTABLISHED"))
        return case

    case = missed("node with a SYN cookie has missed the header, and resets the data")
    for _ in range(2):
        with_header(case, DATA, REQUEST, later=300)
    down(case, dict(flags="A", seq=ISN_NODE + 1, ack=FIRST))
    yield up(case, DATA, REQUEST)

    case = with_header(missed("node resets the repeated header too"), DATA, REQUEST, later=1100)
    yield as_it_is(case, PRIVATE, unknown, flows=both("CLOSED"))
    yield as_it_is(opened("node resets the header"), PRIVATE, unknown, flows=both("CLOSED"))

    case = opened("reset by the client")
    up(case, RST_CLIENT, flows=both("CLOSED"))
    yield case
    case = begun("reset by the client before the header")
    early = dict(flags="R", seq=FIRST)
    case.step(PUBLIC, talk.from_client(**early), "redirect", talk.to_node(**early), FORWARDED)
    yield case
    case = opened("reset by the node")
    down(case, dict(flags="RA", seq=ISN_NODE + 1, ack=ISN_CLIENT + 19), flows=both("CLOSED"))
    yield case

    case = Case("proxy connection is refused by the node", proxied(f))
    case.step(PUBLIC, talk.from_client(**SYN), "redirect", talk.to_node(**SYN), FORWARDED)
    case.step(PRIVATE, talk.from_node(**RST_NODE), "redirect", talk.to_client(**RST_NODE), RETURNED, half_open=[], flows=[])
    yield case

    case = opened("client's next connection from the same port has a header again")
    down(case, ANSWER, RESPONSE)
    up(case, RST_CLIENT, flows=both("CLOSED"))
    again = dict(SYN, seq=7000)
    case.step(PUBLIC, talk.from_client(**again), "redirect", talk.to_node(**again), FORWARDED)
    accepted = dict(SYN_ACK, ack=7001)
    case.step(PRIVATE, talk.from_node(**accepted), "redirect", talk.to_client(**accepted), RETURNED, flows=both("ESTABLISHED"))
    case.step(PUBLIC, talk.from_client(**dict(ACK, seq=7001)), "redirect", talk.to_node(header(f), **dict(DATA, seq=7001)), FORWARDED)
    yield case

    case = Case("proxy data of a SYN does not reach the node", proxied(f))
    case.step(PUBLIC, talk.from_client(REQUEST, **SYN), "redirect", talk.to_node(**SYN), FORWARDED)
    case.step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED)
    yield joined(case, DATA, REQUEST)

    plain = [service(f.vip, 80, TCP_NUMBER)]
    case = opened("open connections keep their header when the service has none any more")
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.to_node(REQUEST, **higher(DATA)), FORWARDED, given=plain)
    down(case, ANSWER, RESPONSE)
    yield case
    case = begun("open connections get no header when the service begins to have one", world(f))
    case.step(PUBLIC, talk.from_client(**ACK), "redirect", talk.to_node(**ACK), FORWARDED, given=proxied(f)[-1:])
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.to_node(REQUEST, **DATA), FORWARDED)
    yield case

    case = opened("node was given up: the client is reset with its own numbers")
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.reset_to_client(flags="R", seq=ISN_NODE + 1),
              {"DROP_NODE_REFUSED": 1, "RESET_SENT": 1}, given=[node(0, f.nodes[0], flags=3)])
    yield case

    case = opened("service was removed: the node is reset with the number that it expects", proxied(f, flags=CONFIG_REMOVED))
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", talk.to_node(REQUEST, **dict(higher(DATA), flags="RA")), FORWARDED,
              given=[dict(map="services", key=service(f.vip, 80, TCP_NUMBER)["key"], delete=True)])
    yield case

    for size in (None, minimal(f)):
        case = opened("icmp error about a client's segment, %s quote" % ("minimal" if size else "whole"))
        up(case, DATA, REQUEST)
        there = error_frame(f, (MAC_NODE[0], MAC_PRIVATE), ROUTER[f.name], f.source, "too big",
                            quote(talk.to_node(REQUEST, **higher(DATA)), size))
        back = error_frame(f, (MAC_NODE[0], MAC_PRIVATE), f.vip, f.client, "too big",
                           quote(talk.from_client(REQUEST, ttl=63, **DATA), size), ttl=63)
        case.step(PRIVATE, there, "redirect", back, {"RETURNED_ICMP": 1})
        yield case
        case = opened("icmp error about a node's segment, %s quote" % ("minimal" if size else "whole"))
        down(case, ANSWER, RESPONSE)
        there = error_frame(f, (MAC_CLIENT, MAC_PUBLIC), ROUTER[f.name], f.vip, "too big", quote(talk.to_client(RESPONSE, **ANSWER), size))
        back = error_frame(f, (MAC_PRIVATE, MAC_NODE[0]), f.source, f.nodes[0], "too big",
                           quote(talk.from_node(RESPONSE, ttl=63, **acknowledging(ANSWER)), size), ttl=63)
        case.step(PUBLIC, there, "redirect", back, {"FORWARDED_ICMP": 1})
        yield case


def cases():
    for f in (V4, V6):
        for case in cases_of(f):
            case.record["name"] = "%s: %s" % (f.name, case.record["name"])
            yield case.record
