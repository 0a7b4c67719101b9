"""Compares a cluster after many reloads with a new one that has the same services and nodes."""

import pathlib
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator

from gale import TIMEOUT
from harness.checks import wait
from network import Network, nodes, unchecked
from rounds import in_turn

Result = tuple[int, str, str, float]
START, STARTED, RUNNING = "processor time of a start, ms", "memory after a start, MB", "memory after the last reload, MB"
RATIOS_MAX = {START: 2.0, STARTED: 1.5, RUNNING: 1.5}
ROUNDS = 6


def definitions(weight: int) -> str:
    """Returns 22 kB, which end with the weight of the last node."""
    return unchecked(81) + nodes(500) + f"weight = {weight}\n"


def reload(network: Network, weight: int) -> None:
    network.reload(definitions(weight))
    wait("a reload takes effect", lambda: all(each.read("nodes/n499").get("weight") == weight for each in network.replicas.values()),
         TIMEOUT, pause=0.05)


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    """Keeps the unwritten parts of a log as holes, which a replica does not read."""
    if target.exists():
        shutil.rmtree(target)
    subprocess.run(["cp", "--archive", "--sparse=always", source, target], check=True)


def measure(prefix: str, data: pathlib.Path, binaries: pathlib.Path, reloads: int) -> Iterator[Result]:
    networks = {name: Network(prefix, data / name, binaries) for name in ("new", "old")}
    for (name, network), count in zip(networks.items(), (1, reloads)):
        network.start(definitions(100))
        for left in reversed(range(count)):
            reload(network, 1 + left % 99)
        time.sleep(3)
        yield from ((0, name, RUNNING, replica.resident()) for replica in network.replicas.values())
        network.stop()
        copy(network.data, data / f"{name}-image")
    for turn in range(ROUNDS):
        for name, network in in_turn(networks.items()):
            copy(data / f"{name}-image", network.data)  # a start may take a snapshot
            network.boot(definitions(1))
            for replica in network.replicas.values():
                yield turn, name, START, 1000 * replica.cpu()
                yield turn, name, STARTED, replica.resident()
            network.stop()


def exceeded(results: list[Result]) -> list[str]:
    """Returns the figures in which the old cluster is too far above the new one."""
    def median(name: str, figure: str) -> float:
        return statistics.median(result[3] for result in results if result[1:3] == (name, figure))

    return [figure for figure, limit in RATIOS_MAX.items() if median("old", figure) > limit * median("new", figure)]
