"""The machines of a run: the namespaces of e2e/topology.sh, a router between its two networks, and the processes in them.

    client .1.100-.115 --+-- lb-1 to lb-3 --+-- node-N .2.10+N: control planes and workers
                         +-- router (lb-4) -+     pods of node-N: 10.100.N.0/24, fd98:100:N::/64

Service addresses (10.98.9.0/24, fd98:9::/64) are on the link of the public network. No namespace has a route out of this drawing.
"""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
from collections.abc import Iterator

from guides.lab import CLONE_NEWNET, ROOT, call, check_call, libc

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


def on(machine: str, *command: object, text: str = "") -> str:
    """Runs a command on a machine, and returns its output."""
    return call("nsenter", f"--net=/run/netns/{PREFIX}{machine}", *command, text=text)


def ip(machine: str, *lines: str) -> None:
    on(machine, "ip", "-batch", "-", text="\n".join(lines) + "\n")


def forward(machine: str) -> None:
    on(machine, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")


def start(machine: str, log: pathlib.Path, *command: object, low_priority: bool = False) -> subprocess.Popen[bytes]:
    """Starts a program that outlives this one. down() ends it."""
    # The kernel may divide the processors by sessions first, so programs of a low priority stay in this one.
    nice = ["nice", "-n", "19"] if low_priority else []
    with open(log, "ab") as output:
        return subprocess.Popen(
            [*nice, "nsenter", f"--net=/run/netns/{PREFIX}{machine}", *map(str, command)], stdin=subprocess.DEVNULL, stdout=output,
            stderr=output, start_new_session=not low_priority, process_group=0 if low_priority else None)


def raise_priority(process: subprocess.Popen[bytes]) -> None:
    """Gives a program that has its own session the priority that gale-lb takes by default."""
    nice = -10
    os.setpriority(os.PRIO_PGRP, process.pid, nice)
    if (session := pathlib.Path(f"/proc/{process.pid}/autogroup")).exists():
        session.write_text(str(nice))


def kill_processes(machine: str) -> None:
    for process in call("ip", "netns", "pids", PREFIX + machine).split():
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(process), signal.SIGKILL)


@contextlib.contextmanager
def inside(machine: str) -> Iterator[None]:
    """Moves the calling thread to a machine. Sockets that it opens there stay there."""
    with open("/proc/thread-self/ns/net", "rb") as home, open(f"/run/netns/{PREFIX}{machine}", "rb") as namespace:
        check_call(libc.setns(namespace.fileno(), CLONE_NEWNET))
        try:
            yield
        finally:
            check_call(libc.setns(home.fileno(), CLONE_NEWNET))


def connect(machine: str, address: str, port: int, timeout: float, source: str = "", kind: int = socket.SOCK_STREAM) -> socket.socket:
    with inside(machine):
        connection = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    try:
        connection.settimeout(timeout)
        if source:
            connection.bind((source, 0))
        connection.connect((address, port))
    except OSError:
        connection.close()
        raise
    return connection


@contextlib.contextmanager
def unplugged(machine: str) -> Iterator[None]:
    switches = ["switch-priv", "switch-pub"] if machine.startswith("lb-") else ["switch-priv"]
    for switch in switches:
        ip(switch, f"link set {machine} down")
    try:
        yield
    finally:
        for switch in switches:
            ip(switch, f"link set {machine} up")


@contextlib.contextmanager
def firewall(machine: str, rule: str) -> Iterator[None]:
    """Applies a rule of nftables to packets that arrive from the private network."""
    on(machine, "nft", f"table inet wall {{ chain arriving {{ type filter hook prerouting priority -300; iifname priv {rule}; }}; }}")
    try:
        yield
    finally:
        on(machine, "nft", "delete table inet wall")


def up(nodes: int) -> None:
    down()
    call(ROOT / "e2e/topology.sh", "-p", PREFIX, "-l", len(REPLICAS) + 1, "-n", nodes, "up")
    service_networks = ("route add 10.98.9.0/24 dev pub", "route add fd98:9::/64 dev pub")
    public_gateway = ("route add default via 10.98.1.4", "route add default via fd98:1::4")
    forward(ROUTER)
    ip(ROUTER, *service_networks)
    ip("client", *service_networks, *public_gateway, *(f"address add {address}/24 dev pub" for address in CLIENTS[1:]))
    for n in REPLICAS:
        ip(f"lb-{n}", *service_networks, *public_gateway)
        on(f"lb-{n}", "sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2")  # as the package sets it
    for n in range(1, nodes + 1):
        ip(f"node-{n}", "route add default via 10.98.2.4", "route add default via fd98:2::4")


def down() -> None:
    call(HERE / "run.sh", "down")
