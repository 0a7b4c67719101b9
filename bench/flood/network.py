"""The network of one contender. It has no switches, which would take the processors' time from the flood. run.sh removes it.

    far (clients) --- delay.py --- router (SYNs) --- lb-1 --- nodes
"""

import os
import pathlib
import sys

from gale import TIMEOUT, cluster_key
from harness import ROOT
from harness.checks import wait
from harness.configs import member, merged, replica_tables, toml_tables
from harness.machines import Machines
from harness.processes import call
from harness.replicas import Replica

ADDRESS, PORT = "10.98.1.50", 80  # syns.c has them too, and the MAC address of pub
NODES = {f"node-{n}": f"10.98.2.1{n}" for n in (1, 2, 3)}
BUILD = ROOT / ".build/bench/flood"


class Network(Machines):
    def __init__(self, prefix, contender, round_trips):
        super().__init__(prefix)
        self.contender, self.round_trips = contender, round_trips
        self.kind, _, programs = contender.partition("@")
        self.programs = pathlib.Path(programs or "bin").resolve()
        self.data = BUILD / "run" / f"{prefix}{self.kind}"
        self.processes = []

    def start(self):
        self.data.mkdir(parents=True)
        self.build()
        self.run("router", sys.executable, ROOT / "bench/flood/delay.py", f"{self.prefix}far", *self.round_trips)
        for name, address in NODES.items():
            self.run("nodes", sys.executable, ROOT / "e2e/servers/http_node.py", name, address, PORT)
        wait("the nodes listen", lambda: self.listeners("nodes") == len(NODES), TIMEOUT)
        wait("the slow cable comes up", lambda: "NO-CARRIER" not in self.on("far", "ip", "link"), TIMEOUT)
        CONTENDERS[self.kind](self)

    def run(self, namespace, *command):
        self.processes.append(self.launch(namespace, self.data / f"{namespace}.log", *command))

    def check_processes(self):
        if any(process.poll() is not None for process in self.processes):
            raise SystemExit(f"bench flood: a process in the network of {self.contender} has ended; see {self.data}")

    def listeners(self, namespace):
        self.check_processes()
        return len(self.on(namespace, "ss", "-Hltn").splitlines())

    def build(self):
        for namespace in ("far", "router", "lb-1", "nodes"):
            call("ip", "netns", "add", self.namespace(namespace))
            self.ip(namespace, "link set lo up")
            self.sysctl(namespace, f"net.ipv4.ip_forward={int(namespace == 'router')}")
        self.ip(
            "lb-1", f"link add pub address 02:00:00:00:00:01 type veth peer name to-lb netns {self.prefix}router",
            f"link add priv type veth peer name to-nat netns {self.prefix}nodes", "link set pub up", "link set priv up",
            "address add 10.98.1.1/24 dev pub", f"address add {ADDRESS}/32 dev pub", "address add 10.98.2.1/24 dev priv",
            "route add default via 10.98.1.100")
        self.ip(
            "nodes", "link set to-nat up", *(f"address add {address}/24 dev to-nat" for address in NODES.values()),
            "route add default via 10.98.2.1")
        self.ip(
            "router", "link set to-lb up", "address add 10.98.1.100/24 dev to-lb", "route add blackhole 198.18.0.0/16",
            "tuntap add near mode tun", "link set near up", "route add 10.0.0.0/12 dev near")
        self.ip("far", "tuntap add far mode tun", "link set dev far up", "address add 10.0.0.1/12 dev lo", "route add default dev far")

    def start_gale(self):
        file = self.data / "lb.toml"
        common = replica_tables([member("10.98.2.1")], self.data / "data", self.pins, cluster_key(self.programs, self.data))
        file.write_text(toml_tables(merged(common, {
            "services": [{"name": "web", "addresses": [ADDRESS], "port": PORT}],
            "nodes": [{"name": name, "ip": address} for name, address in NODES.items()],
        })))
        replica = Replica(self, "lb-1", file, self.data / "lb-1.log", self.programs)
        self.processes.append(replica)
        wait("gale-lb is ready with three nodes", lambda: self.has_all_nodes(replica), TIMEOUT)

    def has_all_nodes(self, replica):
        self.check_processes()
        if not replica.is_ready():
            return False
        found = replica.status()
        return found["nodes"]["routable"] == len(NODES) and found["data_plane"]["applied_index"] >= found["raft"]["applied_index"]

    def start_haproxy(self):
        file = self.data / "haproxy.cfg"
        file.write_text(f"""
            global
                nbthread {len(os.sched_getaffinity(0))}
                maxconn 2000
            listen web
                mode tcp
                bind {ADDRESS}:{PORT}
                balance roundrobin
                option tcp-smart-accept
                option tcp-smart-connect
                timeout connect 5s
                timeout client 30s
                timeout server 30s
            """ + "".join(f"server {name} {address}:{PORT} check\n" for name, address in NODES.items()))
        self.run("lb-1", "haproxy", "-db", "-f", file)
        wait("HAProxy listens", lambda: self.listeners("lb-1"), TIMEOUT)

    def start_nftables(self):
        targets = ", ".join(f"{n} : {address}" for n, address in enumerate(NODES.values()))
        self.sysctl("lb-1", "net.ipv4.ip_forward=1")
        self.add_nat("prerouting", -100, f"ip daddr {ADDRESS} dnat to numgen inc mod {len(NODES)} map {{ {targets} }}")

    def start_masquerading(self):
        self.start_nftables()
        self.add_nat("postrouting", 100, "oif priv masquerade")

    def add_nat(self, hook, priority, rule):
        chain = f"chain {hook} {{ type nat hook {hook} priority {priority}; {rule}; }}"
        self.on("lb-1", "nft", f"table ip balancer {{ {chain}; }}")


CONTENDERS = {
    "gale": Network.start_gale, "haproxy": Network.start_haproxy, "nftables": Network.start_nftables,
    "nftables-snat": Network.start_masquerading}
