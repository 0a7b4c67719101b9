"""Three machines in all: node-1 to node-3 run the servers and a balancer, and the one with the address and the writer dies.

HAProxy with keepalived runs first, and then GaleLB with new servers. node-4 is the client outside.
"""

import contextlib
import time
from collections.abc import Callable

from balancers import Balancer, Gale, HAProxy
from clients import FAILED, Clients, Session
from harness import keepalived
from harness.checks import Failed, wait
from lab import AUXILIARY, SERVERS, Lab, node
from report import Report

ADDRESS = "10.98.2.50"
NOT_WRITTEN = {FAILED, "standby", "READONLY"}


class SharedBalancer(Balancer):
    def machine(self, n: int) -> str:
        return f"node-{n}"

    def address(self, n: int) -> str:
        return node(n)

    @property
    def public(self) -> list[str]:
        return [ADDRESS]

    def start_with_holder(self, holder: int) -> None:
        raise NotImplementedError


class SharedGale(SharedBalancer, Gale):
    def configuration(self) -> str:
        """Moves the replicas to the machines of the servers."""
        text = self.in_own_network()
        for n in SERVERS:
            text = text.replace(f'"10.98.2.{n}"', f'"{node(n)}"')
        return text

    def holder(self) -> str:
        return next((each.get("holder_address") or "" for each in self.get("addresses")["addresses"] if each["address"] == ADDRESS), "")

    def start_with_holder(self, holder: int) -> None:
        self.start()
        wait("a replica holds the address", self.holder)
        wait("a server is routable", lambda: bool(self.get("status")["nodes"]["routable"]))
        self.galectl("addresses", "move", ADDRESS, node(holder))
        wait("the address has moved", lambda: self.holder().startswith(node(holder)))


class SharedHAProxy(SharedBalancer, HAProxy):
    def start_with_holder(self, holder: int) -> None:
        # The servers have the same ports at the machines' own addresses.
        self.config = self.lab.install("haproxy.cfg", self.config.read_text().replace("bind :", f"bind {ADDRESS}:"))
        for n in SERVERS:
            self.lab.on(self.machine(n), "sysctl", "-qw", "net.ipv4.ip_nonlocal_bind=1")
            command = keepalived.command(self.lab.data / f"keepalived-{n}", "priv", ADDRESS, n == holder)
            self.lab.start(self.machine(n), f"keepalived-{n}", *command)
        self.start()
        wait("keepalived holds the address", lambda: [n for n in SERVERS if ADDRESS in self.lab.on(self.machine(n), "ip", "a")] == [holder])


def lose_machine(balancer: SharedBalancer, lost: int, write: Session, report: Report) -> None:
    """Each machine has three writers. Only those of GaleLB must come back."""
    groups = {n: Clients(balancer, write, machine=f"node-{n}") for n in (*SERVERS, AUXILIARY)}

    def have_one_writer() -> bool:
        answers = set().union(*(clients.answers() for clients in groups.values()))
        return len(answers) == 1 and not answers & NOT_WRITTEN

    wait(f"the clients of {balancer.name} write from all machines", have_one_writer)
    time.sleep(2)
    groups.pop(lost).stop()
    began = balancer.lab.say(f"{balancer.name}: node-{lost} dies with the address and the writer")
    if isinstance(balancer, Gale):
        # The lost replica might still reach its server. So that server stays in use, and fails its probes, until another one writes.
        balancer.expected_findings.add(rf"node_unreached, service \S+, node \w+-{lost}")
    balancer.lab.power_off(lost)
    balancer.machines = tuple(n for n in SERVERS if n != lost)
    time.sleep(3)  # until no answer of the lost writer counts as recent
    with contextlib.suppress(Failed):  # the figures and the requirement show it
        wait("all clients write again", have_one_writer)
    time.sleep(5)
    for place, machines in (("outside", (AUXILIARY,)), ("on the other machines", balancer.machines)):
        pause = max(groups[n].longest_pause(groups[n].answers() - NOT_WRITTEN, began) for n in machines)
        report.figure(f"writers {place} pause, s", {balancer.name: pause})
    report.figure("writers that still wait", {balancer.name: sum(c.last() in NOT_WRITTEN for each in groups.values() for c in each)})
    if isinstance(balancer, Gale):
        report.require("all clients, outside and on the machines, write to one new server", have_one_writer())
    for clients in groups.values():
        clients.stop()


def reset_machines(lab: Lab) -> None:
    """Removes the servers, their data, and all that HAProxy and keepalived needed."""
    for n in SERVERS:
        lab.power_off(n)
        lab.on(f"node-{n}", "ip", "address", "flush", "to", f"{ADDRESS}/32")
        lab.on(f"node-{n}", "sysctl", "-qw", "net.ipv4.ip_nonlocal_bind=0")
        lab.on(f"node-{n}", "sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2")  # as the package of gale-lb sets it
    for n in SERVERS:
        lab.power_on(n)
    lab.data = lab.directory("second")


def compare(gale: SharedGale, report: Report, port: int, start_servers: Callable[[Lab], int], write: Session) -> None:
    """start_servers returns the number of the writer."""
    lab = gale.lab
    for n in SERVERS:
        lab.on(f"node-{n}", "ethtool", "-K", "priv", "tx", "on")  # as on other replicas, and on real machines
    for balancer in (SharedHAProxy(lab, gale.config.stem, SERVERS, "HAProxy with keepalived"), gale):
        if balancer is gale:
            reset_machines(lab)
        writer = start_servers(lab)
        balancer.start_with_holder(writer)
        balancer.wait_for(port, node(writer))
        lose_machine(balancer, writer, write, report)
