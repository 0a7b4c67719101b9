"""GaleLB: three replicas, and for each cluster a gale-kube beside each replica."""

import contextlib
import pathlib
import re
import secrets
import signal
from collections.abc import Iterable, Iterator, Mapping

from harness import BIN
from harness.checks import becomes
from harness.configs import member, merged, replica_tables, toml_keys, toml_tables
from harness.keys import create_key, write_secret
from harness.processes import Process
from harness.replicas import Replica, logged_findings
from harness.rest import Api, Json
from network import PREFIX, REPLICAS, network

POOLS = {
    "public": ["10.98.9.1-10.98.9.230", "fd98:9::100/120"],
    "small": ["10.98.9.241-10.98.9.242"],
    "foreign": ["10.98.9.250"],  # no cluster's token may use it
}
DATA = f"/dev/shm/{PREFIX}data"  # a disk that compilers use may take seconds for a sync
GROUPS = ("prod", "staging")
ALLOWED_POOLS = ["public", "small"]
NODE_NETWORKS = ["10.98.2.0/24", "fd98:2::/64", "10.98.4.0/24"]  # the last one is for a node on another segment


class Program:
    """Runs once on each replica's machine."""

    def __init__(self, name: str, files: pathlib.Path) -> None:
        self.name = name
        self.files = files
        self.processes: dict[int, Process] = {}

    def launch(self, n: int) -> Process:
        raise NotImplementedError

    def log(self, n: int) -> pathlib.Path:
        return self.files / f"{self.name}-{n}.log"

    def start(self) -> None:
        """Starts the instances that are stopped."""
        for n in set(REPLICAS) - set(self.processes):
            self.processes[n] = self.launch(n)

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
        for process in self.processes.values():
            process.require_running()


class Replicas(Program):
    """They have failover by ARP, copies of connections, a key, tokens and pools. All else has its default, or comes from a base file."""

    group = "prod"  # of the first cluster's gale-kube

    def __init__(self, files: pathlib.Path, base: Mapping[str, Json], one_file: bool) -> None:
        super().__init__("gale-lb", files)
        self.base = base
        self.one_file = one_file
        self.may_raise_priority = True
        self.log_offsets = dict.fromkeys(REPLICAS, 0)
        self.tokens = {name: secrets.token_hex(16) for name in ("admin", *GROUPS)}

    def launch(self, n: int) -> Process:
        if self.one_file:
            # Each replica sees its own data at the path in the first one's file.
            mount = f'mkdir -p {DATA}/lb-1 {DATA}/lb-{n} && mount --bind {DATA}/lb-{n} {DATA}/lb-1 && exec "$@"'
            file, wrapper = "lb-1.toml", ["unshare", "--mount", "sh", "-c", mount, "sh"]
        else:
            # gale-lb keeps any nice value but 0.
            file, wrapper = f"lb-{n}.toml", [] if self.may_raise_priority else ["nice", "-n", "-1"]
        return Replica(network, f"lb-{n}", self.files / file, self.log(n), wrapper=wrapper, start_new_session=True)

    def write_files(self) -> None:
        create_key(self.files / "replicas.key")
        lines = [f"group:{group} pools:{','.join(ALLOWED_POOLS)} {self.tokens[group]}" for group in GROUPS]
        write_secret(self.files / "api-tokens", "\n".join([f"order {self.tokens['admin']}", *lines]))
        for name, token in self.tokens.items():
            write_secret(self.files / f"{name}.token", token)
        for n in REPLICAS:
            (self.files / f"lb-{n}.toml").write_text(self.configuration(n, POOLS))

    def configuration(self, n: int, pools: Mapping[str, list[str]]) -> str:
        members = [member(f"10.98.2.{m}", source_addresses=[f"10.98.2.20{m}", f"fd98:2::20{m}"]) for m in REPLICAS]
        tables = merged(self.base, replica_tables(members, f"{DATA}/lb-{n}", network.pins, self.files / "replicas.key"), {
            "public_interface": {"failover": "arp"},
            "security": {"api_token_file": self.files / "api-tokens", "allowed_nodes": NODE_NETWORKS},
            "pools": [{"name": name, "addresses": addresses} for name, addresses in pools.items()],
        })
        return ("" if "services" in tables else "services = []\n\n") + toml_tables(tables)

    def wait_until_ready(self) -> None:
        def statuses() -> list[int]:
            self.require_running()
            return [self.api(n).status_of("GET", "/readyz") for n in REPLICAS]

        becomes("/readyz of the replicas", statuses, [200] * len(REPLICAS), seconds=180, pause=0.2)

    def api(self, n: int = 1, caller: str = "admin") -> Api:
        return network.api(f"lb-{n}", token=self.tokens[caller])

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

    def wait_for_controller(self) -> None:
        """A gale-kube reports only 2 s after its start. Until then, controller_silent can begin, and would fail the next case."""
        path = f"/api/v1/groups/{self.group}/controller"
        for n in REPLICAS:
            becomes(f"gale-kube, as lb-{n} sees it", lambda: self.api(n).get(path)["state"], "following")
            becomes(f"controller_silent on lb-{n}", lambda: ("controller_silent", self.group) in self.findings(n), False)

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

    def command(self) -> list[object]:
        return [BIN / "gale-kube", "--config", self.file]

    def launch(self, n: int) -> Process:
        return network.start(f"lb-{n}", self.log(n), *self.command())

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
        return sum(process.cpu() for process in self.processes.values())

    def peak_megabytes(self) -> float:
        return max(process.resident("VmHWM") for process in self.processes.values()) * 2**20 / 1e6
