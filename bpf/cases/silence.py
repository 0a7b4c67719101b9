# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
"""Cases of nodes that do not answer SYNs."""
from scapy.layers.inet import ICMP
from scapy.layers.inet6 import ICMPv6DestUnreach
from scapy.layers.l2 import Dot1Q, Ether
from scapy.packet import Raw

from l4 import (ACK, CLIENT_PORT, DATA, FIN_CLIENT, FORWARDED, ISN_CLIENT, ISN_NODE, REQUEST, RETURNED, RST_NODE, SYN, SYN_ACK, V4, V6,
                Conversation, both)
from ring import hash_flow, others, slot
from stateless import L2, L3, out_l2, out_l3
from world import MAC_NODE, MAC_PRIVATE, PRIVATE, PUBLIC, TCP_NUMBER, Case, cursor, frame, next_hop, node, ring, service, world

SEED = 7
REFUSED = {"DROP_NODE_REFUSED": 1}
MOVED = {"ANSWERED_REFUSAL": 1}
HOST = {"PASS_NOT_OURS": 1}


def choice(f, port, client=None, source_only=False):
    return hash_flow(client or f.client, port, f.vip, 80, TCP_NUMBER, source_only, SEED)


def ports_of(f, node_index, nodes=2):
    """Client ports for which the ring names that node."""
    return [port for port in range(CLIENT_PORT, CLIENT_PORT + 200) if slot(choice(f, port)) % nodes == node_index]


def next_node(f, port, nodes, avoided):
    """The first other node that a repeated SYN tries."""
    return next(n % nodes for n in others(choice(f, port)) if n % nodes not in avoided)


def two_nodes(f, **more):
    return world(f, extra=[ring(0, 0, 1), cursor(1, 7)] + more.pop("extra", []), **more)


def answered(case, talk):
    """The rest of a handshake."""
    return (case
            .step(PRIVATE, talk.from_node(**SYN_ACK), "redirect", talk.to_client(**SYN_ACK), RETURNED, half_open=both("SYN_RECEIVED"))
            .step(PUBLIC, talk.from_client(**ACK), "redirect", talk.to_node(**ACK), FORWARDED, half_open=[], flows=both("ESTABLISHED")))


def l4_cases(f):
    port = ports_of(f, 0)[0]
    first, second = Conversation(f, port=port), Conversation(f, port=port, node=1)

    def sent(name, *after, **more):
        case = Case(name, two_nodes(f, **more))
        return case.step(PUBLIC, first.from_client(**SYN), "redirect", first.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"))

    case = sent("SYN repeated after a second goes to another node; the first one's late answer is the kernel's to reset")
    case.step(PUBLIC, first.from_client(**SYN), "redirect", first.to_node(**SYN), FORWARDED, note="a duplicate")
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"), later=1000)
    case.step(PRIVATE, first.from_node(**SYN_ACK), "ok", None, HOST, half_open=both("SYN_SENT"))
    answered(case, second)
    case.step(PRIVATE, first.from_node(**SYN_ACK), "ok", None, HOST, half_open=[], flows=both("ESTABLISHED"))
    yield case

    case = sent("SYN repeated again and again tries both nodes in turn")
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, later=1000)
    third = Conversation(f, port=port, source_port=20001)
    case.step(PUBLIC, third.from_client(**SYN), "redirect", third.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"), later=2000)
    yield answered(case, third)

    silent = Conversation(f, port=ports_of(f, 1)[0], node=1)
    lucky = Conversation(f, port=ports_of(f, 0)[1], source_port=20001)
    case = sent("SYN repeated to a node that answers others leaves it only for one that does so too")
    case.step(PUBLIC, silent.from_client(**SYN), "redirect", silent.to_node(**SYN), FORWARDED)
    case.step(PUBLIC, lucky.from_client(**SYN), "redirect", lucky.to_node(**SYN), FORWARDED)
    case.step(PRIVATE, lucky.from_node(**SYN_ACK), "redirect", lucky.to_client(**SYN_ACK), RETURNED)
    case.step(PUBLIC, first.from_client(**SYN), "redirect", first.to_node(**SYN), FORWARDED, later=1000)
    case.step(PRIVATE, silent.from_node(**SYN_ACK), "redirect", silent.to_client(**SYN_ACK), RETURNED)
    moved = Conversation(f, port=port, node=1, source_port=20001)
    case.step(PUBLIC, moved.from_client(**SYN), "redirect", moved.to_node(**SYN), FORWARDED, later=1000)
    yield case

    case = sent("SYN repeated because the answer came late stays with the node that answered")
    case.step(PRIVATE, first.from_node(**SYN_ACK), "redirect", first.to_client(**SYN_ACK), RETURNED)
    case.step(PUBLIC, first.from_client(**SYN), "redirect", first.to_node(**SYN), FORWARDED, half_open=both("SYN_RECEIVED"), later=1000)
    yield answered(case, first)

    case = sent("reset of a SYN becomes that SYN for another node; the first one's later packets are the kernel's")
    case.step(PRIVATE, first.from_node(**RST_NODE), "redirect", second.own_to_node(**SYN), MOVED, half_open=both("SYN_SENT"))
    case.step(PRIVATE, first.from_node(**RST_NODE), "ok", None, HOST, half_open=both("SYN_SENT"))
    case.step(PRIVATE, first.from_node(**SYN_ACK), "ok", None, HOST, half_open=both("SYN_SENT"))
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, note="a duplicate")
    yield answered(case, second)

    case = sent("reset of a SYN becomes that SYN for a node in a VLAN", extra=[next_hop(1, tags=(30,))])
    tagged = frame(MAC_PRIVATE, MAC_NODE[1], Dot1Q(vlan=30), Ether(second.own_to_node(**SYN)).payload)
    yield case.step(PRIVATE, first.from_node(**RST_NODE), "redirect", tagged, MOVED, half_open=both("SYN_SENT"))

    case = sent("reset from a VLAN becomes the SYN for a node without one")
    tagged = frame(MAC_NODE[0], MAC_PRIVATE, Dot1Q(vlan=30), Ether(first.from_node(**RST_NODE)).payload)
    yield case.step(PRIVATE, tagged, "redirect", second.own_to_node(**SYN), MOVED, half_open=both("SYN_SENT"))

    for name, reset in (("another SYN", dict(RST_NODE, ack=ISN_CLIENT + 2)), ("nothing", dict(RST_NODE, flags="R"))):
        case = sent("reset that acknowledges %s is dropped, and the client's next SYN goes to another node" % name)
        case.step(PRIVATE, first.from_node(**reset), "shot", None, REFUSED, half_open=both("SYN_SENT"))
        case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"))
        yield answered(case, second)

    case = sent("reset of a SYN with data is dropped, and the client's next SYN goes to another node")
    case.step(PUBLIC, first.from_client(REQUEST, **SYN), "redirect", first.to_node(REQUEST, **SYN), FORWARDED)
    case.step(PRIVATE, first.from_node(**RST_NODE), "shot", None, REFUSED, half_open=both("SYN_SENT"))
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"))
    yield answered(case, second)

    case = sent("reset after the node's SYN/ACK reaches the client")
    case.step(PRIVATE, first.from_node(**SYN_ACK), "redirect", first.to_client(**SYN_ACK), RETURNED)
    yield case.step(PRIVATE, first.from_node(**RST_NODE), "redirect", first.to_client(**RST_NODE), RETURNED, half_open=[])

    case = sent("reset reaches the client when the other node has refused the SYN too")
    case.step(PRIVATE, first.from_node(**RST_NODE), "redirect", second.own_to_node(**SYN), MOVED)
    case.step(PRIVATE, second.from_node(**RST_NODE), "redirect", second.to_client(**RST_NODE), RETURNED, half_open=[])
    other = Conversation(f, port=ports_of(f, 0)[1], source_port=20001)
    case.step(PUBLIC, other.from_client(**SYN), "redirect", other.to_node(**SYN), FORWARDED, later=500)
    back = Conversation(f, port=other.port, node=1, source_port=20001)
    case.step(PRIVATE, other.from_node(**RST_NODE), "redirect", back.own_to_node(**SYN), MOVED, note="the other one may be back")
    yield answered(case, back)

    case = sent("reset reaches the client when the other node is silent")
    case.step(PUBLIC, silent.from_client(**SYN), "redirect", silent.to_node(**SYN), FORWARDED)
    yield case.step(PRIVATE, first.from_node(**RST_NODE), "redirect", first.to_client(**RST_NODE), RETURNED, later=600)

    nodes = 4
    tried = [0]
    port4 = ports_of(f, 0, nodes)[0]
    while len(tried) < 3:
        tried.append(next_node(f, port4, nodes, tried))
    talks = [Conversation(f, port=port4, node=index) for index in tried]
    case = Case("reset of a third node reaches the client, though there are more",
                world(f, extra=[ring(0, *range(nodes)), node(3, f.nodes[3]), next_hop(3)] + [cursor(n, 7) for n in range(1, nodes)]))
    case.step(PUBLIC, talks[0].from_client(**SYN), "redirect", talks[0].to_node(**SYN), FORWARDED)
    for talk, successor in zip(talks, talks[1:]):
        case.step(PRIVATE, talk.from_node(**RST_NODE), "redirect", successor.own_to_node(**SYN), MOVED)
    yield case.step(PRIVATE, talks[2].from_node(**RST_NODE), "redirect", talks[2].to_client(**RST_NODE), RETURNED, half_open=[])

    def unreachable(syn):
        error = ICMP(type=3, code=1) if f is V4 else ICMPv6DestUnreach(code=3)
        return frame(MAC_NODE[0], MAC_PRIVATE, f.ip(f.nodes[5], f.source), error, Raw(bytes(Ether(first.to_node(**syn)).payload)))

    case = sent("host unreachable about a SYN becomes that SYN for another node")
    case.step(PRIVATE, unreachable(SYN), "redirect", second.own_to_node(**SYN), MOVED, half_open=both("SYN_SENT"))
    yield answered(case, second)

    case = sent("host unreachable about another SYN is dropped, and the client's next SYN goes to another node")
    case.step(PRIVATE, unreachable(dict(SYN, seq=ISN_CLIENT + 1)), "shot", None, REFUSED, half_open=both("SYN_SENT"))
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"))
    yield case

    case = Case("SYN for a node whose next hop is unresolved goes to another node at once", two_nodes(f, extra=[next_hop(0, resolved=0)]))
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"))
    yield answered(case, second)

    challenge = dict(flags="A", seq=ISN_NODE + 99, ack=ISN_CLIENT + 7)
    case = sent("SYN repeated after the node has answered for another connection is tried there once more")
    case.step(PRIVATE, first.from_node(**challenge), "ok", None, HOST)
    case.step(PUBLIC, first.from_client(**SYN), "redirect", first.to_node(**SYN), FORWARDED, later=1000)
    case.step(PUBLIC, second.from_client(**SYN), "redirect", second.to_node(**SYN), FORWARDED, later=2000)
    yield case

    of_first = [c for c in ("%s%d" % (f.client[:-2], n) for n in range(10, 90)) if slot(choice(f, 0, c, True)) % 2 == 0]
    one, two = (Conversation(f, client=client, source_port=20000 + n) for n, client in enumerate(of_first[:2]))
    elsewhere = Conversation(f, client=of_first[0], node=1)
    by_source = [service(f.vip, 80, TCP_NUMBER, hash_policy=1)]
    case = Case("hash = source: a repeated SYN stays with a node that answers others", two_nodes(f, extra=by_source))
    case.step(PUBLIC, one.from_client(**SYN), "redirect", one.to_node(**SYN), FORWARDED)
    case.step(PUBLIC, two.from_client(**SYN), "redirect", two.to_node(**SYN), FORWARDED)
    case.step(PRIVATE, two.from_node(**SYN_ACK), "redirect", two.to_client(**SYN_ACK), RETURNED)
    case.step(PUBLIC, one.from_client(**SYN), "redirect", one.to_node(**SYN), FORWARDED, later=1000)
    yield case
    case = Case("hash = source: a repeated SYN leaves a node that answers nobody", two_nodes(f, extra=by_source))
    case.step(PUBLIC, one.from_client(**SYN), "redirect", one.to_node(**SYN), FORWARDED)
    case.step(PUBLIC, elsewhere.from_client(**SYN), "redirect", elsewhere.to_node(**SYN), FORWARDED, later=1000)
    yield case

    own = Conversation(f, port=port, source_port=port, source=f.client)
    moved = Conversation(f, port=port, source_port=port, source=f.client, node=1)
    case = Case("source_nat off: a repeated SYN goes to another node", two_nodes(f, flags=1))
    case.step(PUBLIC, own.from_client(**SYN), "redirect", own.to_node(**SYN), FORWARDED)
    case.step(PUBLIC, moved.from_client(**SYN), "redirect", moved.to_node(**SYN), FORWARDED, half_open=both("SYN_SENT"), later=1000)
    case.step(PRIVATE, own.from_node(**SYN_ACK), "ok", None, HOST, half_open=both("SYN_SENT"))
    yield answered(case, moved)

    case = Case("source_nat off: a refused SYN goes to another node", two_nodes(f, flags=1))
    case.step(PUBLIC, own.from_client(**SYN), "redirect", own.to_node(**SYN), FORWARDED)
    case.step(PRIVATE, own.from_node(**RST_NODE), "redirect", moved.own_to_node(**SYN), MOVED, half_open=both("SYN_SENT"))
    yield answered(case, moved)


def stateless_cases(f):
    """Replies do not pass the replica: only clients that use their connections show that a node answers."""
    ports = ports_of(f, 0)[:8]
    talks = [Conversation(f, port=port) for port in ports]

    for mode, name, count in ((L2, "L2", {"FORWARDED_L2": 1}), (L3, "L3", {"FORWARDED_L3": 1})):
        def out(data, index):
            return out_l2(data, index) if mode == L2 else out_l3(data, f, f.nodes[index], index)

        def step(case, talk, fields, index, **more):
            return case.step(PUBLIC, talk.from_client(**fields), "redirect", out(talk.from_client(**fields), index), count, **more)

        def begun(what, clients):
            case = Case(name + " " + what, two_nodes(f, forwarding=mode))
            for talk in clients:
                step(case, talk, SYN, 0)
            return case

        case = begun("SYN repeated to a node that answers none of several clients goes to another, and so does the connection", talks)
        step(case, talks[0], SYN, 1, later=1000)
        step(case, talks[0], SYN, 1, note="a duplicate")
        step(case, talks[0], ACK, 1)
        step(case, talks[0], DATA, 1)
        step(case, talks[1], SYN, 1)
        yield case

        case = begun("SYN repeated stays with its node while the node answers others", talks)
        step(case, talks[7], ACK, 0)
        step(case, talks[0], SYN, 0, later=1000)
        yield case

        case = begun("SYN repeated by the only client stays with its node: the answer may have been lost", talks[:1])
        step(case, talks[0], SYN, 0, later=1000)
        step(case, talks[0], SYN, 0, later=2000)
        yield case

        case = Case(name + " SYN for a node whose next hop is unresolved goes to another node, and so does the connection",
                    two_nodes(f, forwarding=mode, extra=[next_hop(0, resolved=0)]))
        step(case, talks[0], SYN, 1)
        step(case, talks[0], ACK, 1)
        yield case

        case = Case(name + " SYN for a node whose next hop is unresolved goes to another node, though that one has not answered yet",
                    two_nodes(f, forwarding=mode, extra=[next_hop(0, resolved=0)]))
        step(case, talks[0], SYN, 1)
        step(case, talks[0], SYN, 1, later=1000)
        step(case, talks[1], SYN, 1)
        yield case

        case = Case(name + " SYN from a client's port used anew leaves a node that answers nobody, but not for one that has left the ring",
                    world(f, forwarding=mode, extra=[ring(0, 2)]))
        step(case, talks[0], SYN, 2)
        step(case, talks[0], ACK, 2)
        step(case, talks[0], FIN_CLIENT, 2)
        for talk in talks[1:]:
            step(case, talk, SYN, 0, given=[ring(0, 0, 1)] if talk is talks[1] else None)
        step(case, talks[0], SYN, 1, later=1000)
        step(case, talks[0], ACK, 1)
        yield case


def cases():
    for family in (V4, V6):
        for source in (l4_cases, stateless_cases):
            for case in source(family):
                case.record["name"] = family.name + " silence: " + case.record["name"]
                yield case.record
