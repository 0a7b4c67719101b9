"""GaleLB, and HAProxy with keepalived, each with its defaults or tuned."""

import abc
import csv
import dataclasses
import os
import pathlib
import shutil
import signal

from gale import TIMEOUT, cluster_key, with_share
from harness.checks import Failed, expect, wait
from harness.configs import Tables, member, merged, replica_tables, toml_tables, toml_value
from harness.keys import create_token, write_secret
from harness.processes import Process
from harness.replicas import Replica
from harness.rest import Json
from recovery.network import GROUP_SIZE, KINDS, PRIVATE, PUBLIC, Group, Network

CHECK_TIMES = {"interval": "2s", "timeout": "1s"}  # of both tuned products
FAILS_TO_RESET = 3  # five would blacklist a node
STATS_PORT = 8404


@dataclasses.dataclass(frozen=True)
class Service:
    name: str
    address: str
    port: int
    group: Group


class Contender(abc.ABC):
    def __init__(self, name: str, network: Network, balancers: int) -> None:
        self.name, self.network, self.is_tuned = name, network, name.endswith("-tuned")
        self.machines = network.reserve_balancers(balancers)
        self.address = network.address(PUBLIC, 50 + self.machines[0])
        self.data = network.data / name
        self.data.mkdir()
        self.services: list[Service] = []

    @abc.abstractmethod
    def settings(self) -> list[str]:
        """Returns all that differs from the defaults, except for addresses, names and paths."""

    @abc.abstractmethod
    def start(self) -> None: ...

    @abc.abstractmethod
    def stop_balancer(self, n: int) -> None:
        """Asks the programs of a machine to end."""

    @abc.abstractmethod
    def start_balancer(self, n: int) -> None:
        """Starts the programs of a machine, once the former ones have ended."""

    @abc.abstractmethod
    def holders(self) -> list[int]: ...

    @abc.abstractmethod
    def other(self) -> int:
        """Returns the machine without the address whose loss matters most."""

    @abc.abstractmethod
    def problems(self) -> list[str]:
        """Returns what has not recovered from the last fault."""

    def forget_failures(self) -> None:
        """Keeps the faults of earlier situations from adding up."""

    def is_placed(self, leads: bool) -> bool:
        """Whether one machine has the address. If the product has a leader, the argument says whether it must be that one."""
        return len(self.holders()) == 1

    def place(self, leads: bool) -> None:
        """Begins to make is_placed() true."""

    def unserved(self) -> list[str]:
        return [f"not all nodes of {service.name} answer the client" for service in self.services if not self.reaches_all(service)]

    def reaches_all(self, service: Service) -> bool:
        client, nodes = self.network.api("client", service.address, service.port, timeout=1), set()
        for _ in range(50):
            nodes.add(client.get("/"))
            if len(nodes) == GROUP_SIZE:
                return True
        return False


class Gale(Contender):
    def __init__(self, name: str, network: Network, programs: pathlib.Path, hook: str) -> None:
        super().__init__(name, network, 3)
        self.programs, self.hook = programs, hook
        self.services = [Service(f"{name} {kind}", self.address, kind.port, network.reserve_group(kind)) for kind in KINDS]
        self.replicas: dict[int, Replica] = {}
        self.agents: list[Process] = []
        times = CHECK_TIMES if self.is_tuned else {}
        self.check = {"type": "http", "path": "/", **times}
        self.node_changes: Tables = {"health_check": times} if times else {}
        self.changes: Tables = merged(
            {"public_interface": {"failover": "arp"}},
            {"data_plane": {"xdp_mode": "native"}} if hook == "xdp" else {},
            {"load_balancer_quorum": {"failover_time": "200ms"}} if self.is_tuned else {})

    def settings(self) -> list[str]:
        def lines(file: str, tables: Tables) -> list[str]:
            return [f"{file}: {table}.{key} = {toml_value(value)}" for table, keys in tables.items() for key, value in keys.items()]

        return [
            *lines("lb.toml", merged(self.changes, {"services": {"check": self.check}})),
            "lb.toml: a source address for each replica", *lines("node.toml", self.node_changes),
            'with L2: services.forwarding = "l2" in lb.toml, and forwarding.mode = "l2" in node.toml']

    def source_address(self, n: int) -> str:
        return self.network.address(PRIVATE, 50 + n)

    def start(self) -> None:
        key = cluster_key(self.programs, self.data)
        members = [member(f"10.98.2.{n}", source_addresses=[self.source_address(n)]) for n in self.machines]
        for n in self.machines:
            tables = replica_tables(members, self.data / f"lb-{n}", self.network.pins / str(n), key)
            (self.data / f"lb-{n}.toml").write_text(toml_tables(merged(tables, self.changes, self.definitions())))
            self.start_balancer(n)
        wait(f"the replicas of {self.name} are ready", lambda: all(each.is_ready() for each in self.replicas.values()), 3 * TIMEOUT)
        modes = {each["mode"] for each in self.read("status")["data_plane"]["interfaces"] if each["name"] == "pub"}
        expect(f"the hook of {self.name}", modes, {"native" if self.hook == "xdp" else "tc"})
        security: Tables = {}
        if key:
            security = {"security": {"node_token_file": self.data / "node.token"}}
            write_secret(self.data / "node.token", create_token(self.network, f"lb-{self.machines[0]}", "node", self.programs))
        for service in self.services:
            for n in service.group.nodes:
                self.start_node(n, service, security)

    def definitions(self) -> Tables:
        services, nodes = [], []
        for service in self.services:
            kind, name = service.group.kind, f"port-{service.port}"
            services.append(
                {"name": name, "addresses": [self.address], "port": service.port, "forwarding": kind.forwarding, "check": self.check})
            if kind.is_static:
                nodes += [{"name": f"node-{n}", "ip": self.network.node_address(n), "services": [name]} for n in service.group.nodes]
        return {"services": services, "nodes": nodes}

    def start_node(self, n: int, service: Service, security: Tables) -> None:
        is_direct = service.group.kind.forwarding == "l2"
        if service.group.kind.is_static:
            if is_direct:
                self.network.ip(f"node-{n}", f"address add {self.address} dev lo")
            return
        file = self.data / f"node-{n}.toml"
        file.write_text(toml_tables(merged(security, self.node_changes, {"forwarding": {"mode": "l2"}} if is_direct else {}, {
            "node": {"name": f"node-{n}", "services": [f"port-{service.port}"]},
            "load_balancer": {"addresses": [{"ip": self.network.address(PRIVATE, replica)} for replica in self.machines]}})))
        self.agents.append(self.network.run(f"node-{n}", self.programs / "gale-node", "--config", file))

    def stop_balancer(self, n: int) -> None:
        self.replicas[n].terminate()

    def start_balancer(self, n: int) -> None:
        if n in self.replicas:
            self.replicas[n].wait(TIMEOUT)
        log = self.network.data / f"lb-{n}.log"
        self.replicas[n] = Replica(self.network, f"lb-{n}", self.data / f"lb-{n}.toml", log, self.programs, with_share())

    def read(self, path: str) -> dict[str, Json]:
        return wait(f"{self.name} answers for {path}", lambda: self.replicas[self.machines[0]].read(path), TIMEOUT)

    def galectl(self, *arguments: object) -> Process:
        command = self.network.launch(f"lb-{self.machines[0]}", self.data / "galectl.log", self.programs / "galectl", *arguments)
        command.wait()
        return command

    def addresses_of(self, n: int) -> set[str]:
        return {one["address"] for one in self.replicas[n].read("addresses?consistency=local").get("addresses", []) if one["is_here"]}

    def holders(self) -> list[int]:
        return [n for n in self.machines if self.address in self.addresses_of(n)]

    def leader(self) -> int:
        def leaders() -> list[int]:
            return [n for n, replica in self.replicas.items() if replica.status().get("raft", {}).get("role") == "leader"]

        return wait(f"a replica of {self.name} leads", leaders, TIMEOUT)[0]

    def other(self) -> int:
        return self.leader()

    def problems(self) -> list[str]:
        for agent in self.agents:
            agent.require_running()
        found = [f"lb-{n} is not ready" for n, replica in self.replicas.items() if not replica.is_ready()]
        found += [f"lb-{n} lacks its source address" for n in self.machines if self.source_address(n) not in self.addresses_of(n)]
        for service in self.services:
            for node in self.read(f"services/port-{service.port}/nodes")["nodes"]:
                if node["state"] != "active" or any(check["outcome"] != "passed" for check in node["checks"]):
                    found.append(f"{node['id']} is {node['state']}, with the checks {node['checks']}")
        counts = self.read("status")["nodes"]
        if counts["routable"] - counts["suspect"] < GROUP_SIZE * len(self.services):
            found.append(f"the nodes are {counts}")
        return found

    def forget_failures(self) -> None:
        for node in self.read("nodes")["nodes"]:
            if node["fails"] >= FAILS_TO_RESET:
                # The end of a ban resets the count.
                for command in (("ban", node["id"], "--force"), ("unban", node["id"])):
                    if self.galectl(*command).returncode:
                        raise Failed(f"galectl {' '.join(command)}; see {self.data / 'galectl.log'}")

    def is_placed(self, leads: bool) -> bool:
        holders = self.holders()
        return len(holders) == 1 and (holders[0] == self.leader()) == leads

    def place(self, leads: bool) -> None:
        # A replica that has just returned may be refused. The caller then tries again.
        leader = self.leader()
        self.galectl("addresses", "move", self.address, f"10.98.2.{next(n for n in self.machines if (n == leader) == leads)}")


HAPROXY = """
global
    maxconn 2000
defaults
{defaults}
frontend stats
    mode http
    bind 127.0.0.1:{stats_port}
    stats uri /stats
    monitor-uri /
    monitor fail if {{ nbsrv(tcp) lt 1 }}
"""
HAPROXY_COMMON = ["mode tcp", "balance roundrobin", "option httpchk GET /", "timeout client 50s", "timeout server 50s"]
HAPROXY_DEFAULT = ["timeout connect 5s"]
HAPROXY_TUNED = [
    "timeout connect 200ms", "retries 3", "option redispatch 1", f"timeout check {CHECK_TIMES['timeout']}",
    f"default-server inter {CHECK_TIMES['interval']} fastinter 250ms downinter 500ms observe layer4 error-limit 3 on-error mark-down"]
HAPROXY_HTTP = ["mode http", "timeout server 500ms", "retry-on all-retryable-errors"]

KEEPALIVED = """
global_defs {{
    script_user root
}}
{script}
vrrp_instance service {{
    state BACKUP
    interface pub
    virtual_router_id {id}
    priority {priority}
    virtual_ipaddress {{
        {address} dev pub
    }}
{instance}
}}
"""
KEEPALIVED_COMMON = ["version 3", "nopreempt"]
KEEPALIVED_TUNED = ["advert_int 0.1", "track_interface { priv }", "track_script { nodes }"]
KEEPALIVED_SCRIPT = ["interval 1", "fall 1", "rise 1"]
# When keepalived stops, it signals the process group of its script. If that has just ended, the signal can go to process 1.
OWN_PROCESS_IDS = ["unshare", "--pid", "--fork", "--kill-child"]


def block(lines: list[str]) -> str:
    """keepalived needs the content of braces on lines of its own."""
    return "".join(f"    {line}\n" for line in lines).replace("{ ", "{\n        ").replace(" }", "\n    }")


class Pair(Contender):
    def __init__(self, name: str, network: Network) -> None:
        super().__init__(name, network, 2)
        group = network.reserve_group(KINDS[0])
        self.services = [Service(name, self.address, 80, group)]
        if self.is_tuned:
            self.services.append(Service(f"{name} http", self.address, 81, group))
        self.defaults = HAPROXY_COMMON + (HAPROXY_TUNED if self.is_tuned else HAPROXY_DEFAULT)
        self.instance = KEEPALIVED_COMMON + (KEEPALIVED_TUNED if self.is_tuned else [])
        self.haproxy: dict[int, Process] = {}
        self.keepalived: dict[int, Process] = {}

    def settings(self) -> list[str]:
        lines = [f"HAProxy: {line}" for line in ("maxconn 2000", *self.defaults)] + [f"keepalived: {line}" for line in self.instance]
        if self.is_tuned:
            lines.append(f"keepalived's script asks whether HAProxy has a node: {', '.join(KEEPALIVED_SCRIPT)}")
            lines.append(f"HAProxy, only in the service http: {', '.join(HAPROXY_HTTP)}")
        return lines

    def start(self) -> None:
        text = HAPROXY.format(defaults=block(self.defaults), stats_port=STATS_PORT)
        modes: dict[str, list[str]] = {"tcp": [], "http": HAPROXY_HTTP}
        for service, (name, lines) in zip(self.services, modes.items()):
            group = service.group
            servers = [f"server node-{n} {self.network.node_address(n)}:{group.kind.port} check" for n in group.nodes]
            text += f"listen {name}\n" + block([f"bind {'*' if self.network.version == 4 else '::'}:{service.port}", *lines, *servers])
        (self.data / "haproxy.cfg").write_text(text)
        script = ""
        if self.is_tuned:
            if not (curl := shutil.which("curl")):
                raise Failed("keepalived's script needs curl")
            command = f'script "{curl} -fs --noproxy 127.0.0.1 -m 1 http://127.0.0.1:{STATS_PORT}/"'
            script = f"vrrp_script nodes {{\n{block([command, *KEEPALIVED_SCRIPT])}}}"
        address = f"{self.address}/{24 if self.network.version == 4 else 64}"
        for n in self.machines:
            (self.data / f"keepalived-{n}.conf").write_text(
                KEEPALIVED.format(script=script, id=self.machines[0], priority=100 + n, address=address, instance=block(self.instance)))
            self.start_balancer(n)

    def stop_balancer(self, n: int) -> None:
        os.killpg(self.keepalived[n].pid, signal.SIGTERM)  # unshare passes no signal on

    def start_balancer(self, n: int) -> None:
        if n in self.keepalived:
            self.keepalived[n].wait(TIMEOUT)
            self.haproxy[n].stop()
        file = self.data / f"keepalived-{n}.conf"
        self.haproxy[n] = self.network.run(f"lb-{n}", "haproxy", "-db", "-f", self.data / "haproxy.cfg")
        self.keepalived[n] = self.network.run(
            f"lb-{n}", *OWN_PROCESS_IDS, "keepalived", "--vrrp", "--dont-fork", "--log-console", "--no-syslog", "-f", file,
            "-p", f"{file}.pid", "-r", f"{file}.vrrp")

    def holders(self) -> list[int]:
        return [n for n in self.machines if f" {self.address}/" in self.network.on(f"lb-{n}", "ip", "address", "show", "dev", "pub")]

    def other(self) -> int:
        holders = self.holders()
        return next(n for n in self.machines if n not in holders)

    def problems(self) -> list[str]:
        found = []
        for n in self.machines:
            self.haproxy[n].require_running()
            self.keepalived[n].require_running()
            rows = csv.DictReader(self.network.api(f"lb-{n}", port=STATS_PORT, timeout=2).get("/stats;csv").splitlines())
            servers = [row for row in rows if row["svname"].startswith("node-")]
            found += [f"{row['svname']} is {row['status']} on lb-{n}" for row in servers if row["status"] != "UP"]
            # keepalived logs each change of its state. A machine in FAULT would not take the address.
            states = [line for line in self.keepalived[n].log.read_text().splitlines() if "(service) Entering" in line]
            if not states or "FAULT" in states[-1]:
                found.append(f"keepalived on lb-{n} is not ready")
        return found
