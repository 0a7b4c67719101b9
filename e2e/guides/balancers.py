"""The two sides of a comparison: three replicas of GaleLB, and HAProxy."""

import csv
import json
import pathlib
import re
import socket
import time

from harness import BIN
from harness.checks import wait
from harness.configs import member, toml_value
from harness.keys import create_key
from harness.replicas import Replica
from harness.rest import Json
from lab import OWN_VALUES, Lab

OTHERS = pathlib.Path(__file__).parent / "others"
Endpoint = tuple[str, int]


def seconds(duration: str) -> float:
    units = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
    return sum(int(number) * units[unit] for number, unit in re.findall(r"(\d+)(ms|s|m|h)", duration))


class Balancer:
    """Runs on the machines lb-N with these numbers."""

    def __init__(self, lab: Lab, name: str, machines: tuple[int, ...]) -> None:
        self.lab, self.name, self.machines = lab, name, machines
        self.private = [self.address(n) for n in machines]

    def machine(self, n: int) -> str:
        return f"lb-{n}"

    def address(self, n: int) -> str:
        return f"10.98.2.{n}"

    @property
    def public(self) -> list[str]:
        return [f"10.98.1.{n}" for n in self.machines]

    def in_use(self, port: int, machine: int) -> set[Endpoint]:
        """Returns the servers to which a machine sends new TCP connections of a port."""
        raise NotImplementedError

    def addresses_in_use(self, port: int) -> set[str]:
        """Returns the addresses of the servers that any machine uses."""
        return {address for n in self.machines for address, _ in self.in_use(port, n)}

    def wait_for(self, port: int, *servers: str) -> None:
        wait(f"{self.name} uses {', '.join(servers)} for port {port}",
             lambda: all({address for address, _ in self.in_use(port, n)} == set(servers) for n in self.machines))


class Gale(Balancer):
    def __init__(self, lab: Lab, config: pathlib.Path) -> None:
        super().__init__(lab, "GaleLB", (1, 2, 3))
        self.config = config
        self.expected_findings: set[str] = set()

    def in_own_network(self) -> str:
        text = self.config.read_text()
        for example, own in OWN_VALUES.items():
            text = text.replace(example, own)
        return text.replace('allow = ["10.98.2.0/24"]', 'allow = ["10.98.0.0/16"]')  # with the public network

    def configuration(self) -> str:
        """Leaves out the moving addresses of the examples, so that clients can call each replica at its own address."""
        replicas = toml_value([member(address) for address in self.private])
        text = re.sub(r'failover = "arp"\n|addresses = \["10.98.2.50"]\n|, source_addresses = \[.*?]', "", self.in_own_network())
        for pattern, value in (
                (r'^(net_interface_private *= *)".*?"', '"priv"'),
                (r'^(net_interface_public *= *)".*?"', '"pub"'),
                (r"^(addresses *= *)\[\s*\{[^]]*]", replicas)):
            text = re.sub(pattern, rf"\g<1>{value}", text, flags=re.MULTILINE)
        return text

    def start(self) -> None:
        file = self.lab.install("/etc/gale-lb/lb.toml", self.configuration())
        create_key(file.with_name("cluster.key"))
        # Each replica has the default directories to itself, and a session of its own, as with systemd.
        mounts = 'mount -t tmpfs data /var/lib && mount -t bpf bpf /sys/fs/bpf && exec "$@"'
        wrapper = ("setsid", "unshare", "--mount", "sh", "-c", mounts, "sh")
        replicas = [
            Replica(self.lab, self.machine(n), file, self.lab.logs / f"lb-{n}.log", wrapper=wrapper, cwd=self.lab.data)
            for n in self.machines]
        wait("all replicas are ready", lambda: [replica.is_ready() for replica in replicas] == [True] * len(replicas))

    def get(self, path: str, machine: int | None = None) -> Json:
        return self.lab.api(self.machine(machine or self.machines[0]), timeout=10).get(f"/api/v1/{path}?consistency=local")

    def service(self, port: int, protocol: str = "tcp") -> Json:
        for service in self.get("services")["services"]:
            if (service["port"], service["protocol"]) == (port, protocol):
                return service
        raise OSError(f"no service has {protocol} port {port}")

    def in_use(self, port: int, machine: int, protocol: str = "tcp") -> set[Endpoint]:
        shares = self.get(f"services/{self.service(port, protocol)['name']}/ring", machine)["shares"]
        names = {share["node"] for share in shares if share["slots"]}
        return {(node["address"], node["port"]) for node in self.get("nodes", machine)["nodes"] if node["id"] in names}

    def check_interval(self, port: int) -> float:
        return seconds(self.service(port)["check"]["interval"])

    def time_to_notice(self, port: int) -> float:
        """Returns the longest time that the check of a service needs to fail, plus a second for the replicas to agree."""
        check = self.service(port)["check"]
        return max(seconds(check["interval"]), seconds(check["timeout"])) * int(check["fall"]) + seconds(check["timeout"]) + 1

    def wait_until_healthy(self) -> None:
        """Findings about nodes appear after 2 s, so their absence says nothing before that."""
        time.sleep(4)
        wait("the cluster has only notes", lambda: str(self.get("status")["health"]["state"]) == "ok")
        wait("the status counts no node as failing", lambda: "failing a check" not in self.galectl("status"))

    def wait_for_finding(self, code: str, server: str) -> None:
        """Returns when the finding has lasted for longer than a failed check would need to take the server out."""
        self.expected_findings.add(code)
        wait(f"{server} has the finding {code}",
             lambda: any((each["code"], each["node"]) == (code, server) for each in self.get("status")["findings"]))
        time.sleep(3)

    def galectl(self, *command: str) -> str:
        return self.lab.on(self.machine(1), BIN / "galectl", *command)

    def save_state(self) -> None:
        for path in ("status", "nodes", "services", "events"):
            try:
                text = json.dumps(self.get(path), indent=1)
            except OSError as error:
                text = json.dumps(str(error))
            (self.lab.logs / f"{path}.json").write_text(text)


class HAProxy(Balancer):
    def __init__(self, lab: Lab, guide: str, machines: tuple[int, ...] = (4,), name: str = "HAProxy") -> None:
        super().__init__(lab, name, machines)
        self.config = OTHERS / f"{guide}.cfg"

    def start(self) -> None:
        peers = "peers balancers\n" + "".join(f"    peer lb-{n} {self.address(n)}:10000\n" for n in self.machines)
        for n in self.machines:
            settings = f"global\n    stats socket {self.lab.data}/haproxy-{n}.sock level admin\n    maxconn 1000\n"
            own = self.lab.install(f"haproxy-{n}.cfg", settings + peers)
            self.lab.start(self.machine(n), f"haproxy-{n}", "haproxy", "-db", "-L", f"lb-{n}", "-f", own, "-f", self.config)

    def in_use(self, port: int, machine: int) -> set[Endpoint]:
        """Does not know of stick tables."""
        section = re.findall(rf"^listen (\S+)\n +bind \S*:{port}$", self.config.read_text(), re.MULTILINE)[0]
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(f"{self.lab.data}/haproxy-{machine}.sock")
            connection.sendall(b"show stat -1 4 -1\n")
            with connection.makefile() as answer:
                rows = [row for row in csv.DictReader(answer) if row["# pxname"] == section and row["status"].startswith("UP")]
        active = [row for row in rows if row["act"] == "1"] or rows[:1]
        return {(address, int(number)) for address, _, number in (row["addr"].rpartition(":") for row in active)}
