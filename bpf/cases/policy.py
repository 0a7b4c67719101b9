# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of least_connections, client_limits, and connections that were ended."""
import struct

from l4 import ANSWER, CLIENT_PORT, DATA, FORWARDED, ISN_CLIENT, ISN_NODE, REQUEST, RESPONSE, SYN, Conversation, both, opened
from world import PRIVATE, PUBLIC, TCP_NUMBER, V4, V6, Case, block, config, cursor, entry, node, ring, service, world

SERVICE_LEAST, SERVICE_CLIENT_LIMITS = 32, 64
CONFIG_POLICIES = 1024 | 2048
REFUSED = {"DROP_NODE_REFUSED": 1, "RESET_SENT": 1}


def with_policy(f, flags, connections=0, weights=()):
    entries = [service(f.vip, 80, TCP_NUMBER, flags=flags), cursor(1, 7),
               entry("service_policies", struct.pack("<I", 1), struct.pack("<IIHHB3x", connections, 0, 1, len(weights), flags))]
    for index, weight in enumerate(weights):
        entries.append(entry("service_members", struct.pack("<I", 1 << 16 | index), struct.pack("<II", index, weight)))
    return world(f, flags=CONFIG_POLICIES, extra=entries)


def cases_of(f):
    talk = Conversation(f)

    # With the next flow, the loads would be 1/500 and 1/200, 2/500 and 1/200, 3/500 and 1/200, then 3/500 and 2/200.
    case = Case("new flows go to the node with the fewest for its weight",
                with_policy(f, SERVICE_LEAST, weights=(500, 200)) + [ring(0, 0, 1)])
    # No node answers here. If the test stalls for half a second, that must not make a node the second choice.
    not_silent = [entry("node_silence", struct.pack("<I", index), bytes(32)) for index in (0, 1)]
    for n, (index, port) in enumerate(((0, 20000), (0, 20001), (1, 20000), (0, 20002))):
        one = Conversation(f, port=CLIENT_PORT + n, node=index, source_port=port)
        case.step(PUBLIC, one.from_client(**SYN), "redirect", one.to_node(**SYN), FORWARDED, given=not_silent, later=600 * (n == 2))
    yield case

    case = opened(Case("client with all its connections is reset", with_policy(f, SERVICE_CLIENT_LIMITS, connections=1)), talk)
    second = Conversation(f, port=CLIENT_PORT + 1)
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.reset_to_client(flags="RA", seq=0, ack=ISN_CLIENT + 1),
              {"DROP_CLIENT_CONNECTIONS": 1, "RESET_SENT": 1}, half_open=[])
    other = Conversation(f, client=f.other_client if f is V4 else "2001:db8:c:1::10", source_port=20001)
    case.step(PUBLIC, other.from_client(**SYN), "redirect", other.to_node(**SYN), FORWARDED)
    yield case

    reset = talk.reset_to_client(flags="R", seq=ISN_NODE + 1, ack=0)
    case = opened(Case("ended connection stays so when its node returns, and a blocked client is told", world(f)), talk)
    case.step(PRIVATE, talk.from_node(RESPONSE, **ANSWER), "redirect", talk.reset_to_node(flags="R", seq=ISN_CLIENT + 19, ack=0),
              REFUSED, given=[node(0, f.nodes[0], flags=3)], flows=both("CLOSED"))
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", reset, REFUSED, given=[node(0, f.nodes[0])])
    case.step(PUBLIC, talk.from_client(REQUEST, **DATA), "redirect", reset, REFUSED, given=[config(flags=2), block(f.client)])
    case.step(PUBLIC, talk.from_client(**SYN), "drop", None, {"DROP_BLOCKED": 1})
    yield case


def cases():
    for family in (V4, V6):
        for case in cases_of(family):
            case.record["name"] = family.name + " policy: " + case.record["name"]
            yield case.record
