"""Three replicas, the two servers of the service "web", and a farm that answers for all other nodes."""

import pathlib
import shutil
import signal
import subprocess

from gale import Process, create_key, is_ready, output_in, status, wait

ADDRESS, PORT, FARM = "10.98.1.50", 8080, "10.98.64.0/18"
LOAD = pathlib.Path(".build/bench/wire/load").resolve()
REPLICAS = (1, 2, 3)

# Gives a session the nice value $0. The programs stand for different machines, so that none should starve the others.
WITH_SHARE = '[ ! -e /proc/self/autogroup ] || echo "$0" >/proc/self/autogroup; exec nice -n "$0" "$@"'


def address_of(node: int) -> str:
    return f"10.98.{64 + node // 250}.{1 + node % 250}"


def nodes(count: int, name: str = "n{}") -> str:
    return "".join(f'[[nodes]]\nname = "{name.format(n)}"\nip = "{address_of(n)}"\n' for n in range(count))


def service(port: int, keys: str = "") -> str:
    return f'[[services]]\nname = "s{port}"\naddresses = ["{ADDRESS}"]\nport = {port}\n{keys}\n'


class Network:
    def __init__(self, prefix: str, data: pathlib.Path, binaries: pathlib.Path) -> None:
        self.prefix, self.data, self.binaries = prefix, data, binaries
        self.processes: list[Process] = []
        self.replicas: dict[int, Process] = {}
        self.key = ""  # its line in the files
        self.quorum = ""  # further keys of load_balancer_quorum, each followed by a comma
        self.pins = pathlib.Path("/sys/fs/bpf", prefix[:-1])

    def run(self, namespace: str, log: str, *command: object, nice: int = -10) -> Process:
        self.processes.append(Process(self.prefix, namespace, self.data / f"{log}.log", "setsid", "sh", "-c", WITH_SHARE, nice, *command))
        return self.processes[-1]

    def file(self, replica: int, definitions: str, name: str = "lb") -> pathlib.Path:
        peers = ", ".join(f'{{ ip = "10.98.2.{n}", port = 9090 }}' for n in REPLICAS)
        web = "".join(f'[[nodes]]\nname = "web-{n}"\nip = "10.98.2.1{n}"\nservices = ["s{PORT}"]\n' for n in (1, 2))
        path = self.data / "new.toml"
        path.write_text(self.key + f"""
            private_interface.net_interface_private = "priv"
            public_interface = {{ net_interface_public = "pub", failover = "arp" }}
            load_balancer_quorum = {{ {self.quorum} data_directory = "{self.data}/lb-{replica}", addresses = [{peers}] }}
            data_plane = {{ xdp_mode = "tc", pin_path = "{self.pins}/{replica}", source_addresses = ["10.98.2.5{replica}"] }}
            security.allowed_nodes = ["10.98.0.0/16"]
            """ + service(PORT, 'nodes = ["web-*"]\ncheck.type = "http"') + web + definitions)
        return path.replace(self.data / f"{name}-{replica}.toml")

    def start(self, definitions: str, has_key: bool = True) -> None:
        self.data.mkdir()
        self.key = create_key(self.binaries, self.data) if has_key else ""
        self.boot(definitions)

    def boot(self, definitions: str) -> None:
        self.start_servers()
        for n in REPLICAS:
            self.replicas[n] = self.run(f"lb-{n}", f"lb-{n}", self.binaries / "gale-lb", "--config", self.file(n, definitions))
        wait(lambda: self.serves(definitions.count("[[nodes]]")), "the cluster did not serve with all nodes", pause=0.5)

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
        return (all(is_ready(self.prefix, n) and self.count("routable", n) >= more_nodes + 2 for n in REPLICAS)
                and any(f" {ADDRESS}/" in output_in(self.prefix, f"lb-{n}", "ip", "address") for n in REPLICAS))

    def count(self, state: str, replica: int = 1) -> int:
        return int(status(self.prefix, replica).get("nodes", {}).get(state, 0))

    def leader(self) -> int:
        return int(wait(
            lambda: [n for n in REPLICAS if status(self.prefix, n).get("raft", {}).get("role") == "leader"], "no replica led")[0])

    def term(self) -> int:
        return int(wait(lambda: status(self.prefix, self.leader()), "the leader did not answer")["raft"]["term"])

    def expired_leases(self) -> int:
        return sum((self.data / f"lb-{n}.log").read_text().count("has expired: no leader") for n in REPLICAS)

    def apply(self, definitions: str) -> None:
        leader = self.leader()
        command = self.binaries / "galectl", "apply", self.file(leader, definitions, "applied"), "--timeout", "60s"
        if self.run(f"lb-{leader}", "galectl", *command).child.wait():
            raise SystemExit(f"bench overload: galectl apply failed; see {self.data}")

    def reload(self, definitions: str) -> None:
        """Replaces the files of all replicas, and reloads them at once."""
        for n, replica in self.replicas.items():
            self.file(n, definitions)
            replica.child.send_signal(signal.SIGHUP)

    def stop(self) -> None:
        for process in self.processes:
            process.child.kill()
            process.child.wait()
        for n in self.replicas:
            output_in(self.prefix, f"lb-{n}", self.binaries / "gale-lb", "--config", self.file(n, ""), "--detach")
        shutil.rmtree(self.pins, ignore_errors=True)
