"""The network of one contender. It has no switches, which would take the processors' time from the flood. run.sh removes it.

    far (clients) --- delay.py --- router (SYNs) --- lb-1 --- nodes
"""

import os
import pathlib
import subprocess
import sys

from gale import ROOT, Process, create_key, is_ready, output_in, status, wait

ADDRESS, PORT = "10.98.1.50", 80  # syns.c has them too, and the MAC address of pub
NODES = {f"node-{n}": f"10.98.2.1{n}" for n in (1, 2, 3)}
BUILD = ROOT / ".build/bench/flood"


class Network:
    def __init__(self, prefix, contender, round_trips):
        self.prefix, self.contender, self.round_trips = prefix, contender, round_trips
        self.kind, _, programs = contender.partition("@")
        self.programs = pathlib.Path(programs or "bin").resolve()
        self.data = BUILD / "run" / f"{prefix}{self.kind}"
        self.processes = []

    def start(self):
        self.data.mkdir(parents=True)
        self.connect()
        self.run("router", sys.executable, ROOT / "bench/flood/delay.py", f"{self.prefix}far", *self.round_trips)
        for name, address in NODES.items():
            self.run("nodes", sys.executable, ROOT / "e2e/servers/http_node.py", name, address, PORT)
        wait(lambda: self.listeners("nodes") == len(NODES), "the nodes did not listen")
        wait(lambda: "NO-CARRIER" not in output_in(self.prefix, "far", "ip", "link"), "the slow cable did not come up")
        CONTENDERS[self.kind](self)

    def run(self, namespace, *command):
        self.processes.append(Process(self.prefix, namespace, self.data / f"{namespace}.log", *command))

    def check_processes(self):
        if any(process.child.poll() is not None for process in self.processes):
            raise SystemExit(f"bench flood: a process in the network of {self.contender} has ended; see {self.data}")

    def listeners(self, namespace):
        self.check_processes()
        return len(output_in(self.prefix, namespace, "ss", "-Hltn").splitlines())

    def ip(self, namespace, *commands):
        for command in commands:
            subprocess.run(["ip", "-n", self.prefix + namespace, *command.split()], check=True)

    def sysctl(self, namespace, *settings):
        output_in(self.prefix, namespace, "sysctl", "-qw", *(f"net.ipv4.{setting}" for setting in settings))

    def connect(self):
        for namespace in ("far", "router", "lb-1", "nodes"):
            subprocess.run(["ip", "netns", "add", self.prefix + namespace], check=True)
            self.ip(namespace, "link set lo up")
            self.sysctl(namespace, "tcp_syncookies=1", f"ip_forward={int(namespace == 'router')}")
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
        file.write_text(create_key(self.programs, self.data) + f"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            load_balancer_quorum = {{ data_directory = "{self.data}/data", addresses = [{{ ip = "10.98.2.1", port = 9090 }}] }}
            data_plane.pin_path = "/sys/fs/bpf/{self.prefix[:-1]}"
            [[services]]
            name = "web"
            addresses = ["{ADDRESS}"]
            port = {PORT}
            """ + "".join(f'[[nodes]]\nname = "{name}"\nip = "{address}"\n' for name, address in NODES.items()))
        self.run("lb-1", self.programs / "gale-lb", "--config", file)
        wait(self.has_all_nodes, "gale-lb was not ready with three nodes")

    def has_all_nodes(self):
        self.check_processes()
        if not is_ready(self.prefix, 1):
            return False
        found = status(self.prefix, 1)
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
        wait(lambda: self.listeners("lb-1"), "HAProxy did not listen")

    def start_nftables(self):
        targets = ", ".join(f"{n} : {address}" for n, address in enumerate(NODES.values()))
        self.sysctl("lb-1", "ip_forward=1")
        self.add_nat("prerouting", -100, f"ip daddr {ADDRESS} dnat to numgen inc mod {len(NODES)} map {{ {targets} }}")

    def start_masquerading(self):
        self.start_nftables()
        self.add_nat("postrouting", 100, "oif priv masquerade")

    def add_nat(self, hook, priority, rule):
        chain = f"chain {hook} {{ type nat hook {hook} priority {priority}; {rule}; }}"
        output_in(self.prefix, "lb-1", "nft", f"table ip balancer {{ {chain}; }}")


CONTENDERS = {
    "gale": Network.start_gale, "haproxy": Network.start_haproxy, "nftables": Network.start_nftables,
    "nftables-snat": Network.start_masquerading}
