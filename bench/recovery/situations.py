"""The faults. Each is a context: on entry, it begins and lasts until clients have noticed all of it. It is repaired at the end."""

import contextlib
import dataclasses
import functools
import signal
import time
from collections.abc import Callable, Iterator

from recovery.contenders import Contender
from recovery.network import GROUP_SIZE, KINDS, Group, Network


@dataclasses.dataclass(frozen=True)
class Scene:
    network: Network
    holders: dict[Contender, int]
    turn: int  # each round hits another node

    def victims(self, step: int = 0) -> list[tuple[Group, int]]:
        """Returns one node of each group."""
        return [(group, group.nodes[(self.turn + step) % GROUP_SIZE]) for group in self.network.groups]

    def stop_servers(self, number: signal.Signals, step: int = 0) -> None:
        for group, node in self.victims(step):
            with group.dying():
                self.network.stop_server(node, number)

    def start_servers(self, step: int = 0) -> None:
        for _, node in self.victims(step):
            self.network.start_server(node)


def server_killed(scene: Scene) -> Iterator[None]:
    scene.stop_servers(signal.SIGKILL)
    time.sleep(7)
    yield
    scene.start_servers()


def servers_restart(scene: Scene) -> Iterator[None]:
    time.sleep(10)  # GaleLB takes a server for flapping if it fails so soon after its return from the situation before.
    for step in range(GROUP_SIZE):
        scene.stop_servers(signal.SIGQUIT, step)
        time.sleep(1)
        scene.start_servers(step)
        time.sleep(1)
    time.sleep(1.5)
    yield


def node_silent(scene: Scene) -> Iterator[None]:
    # A cluster loses one node at a time, so that the search for one dead node does not delay that for the next.
    for kind in KINDS:
        for group, node in scene.victims():
            if group.kind == kind:
                with group.dying():
                    scene.network.silence(node)
        time.sleep(1.6)
    time.sleep(3)
    yield
    for _, node in scene.victims():
        scene.network.reconnect(node)


def server_hangs(scene: Scene) -> Iterator[None]:
    for group, node in scene.victims():
        with group.dying():
            scene.network.servers[node].send_signal(signal.SIGSTOP)
    time.sleep(12)
    yield
    for _, node in scene.victims():
        scene.network.servers[node].send_signal(signal.SIGCONT)


def holder_cut_off(scene: Scene) -> Iterator[None]:
    for n in scene.holders.values():
        scene.network.isolate(f"lb-{n}", True)
    time.sleep(18)
    yield
    for n in scene.holders.values():
        scene.network.isolate(f"lb-{n}", False)


def unplug(network: Network, machines: list[int], sides: tuple[str, ...], seconds: float) -> Iterator[None]:
    def set_cables(state: str) -> None:
        for side in sides:
            network.ip(f"switch-{side}", *(f"link set lb-{n} {state}" for n in machines))

    # A machine that noticed the loss of one cable could hand its address over by the other one.
    if len(sides) > 1:
        set_cables("nomaster")
    set_cables("down")
    time.sleep(seconds)
    yield
    set_cables("master br0 up")


def holder_unplugged(scene: Scene, sides: tuple[str, ...] = ("pub", "priv")) -> Iterator[None]:
    return unplug(scene.network, list(scene.holders.values()), sides, 4.5)


def other_dies(scene: Scene) -> Iterator[None]:
    return unplug(scene.network, [contender.other() for contender in scene.holders], ("pub", "priv"), 2)


def holder_restarts(scene: Scene) -> Iterator[None]:
    for contender, n in scene.holders.items():
        contender.stop_balancer(n)
    for contender, n in reversed(scene.holders.items()):  # keepalived ends sooner than gale-lb
        contender.start_balancer(n)
    time.sleep(3)
    yield


@dataclasses.dataclass(frozen=True)
class Situation:
    fault: Callable[[Scene], Iterator[None]]
    holder_leads: bool = False

    def begin(self, scene: Scene) -> contextlib.AbstractContextManager[None]:
        return contextlib.contextmanager(self.fault)(scene)


DEFAULT = {
    "server_killed": Situation(server_killed),
    "servers_restart": Situation(servers_restart),
    "node_silent": Situation(node_silent),
    "server_hangs": Situation(server_hangs),
    "holder_cut_off": Situation(holder_cut_off),
    "holder_dies": Situation(holder_unplugged),
    "leader_dies": Situation(holder_unplugged, holder_leads=True),
}
ALL = DEFAULT | {
    "holder_restarts": Situation(holder_restarts),
    "other_dies": Situation(other_dies),
    "cable_pulled": Situation(functools.partial(holder_unplugged, sides=("priv",))),
}
