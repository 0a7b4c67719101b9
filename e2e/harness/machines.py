"""The machines of a run. Each is a network namespace, such as lb-1, node-2 or client of e2e/topology.sh."""

import contextlib
import os
import pathlib
import signal
import socket
from collections.abc import Iterator
from typing import Any, Literal

from harness import ROOT, namespaces
from harness.processes import Process, call
from harness.rest import Api

API_PORT = 5555


class Machines:
    """The machines whose namespaces have a common prefix."""

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.pins = pathlib.Path("/sys/fs/bpf", prefix.removesuffix("-"))  # e2e/topology.sh removes this directory with them

    def namespace(self, machine: str) -> str:
        return self.prefix + machine

    def topology(self, *arguments: object) -> str:
        return call(ROOT / "e2e/topology.sh", "-p", self.prefix, *arguments)

    def command(self, machine: str, *command: object) -> list[object]:
        """Wraps a command, so that it runs on a machine. nsenter replaces itself with it, so the process id is the command's."""
        return ["nsenter", f"--net={namespaces.path_of(self.namespace(machine))}", *command]

    def on(self, machine: str, *command: object, text: str = "") -> str:
        """Runs a command on a machine, and returns its output."""
        return call(*self.command(machine, *command), text=text)

    def launch(self, machine: str, log: pathlib.Path, *command: object, **options: Any) -> Process:
        """Starts a process on a machine. The options are those of Popen."""
        return Process(self.command(machine, *command), log, **options)

    def ip(self, machine: str, *lines: str) -> None:
        self.on(machine, "ip", "-batch", "-", text="\n".join(lines) + "\n")

    def sysctl(self, machine: str, *settings: str) -> None:
        self.on(machine, "sysctl", "-qw", *settings)

    def enter(self, machine: str) -> None:
        """Moves the calling thread to a machine."""
        namespaces.enter(self.namespace(machine))

    def inside(self, machine: str) -> contextlib.AbstractContextManager[None]:
        """Moves the calling thread to a machine, and back at the end. Sockets that it opens there stay there."""
        return namespaces.inside(self.namespace(machine))

    def connect(self, machine: str, address: str, port: int, timeout: float, source: str = "",
                kind: int = socket.SOCK_STREAM) -> socket.socket:
        with self.inside(machine):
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

    def api(self, machine: str, address: str = "127.0.0.1", port: int = API_PORT, token: str | None = None,
            authority: pathlib.Path | None = None, timeout: float = 30) -> Api:
        """Returns a client on a machine. By default, it calls the replica there on loopback, where reading needs no token."""
        return Api(self.namespace(machine), address, port, token, authority, timeout)

    def kill_processes(self, machine: str) -> None:
        for process in call("ip", "netns", "pids", self.namespace(machine)).split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(process), signal.SIGKILL)

    def set_cable(self, machine: str, side: str, state: Literal["up", "down"]) -> None:
        """Sets the machine's port of the switch "pub" or "priv"."""
        self.ip(f"switch-{side}", f"link set {machine} {state}")

    @contextlib.contextmanager
    def unplugged(self, machine: str) -> Iterator[None]:
        sides = ["priv", "pub"] if machine.startswith("lb-") else ["priv"]
        for side in sides:
            self.set_cable(machine, side, "down")
        try:
            yield
        finally:
            for side in sides:
                self.set_cable(machine, side, "up")

    def drop(self, machine: str, packets: str) -> None:
        """Has a machine drop the packets for itself that a match of nftables describes, such as "ip saddr 10.98.2.3"."""
        rules = f"table inet fault {{ chain in {{ type filter hook input priority 0; {packets} drop; }}; }}\n"
        self.on(machine, "nft", "-f", "-", text=rules)

    def repair(self, machine: str) -> None:
        """Undoes drop()."""
        self.on(machine, "nft", "delete", "table", "inet", "fault")

    @contextlib.contextmanager
    def firewall(self, machine: str, rule: str) -> Iterator[None]:
        """Applies a rule of nftables to all packets that arrive from the private network, also to those that the machine forwards."""
        chain = f"chain arriving {{ type filter hook prerouting priority -300; iifname priv {rule}; }}"
        self.on(machine, "nft", f"table inet wall {{ {chain}; }}")
        try:
            yield
        finally:
            self.on(machine, "nft", "delete table inet wall")
