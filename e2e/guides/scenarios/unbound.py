"""unbound by UDP and TCP: one resolver stops, and another one answers SERVFAIL."""

import signal
import socket
import time
from collections.abc import Iterator

import dns.edns
import dns.exception
import dns.message
import dns.query
import dns.rcode
from balancers import OTHERS, Balancer, Gale, HAProxy
from clients import FAILED, Clients
from harness.checks import wait
from harness.processes import Process
from lab import AUXILIARY, SERVERS, Lab, node
from report import Report

PORT = 53
NAMES = [f"ns-{n}" for n in SERVERS]
UNBOUND = """
server:
    interface: {address}
    access-control: 10.98.0.0/16 allow
    username: ""
    chroot: ""
    directory: ""
    pidfile: ""
    use-syslog: no
    module-config: iterator
    nsid: ascii_ns-{n}
"""
RESOLVER = f"forward-zone:\n    name: .\n    forward-addr: {node(AUXILIARY)}\n"
# The resolvers cannot cache this record.
UPSTREAM = '    local-zone: . static\n    local-data: "example.com. 0 A 192.0.2.1"\n'


def configure(lab: Lab, n: int, more: str) -> str:
    return str(lab.install(f"ns-{n}.conf", UNBOUND.format(address=node(n), n=n) + more))


def start_server(lab: Lab, n: int, more: str) -> Process:
    return lab.start(f"node-{n}", f"ns-{n}", "unbound", "-d", "-c", configure(lab, n, more))


def question() -> dns.message.Message:
    return dns.message.make_query("example.com", "A", use_edns=0, options=[dns.edns.GenericOption(dns.edns.OptionType.NSID, b"")])


def resolver_of(answer: dns.message.Message) -> str:
    if answer.rcode() != dns.rcode.NOERROR:
        return dns.rcode.to_text(answer.rcode())
    return (answer.options[0].to_wire() or b"").decode()


def ask_by_tcp(address: str) -> Iterator[str]:
    yield resolver_of(dns.query.tcp(question(), address, timeout=3))


def ask_by_udp(address: str) -> Iterator[str]:
    yield resolver_of(dns.query.udp(question(), address, timeout=1))


def ask_from_fixed_port(address: str) -> Iterator[str]:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as own:
        own.setblocking(False)
        while True:
            try:
                yield resolver_of(dns.query.udp(question(), address, timeout=1, sock=own))
            except (dns.exception.Timeout, dns.query.BadResponse):
                yield FAILED


def start_servers(lab: Lab) -> dict[int, Process]:
    return {n: start_server(lab, n, UPSTREAM if n == AUXILIARY else RESOLVER) for n in (AUXILIARY, *SERVERS)}


def run(lab: Lab, gale: Gale, report: Report) -> None:
    servers = start_servers(lab)
    upstream = servers.pop(AUXILIARY)
    haproxy, dnsdist = HAProxy(lab, "unbound"), Balancer(lab, "dnsdist", (5,))
    haproxy.start()
    lab.start("lb-5", "dnsdist", "dnsdist", "--supervised", "--disable-syslog", "--config", OTHERS / "unbound.lua")
    gale.start()
    for balancer in (gale, haproxy):
        balancer.wait_for(PORT, *map(node, SERVERS))
    wait("GaleLB uses all resolvers for UDP", lambda: all(len(gale.in_use(PORT, n, "udp")) == 3 for n in gale.machines))
    kinds = {
        "TCP": [Clients(balancer, ask_by_tcp, 3, 0.2) for balancer in (gale, haproxy)],
        "UDP": [Clients(balancer, ask_by_udp, 3, 0.2) for balancer in (gale, dnsdist)],
        "UDP from fixed ports": [Clients(balancer, ask_from_fixed_port, 30, 0.5) for balancer in (gale, dnsdist)]}
    wait("each resolver has clients with a fixed port", lambda: all(each.answers() == set(NAMES) for each in kinds["UDP from fixed ports"]))
    time.sleep(5)  # the flows are established by then

    for event, n, remaining in (("one stops", 1, {"ns-2", "ns-3"}), ("one answers SERVFAIL", 2, {"ns-3"})):
        began = lab.say(event)
        if n == 1:
            servers[n].terminate()
        else:
            configure(lab, AUXILIARY, f"{UPSTREAM}    access-control: {node(n)}/32 refuse\n")
            upstream.send_signal(signal.SIGHUP)
            wait("ns-2 answers SERVFAIL", lambda: next(ask_from_fixed_port(node(2))) == "SERVFAIL")
        time.sleep(began + 25 - time.monotonic())
        for kind, sides in kinds.items():
            last = {clients.name: max(clients.times([FAILED, "SERVFAIL"], began), default=began) - began for clients in sides}
            report.figure(f"{event}: {kind}, queries fail for, s", {name: span if span < 20 else "no end" for name, span in last.items()})
            report.require(f"{event}: clients by {kind} move to the others", last[gale.name] < 20 and sides[0].answers() <= remaining)


SESSIONS = (ask_by_tcp, ask_by_udp, ask_from_fixed_port)
