"""The machines of e2e/topology.sh -w, and the web servers on its nodes."""

import contextlib
import dataclasses
import pathlib
import signal
import time
from collections.abc import Iterator

from gale import with_share
from harness.machines import Machines
from harness.processes import Process
from recovery.figures import Death

PUBLIC, PRIVATE = 1, 2
GROUP_SIZE = 3
BALANCER_SETTINGS = ["net.ipv4.conf.all.arp_announce=2"]  # as GaleLB's package sets it
NODE_SETTINGS = ["net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2"]  # for service addresses on lo
NGINX = """
daemon off; master_process off; pid {node}.pid; error_log stderr; events {{ worker_connections 4096; }}
http {{ access_log off; {temporary}
    server {{ listen {listen} backlog=4096; return 200 {node}; }} }}
"""


@dataclasses.dataclass(frozen=True)
class Kind:
    forwarding: str
    is_static: bool
    port: int

    def __str__(self) -> str:
        return f"{self.forwarding} {'static' if self.is_static else 'gale-node'}"


KINDS = [Kind("l4", True, 81), Kind("l4", False, 82), Kind("l2", True, 83), Kind("l2", False, 84)]


@dataclasses.dataclass
class Group:
    """The nodes of one service. All contenders share the static ones."""

    kind: Kind
    nodes: list[int]
    deaths: list[Death] = dataclasses.field(default_factory=list)

    @contextlib.contextmanager
    def dying(self) -> Iterator[None]:
        """Notes that one of the servers dies meanwhile."""
        earliest = time.monotonic()
        yield
        self.deaths.append(Death(earliest, time.monotonic()))


class Network(Machines):
    """Contenders first reserve their machines. start() then makes all of them."""

    def __init__(self, prefix: str, data: pathlib.Path, version: int) -> None:
        super().__init__(prefix)
        self.data, self.version = data, version
        self.balancers: list[int] = []
        self.groups: list[Group] = []
        self.servers: dict[int, Process] = {}

    def address(self, side: int, host: int) -> str:
        return f"10.98.{side}.{host}" if self.version == 4 else f"fd98:{side}::{host}"

    def node_address(self, node: int) -> str:
        return self.address(PRIVATE, 10 + node)

    def reserve_balancers(self, count: int) -> list[int]:
        self.balancers += [len(self.balancers) + n for n in range(1, count + 1)]
        return self.balancers[-count:]

    def reserve_group(self, kind: Kind) -> Group:
        for group in self.groups:
            if kind.is_static and group.kind == kind:
                return group
        self.groups.append(Group(kind, [GROUP_SIZE * len(self.groups) + n for n in range(1, GROUP_SIZE + 1)]))
        return self.groups[-1]

    def start(self) -> None:
        self.topology("-l", len(self.balancers), "-n", GROUP_SIZE * len(self.groups), "-w", "up")
        for n in self.balancers:
            self.sysctl(f"lb-{n}", *BALANCER_SETTINGS)
        temporary = " ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        for group in self.groups:
            listen = group.kind.port if self.version == 4 else f"[::]:{group.kind.port}"
            for n in group.nodes:
                self.sysctl(f"node-{n}", *NODE_SETTINGS)
                self.isolate(f"node-{n}", True)
                (self.data / f"nginx-{n}.conf").write_text(NGINX.format(node=f"node-{n}", listen=listen, temporary=temporary))
                self.start_server(n)

    def run(self, machine: str, *command: object) -> Process:
        return self.launch(machine, self.data / f"{machine}.log", *with_share(), *command)

    def start_server(self, node: int) -> None:
        self.servers[node] = self.run(f"node-{node}", "nginx", "-e", "stderr", "-p", self.data, "-c", f"nginx-{node}.conf")

    def stop_server(self, node: int, number: signal.Signals) -> None:
        self.servers[node].send_signal(number)
        self.servers[node].wait()

    def isolate(self, machine: str, is_isolated: bool) -> None:
        """Isolated ports of the private switch do not reach each other. Those of the nodes always are."""
        self.ip("switch-priv", f"link set {machine} type bridge_slave isolated {'on' if is_isolated else 'off'}")

    def silence(self, node: int) -> None:
        """Takes a node's ports out of the switches. Its links stay up."""
        for side in ("priv", "pub"):
            self.ip(f"switch-{side}", f"link set node-{node} nomaster")

    def reconnect(self, node: int) -> None:
        for side in ("priv", "pub"):
            self.ip(f"switch-{side}", f"link set node-{node} master br0")
        self.isolate(f"node-{node}", True)
