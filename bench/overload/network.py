"""Three replicas, the two servers of the service "web", and a farm that answers for all other nodes."""

import pathlib
import shutil
import signal
import subprocess

from gale import TIMEOUT, cluster_key, with_share
from harness.checks import wait
from harness.configs import member, merged, replica_tables, toml_tables
from harness.machines import Machines
from harness.processes import Process
from harness.replicas import Replica

ADDRESS, PORT, FARM = "10.98.1.50", 8080, "10.98.64.0/18"
LOAD = pathlib.Path(".build/bench/wire/load").resolve()
REPLICAS = (1, 2, 3)


def address_of(node: int) -> str:
    return f"10.98.{64 + node // 250}.{1 + node % 250}"


def nodes(count: int, name: str = "n{}") -> str:
    return "".join(f'[[nodes]]\nname = "{name.format(n)}"\nip = "{address_of(n)}"\n' for n in range(count))


def service(port: int, keys: str = "") -> str:
    return f'[[services]]\nname = "s{port}"\naddresses = ["{ADDRESS}"]\nport = {port}\n{keys}\n'


def unchecked(port: int, keys: str = "") -> str:
    """Returns a service with two ports. A range has no default check."""
    return f'[[services]]\nname = "s{port}"\naddresses = ["{ADDRESS}"]\nport = "{port}-{port + 1}"\nprotocol = "udp"\n{keys}\n'


class Network(Machines):
    def __init__(self, prefix: str, data: pathlib.Path, binaries: pathlib.Path) -> None:
        super().__init__(prefix)
        self.data, self.binaries = data, binaries
        self.processes: list[Process] = []
        self.replicas: dict[int, Replica] = {}
        self.key: pathlib.Path | None = None
        self.quorum: dict[str, str] = {}  # further keys of that table

    def run(self, namespace: str, log: str, *command: object, nice: int = -10) -> Process:
        self.processes.append(self.launch(namespace, self.data / f"{log}.log", *with_share(nice), *command))
        return self.processes[-1]

    def file(self, replica: int, definitions: str, name: str = "lb") -> pathlib.Path:
        members = [member(f"10.98.2.{n}") for n in REPLICAS]
        tables = merged(replica_tables(members, self.data / f"lb-{replica}", self.pins / str(replica), self.key, **self.quorum), {
            "public_interface": {"failover": "arp"},
            "data_plane": {"xdp_mode": "tc", "source_addresses": [f"10.98.2.5{replica}"]},
            "security": {"allowed_nodes": ["10.98.0.0/16"]},
        })
        web = "".join(f'[[nodes]]\nname = "web-{n}"\nip = "10.98.2.1{n}"\nservices = ["s{PORT}"]\n' for n in (1, 2))
        path = self.data / "new.toml"
        path.write_text(toml_tables(tables) + service(PORT, 'nodes = ["web-*"]\ncheck.type = "http"') + web + definitions)
        return path.replace(self.data / f"{name}-{replica}.toml")

    def start(self, definitions: str, has_key: bool = True) -> None:
        self.data.mkdir()
        self.key = cluster_key(self.binaries, self.data) if has_key else None
        self.boot(definitions)

    def boot(self, definitions: str) -> None:
        self.start_servers()
        for n in REPLICAS:
            self.replicas[n] = Replica(self, f"lb-{n}", self.file(n, definitions), self.data / f"lb-{n}.log", self.binaries, with_share())
            self.processes.append(self.replicas[n])
        wait("the cluster serves with all nodes", lambda: self.serves(definitions.count("[[nodes]]")), TIMEOUT, pause=0.5)

    def start_servers(self) -> None:
        subprocess.run(["ip", "route", "replace", "local", FARM, "dev", "lo"], check=True)
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=farm -keyout key -out certificate".split(),
            cwd=self.data, check=True, capture_output=True)
        temporary = " ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.data / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid pid; error_log stderr crit; events {{ worker_connections 16000; }}
            http {{ access_log off; {temporary}
                server {{ listen 80 backlog=4096; listen 3001-3300; listen 443 ssl; return 200;
                    ssl_protocols TLSv1.3; ssl_certificate certificate; ssl_certificate_key key; }} }}""")
        self.run("node-3", "servers", "nginx", "-e", "stderr", "-p", self.data, "-c", "nginx.conf", nice=-20)  # hundreds of servers
        for n in (1, 2):
            self.run(f"node-{n}", "servers", LOAD, "serve", f"10.98.2.1{n}", PORT, 5001)

    def serves(self, more_nodes: int = 0) -> bool:
        """Whether all replicas are ready, one has the address, and at least so many nodes of the farm are routable."""
        return (all(replica.is_ready() and replica.count_nodes("routable") >= more_nodes + 2 for replica in self.replicas.values())
                and any(f" {ADDRESS}/" in self.on(f"lb-{n}", "ip", "address") for n in REPLICAS))

    def count(self, state: str) -> int:
        return self.replicas[1].count_nodes(state)

    def leader(self) -> int:
        def leaders() -> list[int]:
            return [n for n, replica in self.replicas.items() if replica.status().get("raft", {}).get("role") == "leader"]

        return wait("a replica leads", leaders, TIMEOUT)[0]

    def term(self) -> int:
        return int(wait("the leader answers", lambda: self.replicas[self.leader()].status(), TIMEOUT)["raft"]["term"])

    def expired_leases(self) -> int:
        return sum((self.data / f"lb-{n}.log").read_text().count("has expired: no leader") for n in REPLICAS)

    def apply(self, definitions: str) -> None:
        leader = self.leader()
        command = self.binaries / "galectl", "apply", self.file(leader, definitions, "applied"), "--timeout", "60s"
        if self.run(f"lb-{leader}", "galectl", *command).wait():
            raise SystemExit(f"bench overload: galectl apply failed; see {self.data}")

    def reload(self, definitions: str) -> None:
        """Replaces the files of all replicas, and reloads them at once."""
        for n, replica in self.replicas.items():
            self.file(n, definitions)
            replica.send_signal(signal.SIGHUP)

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        for n in self.replicas:
            self.on(f"lb-{n}", self.binaries / "gale-lb", "--config", self.file(n, ""), "--detach")
        shutil.rmtree(self.pins, ignore_errors=True)
