"""GaleLB: three replicas, and for each cluster a gale-kube beside each replica."""

import contextlib
import json
import os
import pathlib
import re
import secrets
import signal
import subprocess
from collections.abc import Iterable, Iterator, Mapping

import network
from checks import Failed, becomes
from guides.lab import ROOT, call, logged_findings
from network import PREFIX, REPLICAS
from rest import Api, Json

POOLS = {
    "public": ["10.98.9.1-10.98.9.230", "fd98:9::100/120"],
    "small": ["10.98.9.241-10.98.9.242"],
    "foreign": ["10.98.9.250"],  # no cluster's token may use it
}
DATA = f"/dev/shm/{PREFIX}data"  # a disk that compilers use may take seconds for a sync
GROUPS = ("prod", "staging")
ALLOWED_POOLS = ["public", "small"]
NODE_NETWORKS = ["10.98.2.0/24", "fd98:2::/64", "10.98.4.0/24"]  # the last one is for a node on another segment


def toml_value(value: Json) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {toml_value(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml_value, value)) + "]"
    return json.dumps(value)


def toml_keys(table: Mapping[str, Json]) -> str:
    return "".join(f"{key} = {toml_value(value)}\n" for key, value in table.items())


def toml_tables(tables: Mapping[str, Json]) -> str:
    parts = []
    for name, value in tables.items():
        if isinstance(value, list):
            parts += [f"[[{name}]]\n{toml_keys(table)}" for table in value]
        else:
            parts.append(f"[{name}]\n{toml_keys(value)}")
    return "\n".join(parts)


def write_secret(path: pathlib.Path, text: str) -> None:
    path.touch(mode=0o600)
    path.write_text(text + "\n")


class Program:
    """Runs once on each replica's machine."""

    def __init__(self, name: str, files: pathlib.Path) -> None:
        self.name = name
        self.files = files
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def command(self, n: int) -> list[object]:
        raise NotImplementedError

    def log(self, n: int) -> pathlib.Path:
        return self.files / f"{self.name}-{n}.log"

    def start(self) -> None:
        """Starts the instances that are stopped."""
        for n in set(REPLICAS) - set(self.processes):
            self.processes[n] = network.start(f"lb-{n}", self.log(n), *self.command(n))

    def stop(self, replicas: Iterable[int] = REPLICAS, by: signal.Signals = signal.SIGTERM) -> None:
        self.require_running()
        processes = [self.processes.pop(n) for n in replicas]
        for process in processes:
            process.send_signal(by)
        for process in processes:
            process.wait(30)

    @contextlib.contextmanager
    def stopped(self, replicas: Iterable[int] = REPLICAS) -> Iterator[None]:
        self.stop(replicas)
        try:
            yield
        finally:
            self.start()

    def all_logged(self, pattern: str) -> bool:
        return all(re.search(pattern, self.log(n).read_text(), re.IGNORECASE) for n in REPLICAS)

    def require_running(self) -> None:
        for n, process in self.processes.items():
            if process.poll() is not None:
                raise Failed(f"{self.name} on lb-{n} has ended with {process.returncode}: {self.log(n).read_text()[-400:]}")


class Replicas(Program):
    """They have failover by ARP, copies of connections, a key, tokens and pools. All else has its default, or comes from a base file."""

    def __init__(self, files: pathlib.Path, base: Mapping[str, Json], one_file: bool) -> None:
        super().__init__("gale-lb", files)
        self.base = base
        self.one_file = one_file
        self.may_raise_priority = True
        self.log_offsets = dict.fromkeys(REPLICAS, 0)
        self.tokens = {name: secrets.token_hex(16) for name in ("admin", *GROUPS)}

    def command(self, n: int) -> list[object]:
        if not self.one_file:
            # gale-lb keeps any nice value but 0.
            nice = [] if self.may_raise_priority else ["nice", "-n", "-1"]
            return [*nice, ROOT / "bin/gale-lb", "--config", self.files / f"lb-{n}.toml"]
        # Each replica sees its own data at the path in the first one's file.
        mount = f'mkdir -p {DATA}/lb-1 {DATA}/lb-{n} && mount --bind {DATA}/lb-{n} {DATA}/lb-1 && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", mount, "sh", ROOT / "bin/gale-lb", "--config", self.files / "lb-1.toml"]

    def write_files(self) -> None:
        (self.files / "replicas.key").unlink(missing_ok=True)
        call(ROOT / "bin/galectl", "key", "create", self.files / "replicas.key")
        lines = [f"group:{group} pools:{','.join(ALLOWED_POOLS)} {self.tokens[group]}" for group in GROUPS]
        write_secret(self.files / "api-tokens", "\n".join([f"order {self.tokens['admin']}", *lines]))
        for name, token in self.tokens.items():
            write_secret(self.files / f"{name}.token", token)
        for n in REPLICAS:
            (self.files / f"lb-{n}.toml").write_text(self.configuration(n, POOLS))

    def configuration(self, n: int, pools: Mapping[str, list[str]]) -> str:
        own: dict[str, Json] = {
            "private_interface": {"net_interface_private": "priv"},
            "public_interface": {"net_interface_public": "pub", "failover": "arp"},
            "load_balancer_quorum": {
                "addresses": [
                    {"ip": f"10.98.2.{m}", "port": 9090, "source_addresses": [f"10.98.2.20{m}", f"fd98:2::20{m}"]} for m in REPLICAS],
                "data_directory": f"{DATA}/lb-{n}",
            },
            "data_plane": {"pin_path": f"/sys/fs/bpf/{PREFIX[:-1]}"},
            "security": {
                "cluster_key": str(self.files / "replicas.key"), "api_token_file": str(self.files / "api-tokens"),
                "allowed_nodes": NODE_NETWORKS,
            },
        }
        tables = {**self.base, **{name: {**self.base.get(name, {}), **keys} for name, keys in own.items()}}
        tables["pools"] = [{"name": name, "addresses": addresses} for name, addresses in pools.items()]
        return ("" if "services" in tables else "services = []\n\n") + toml_tables(tables)

    def wait_until_ready(self) -> None:
        def statuses() -> list[int]:
            self.require_running()
            return [self.api(n).status_of("GET", "/readyz") for n in REPLICAS]

        becomes("/readyz of the replicas", statuses, [200] * len(REPLICAS), seconds=180, pause=0.2)

    def api(self, n: int = 1, caller: str = "admin") -> Api:
        return Api(f"lb-{n}", "127.0.0.1", 5555, self.tokens[caller])

    def get(self, path: str, n: int = 1) -> Json:
        """Reads what one replica has, which needs no leader."""
        return self.api(n).get(f"/api/v1/{path}{'&' if '?' in path else '?'}consistency=local")

    def send(self, method: str, path: str, body: Json = None) -> Json:
        return self.api().send(method, f"/api/v1/{path}", body)

    def set_pools(self, pools: Mapping[str, list[str]]) -> None:
        self.api().send("PUT", "/api/v1/config?wait=applied", self.configuration(1, pools), "application/toml")

    def leader(self) -> int:
        return replica_at(self.api().get("/api/v1/status")["raft"]["leader_address"])

    def holder(self, address: str, asked: int = 1) -> int | None:
        holders = {entry["address"]: entry.get("holder_address") for entry in self.get("addresses", asked)["addresses"]}
        return replica_at(holders[address]) if holders.get(address) else None

    def move(self, address: str, n: int) -> None:
        if self.holder(address) != n:
            self.send("PUT", f"addresses/{address}/holder", {"replica": f"10.98.2.{n}"})
        becomes(f"the holder of {address}", lambda: self.holder(address), n)

    def services(self, prefix: str = "") -> dict[str, Json]:
        return {service["name"]: service for service in self.get("services")["services"] if service["name"].startswith(prefix)}

    def assigned_addresses(self) -> set[str]:
        """Returns those of the pool "public"."""
        return {assignment["address"] for assignment in self.get("pools/public")["assignments"]}

    def findings(self, n: int) -> list[tuple[str, str | None]]:
        return [(finding["code"], finding.get("subject")) for finding in self.api(n).get("/api/v1/status")["findings"]]

    def new_findings(self, expected: set[str]) -> list[str]:
        """Returns the unexpected findings that have begun since the last call."""
        offsets, self.log_offsets = self.log_offsets, {n: self.log(n).stat().st_size for n in REPLICAS}
        return [line for n in REPLICAS for line in logged_findings(self.log(n), expected, offsets[n])]

    def last_index(self) -> int:
        return int(self.api().get("/api/v1/services?limit=1")["applied_index"])

    def events(self, after: int, kinds: str = "*") -> list[str]:
        """Leaves out node_fails_reset, which a timer writes long after an earlier case has made a node fail."""
        events = self.api().get(f"/api/v1/events?after={after}&kind={kinds}")["events"]
        return [f"{event['kind']} {event['subject']}: {event['cause']}" for event in events if event["kind"] != "node_fails_reset"]

    def shares(self, service: str, n: int = 1) -> dict[str, float] | None:
        """Returns each node's share of the new connections, or None while the replica's kernel has an older table."""
        ring = self.get(f"services/{service}/ring", n)
        if self.api(n).get("/api/v1/status")["data_plane"]["applied_index"] < ring["applied_index"]:
            return None
        return {share["node"]: share["share"] for share in ring["shares"] if share["slots"]}


def replica_at(address: str | None) -> int:
    if not address:
        raise OSError("there is no such replica at the moment")
    return int(address.partition(":")[0].rpartition(".")[2])


class Controllers(Program):
    """The instances of gale-kube for one cluster. They have only the shipped role and the token of their group."""

    def __init__(self, group: str, files: pathlib.Path, kubeconfig: pathlib.Path) -> None:
        super().__init__(f"gale-kube-{group}", files)
        self.file = files / f"{group}.toml"
        self.keys = {"kubeconfig": str(kubeconfig), "pools": ALLOWED_POOLS, "token_file": str(files / f"{group}.token")}
        self.file.write_text(toml_keys(self.keys))

    def command(self, n: int) -> list[object]:
        return [ROOT / "bin/gale-kube", "--config", self.file]

    def wait_for_first_write(self) -> None:
        def has_written() -> bool:
            self.require_running()
            return any("added node" in self.log(n).read_text() for n in REPLICAS)

        becomes(f"the first write of {self.name}", has_written, True, seconds=120)

    def restart(self, **keys: Json) -> None:
        with self.stopped():
            self.file.write_text(toml_keys(self.keys | keys))

    @contextlib.contextmanager
    def configured(self, **keys: Json) -> Iterator[None]:
        self.restart(**keys)
        try:
            yield
        finally:
            self.restart()

    def processor_seconds(self) -> float:
        """Returns what all instances together have used."""
        stats = (pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split() for process in self.processes.values())
        return sum(int(fields[11]) + int(fields[12]) for fields in stats) / os.sysconf("SC_CLK_TCK")

    def peak_megabytes(self) -> float:
        statuses = "".join(pathlib.Path(f"/proc/{process.pid}/status").read_text() for process in self.processes.values())
        return max(map(int, re.findall(r"VmHWM:\s*(\d+) kB", statuses))) * 1024 / 1e6
