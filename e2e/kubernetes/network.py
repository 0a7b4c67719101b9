"""The machines of a run: the namespaces of e2e/topology.sh, a router between its two networks, and the processes in them.

    client .1.100-.115 --+-- lb-1 to lb-3 --+-- node-N .2.10+N: control planes and workers
                         +-- router (lb-4) -+     pods of node-N: 10.100.N.0/24, fd98:100:N::/64

Service addresses (10.98.9.0/24, fd98:9::/64) are on the link of the public network. No namespace has a route out of this drawing.
"""

import os
import pathlib

from harness import ROOT
from harness.machines import Machines
from harness.processes import Process, call

PREFIX = os.environ["GALE_KUBE_PREFIX"]
HERE = pathlib.Path(__file__).resolve().parent
TOOLS = ROOT / ".build/kubernetes/tools"
REPLICAS = (1, 2, 3)
ROUTER = "lb-4"  # has a cable to each network, as replicas have
CLIENTS = [f"10.98.1.{host}" for host in range(100, 116)]
CLIENT_IPV6 = "fd98:1::100"


def private_addresses(machine: str) -> tuple[str, str]:
    kind, _, number = machine.partition("-")
    host = int(number) + (10 if kind == "node" else 0)
    return f"10.98.2.{host}", f"fd98:2::{host}"


def raise_priority(process: Process) -> None:
    """Gives a program that has its own session the priority that gale-lb takes by default."""
    nice = -10
    os.setpriority(os.PRIO_PGRP, process.pid, nice)
    if (session := pathlib.Path(f"/proc/{process.pid}/autogroup")).exists():
        session.write_text(str(nice))


class Network(Machines):
    def forward(self, machine: str) -> None:
        self.sysctl(machine, "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")

    def start(self, machine: str, log: pathlib.Path, *command: object, low_priority: bool = False) -> Process:
        """Starts a program that outlives this one. down() ends it."""
        if low_priority:
            # The kernel may divide the processors by sessions first, so programs of a low priority stay in this one.
            return self.launch(machine, log, "nice", "-n", 19, *command, process_group=0)
        return self.launch(machine, log, *command, start_new_session=True)

    def up(self, nodes: int) -> None:
        self.down()
        self.topology("-l", len(REPLICAS) + 1, "-n", nodes, "up")
        service_networks = ("route add 10.98.9.0/24 dev pub", "route add fd98:9::/64 dev pub")
        public_gateway = ("route add default via 10.98.1.4", "route add default via fd98:1::4")
        self.forward(ROUTER)
        self.ip(ROUTER, *service_networks)
        self.ip("client", *service_networks, *public_gateway, *(f"address add {address}/24 dev pub" for address in CLIENTS[1:]))
        for n in REPLICAS:
            self.ip(f"lb-{n}", *service_networks, *public_gateway)
            self.sysctl(f"lb-{n}", "net.ipv4.conf.all.arp_announce=2")  # as the package sets it
        for n in range(1, nodes + 1):
            self.ip(f"node-{n}", "route add default via 10.98.2.4", "route add default via fd98:2::4")

    def down(self) -> None:
        call(HERE / "run.sh", "down")


network = Network(PREFIX)
