"""A cluster of gale-lb in the namespaces of e2e/topology.sh, for benchmarks that run in the namespace of a node without a service."""

import os
import pathlib
import shutil
from collections.abc import Callable, Iterable

from harness.checks import Failed, wait
from harness.configs import toml_keys
from harness.keys import create_key, create_token, write_secret
from harness.machines import Machines
from harness.processes import stop_all
from harness.replicas import Replica

TIMEOUT = 60  # of each wait in a benchmark, in seconds
HAS_KEY = not os.environ.get("GALE_BENCH_NO_KEY")
NODES = (1, 2, 3)

# Gives a session the nice value $0. The programs stand for different machines, so that none should starve the others.
WITH_SHARE = '[ ! -e /proc/self/autogroup ] || echo "$0" >/proc/self/autogroup; exec nice -n "$0" "$@"'


def run_benchmark(main: Callable[[], None]) -> None:
    try:
        main()
    except Failed as failure:
        raise SystemExit(f"bench: failed: {failure}") from None


def with_share(nice: int = -10) -> list[object]:
    return ["setsid", "sh", "-c", WITH_SHARE, nice]


def cluster_key(binaries: pathlib.Path, directory: pathlib.Path) -> pathlib.Path | None:
    """Creates a new cluster key, unless the benchmarks run without one."""
    return create_key(directory.resolve() / "cluster.key", binaries) if HAS_KEY else None


class Cluster:
    """Replicas and three nodes of one build, with the configurations in a directory. The caller starts the nodes' services."""

    def __init__(self, network: Machines, data: pathlib.Path, binaries: pathlib.Path, replicas: int = 3,
                 wrapper: Iterable[object] = ()) -> None:
        self.network, self.data, self.binaries, self.wrapper = network, data, binaries, tuple(wrapper)
        numbers = range(1, replicas + 1)
        for n in numbers:
            shutil.rmtree(data / f"lb-{n}", ignore_errors=True)
            (data / f"lb-{n}").mkdir()
        if key := cluster_key(binaries, data):
            self.secure("lb", numbers, "cluster_key", key)
        self.replicas = {n: self.replica(n) for n in numbers}
        if key:
            token = data.resolve() / "node.token"
            write_secret(token, create_token(network, "lb-1", "node", binaries))
            self.secure("node", NODES, "node_token_file", token)
        self.nodes = [
            network.launch(f"node-{n}", data / "log", *self.wrapper, binaries / "gale-node", "--config", data / f"node-{n}.toml")
            for n in NODES]
        wait("all replicas are ready with three nodes",
             lambda: all(each.is_ready() and each.count_nodes("routable") == len(NODES) for each in self.replicas.values()), TIMEOUT)

    def secure(self, kind: str, numbers: Iterable[int], key: str, secret: pathlib.Path) -> None:
        """Puts a key of [security] at the top of files. An earlier cluster may have done so."""
        line = toml_keys({f"security.{key}": secret})
        for file in (self.data / f"{kind}-{n}.toml" for n in numbers):
            file.write_text(line + file.read_text().removeprefix(line))

    def replica(self, n: int) -> Replica:
        return Replica(self.network, f"lb-{n}", self.data / f"lb-{n}.toml", self.data / "log", self.binaries, self.wrapper)

    def leader(self) -> int:
        return next(n for n, replica in self.replicas.items() if replica.status()["raft"]["role"].lower() == "leader")

    def stop(self) -> None:
        stop_all([*self.nodes, *self.replicas.values()])


class FailoverCluster(Cluster):
    """GaleLB with failover = "arp" and copies of connections."""

    address = "10.98.1.50"

    def addresses(self) -> dict[str, int]:
        """The replica that holds each address; nothing while no replica leads."""
        for replica in self.replicas.values():
            if found := replica.read("addresses"):
                return {a["address"]: int((a["holder_address"] or "0:").split(":")[0].split(".")[-1]) for a in found["addresses"]}
        return {}

    def holder(self) -> int | None:
        return self.addresses().get(self.address)

    def has_recovered(self) -> bool:
        """Whether every replica is ready and has its source address."""
        holders = self.addresses()
        return all(replica.is_ready() and holders.get(f"10.98.2.5{n}") == n for n, replica in self.replicas.items())

    def prepare(self, leads: bool) -> None:
        """Lets the leader or another replica hold the service address."""
        wait("each replica has its source address", self.has_recovered, TIMEOUT)
        leader = self.leader()
        holder = leader if leads else next(n for n in self.replicas if n != leader)
        if self.holder() != holder:
            self.network.on("lb-1", self.binaries / "galectl", "addresses", "move", self.address, f"10.98.2.{holder}")
            wait("the address moves", lambda: self.holder() == holder, TIMEOUT)
