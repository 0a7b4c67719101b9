"""The failures that both keepalived and GaleLB get. Each hits the server with all addresses, which then stay on the other one."""

import contextlib
import time
from collections.abc import Iterator

from clients import Client
from floating.traffic import ADDRESSES, CLIENT_ADDRESS, NET, SESSIONS, HolderProbe
from harness.checks import wait
from hosts import HostReader
from lab import Network
from pages import CLIENT
from report import Report

GALE, KEEPALIVED = "GaleLB", "keepalived"
WITNESS = 3
SETUP = "/repository/e2e/guides/floating/setup.sh"


def other(server: int) -> int:
    return 3 - server


class Pair:
    """The two servers, and their clients."""

    def __init__(self, network: Network, hosts: HostReader, report: Report) -> None:
        self.network, self.hosts, self.report = network, hosts, report
        self.clients = {name: Client(network, ADDRESSES[name], session, 0.05, "control") for name, session in SESSIONS.items()}
        macs = (bytes.fromhex(hosts.run(n, "tr -d : </sys/class/net/eth0/address")) for n in (1, 2))
        self.probe = HolderProbe(network, *macs)

    def close(self) -> None:
        self.probe.stopped.set()
        self.probe.join()
        for client in self.clients.values():
            client.stopped.set()

    def set_up(self, master: int) -> None:
        self.network.say("the servers start, with keepalived")
        self.hosts.run(CLIENT, f"{SETUP} client")
        self.hosts.run(WITNESS, f"{SETUP} witness")
        keys = self.hosts.run(CLIENT, "tar -c /etc/openvpn/keys | base64")
        for n in (master, other(master)):
            self.hosts.run(n, "base64 -d | tar -xC /", keys)
            self.hosts.run(n, f"{SETUP} server {n}")
            self.wait_until_served(master)
        self.wait_for_standby(other(master))

    def wait_until_served(self, server: int) -> None:
        began = time.monotonic()
        for name, client in self.clients.items():
            wait(f"{name} answers from new-{server}", lambda: [each.answer for each in client.since(began)[-10:]] == [f"new-{server}"] * 10)

    def wait_for_standby(self, server: int) -> None:
        self.hosts.enter(server, "psql -U postgres -Atc 'SELECT status FROM pg_stat_wal_receiver'  # → streaming")
        self.hosts.enter(server, f"curl -fs {NET}{server}:8008/replica && pgrep -x dnsmasq && systemctl is-active nginx  # → active")
        time.sleep(4)  # for the checks to rise, and for Patroni to publish its state

    @contextlib.contextmanager
    def measure(self, product: str, event: str, next_holder: int) -> Iterator[None]:
        self.wait_until_answered()
        began = self.network.say(f"{product}: {event}")
        yield
        self.wait_until_served(next_holder)
        for name, client in self.clients.items():
            self.report.figure(f"{event}: {name} pauses, s", {product: client.longest_pause({"new-1", "new-2"}, began)})
        if product == GALE:
            self.report.require(f"{event}: all four servers answer from new-{next_holder}", True)

    def wait_until_answered(self) -> None:
        wait("all servers answer", lambda: all(client.last().startswith("new-") for client in self.clients.values()))

    def count_holders(self, product: str, event: str) -> int:
        count = self.probe.take_count()
        self.report.figure(f"{event}: addresses with two holders", {product: count})
        if product == GALE:
            self.report.require(f"{event}: never two holders", count == 0)
        return count

    def recover(self, product: str, event: str, server: int) -> int:
        """Waits until a repaired server could take over. Returns how many addresses have had two holders."""
        self.wait_for_standby(server)
        if product == GALE:
            self.hosts.enter(server, "galectl status  # → 3 of 3 reachable")
        self.wait_until_served(other(server))
        self.hosts.enter(server, "systemctl is-active openvpn-server@office || true  # → inactive")
        return self.count_holders(product, event)

    def fail_in_turns(self, product: str, holder: int) -> None:
        self.stop_servers(product, holder)
        self.cut_power(product, other(holder))
        self.partition(product, holder)

    def stop_servers(self, product: str, holder: int) -> None:
        with self.measure(product, "stopped server", other(holder)):
            self.hosts.run(holder, "docker stop dns & systemctl stop nginx openvpn-server@office patroni; wait $!")
        self.hosts.run(holder, "docker start dns; systemctl start nginx patroni")
        self.recover(product, "stopped server", holder)

    def cut_power(self, product: str, holder: int) -> None:
        with self.measure(product, "power cut", other(holder)):
            self.hosts.power_off(holder)
        self.hosts.power_on(holder)
        self.recover(product, "power cut", holder)

    def partition(self, product: str, holder: int) -> None:
        """The holder loses the other two machines. The client still reaches all three."""
        unheard = {holder: f"{NET}{other(holder)}, {NET}{WITNESS}", other(holder): f"{NET}{holder}", WITNESS: f"{NET}{holder}"}
        with self.measure(product, "partition", other(holder)):
            for n, sources in unheard.items():
                self.network.drop(f"new-{n}", f"ip saddr {{ {sources} }}")
        for n in unheard:
            self.network.repair(f"new-{n}")
        count = self.recover(product, "partition", holder)
        if product == KEEPALIVED:
            self.report.require("the probe notices the two masters of keepalived in a partition", count > 0)

    def check_clients(self, holder: int) -> None:
        page = f"curl -sS -m 2 {ADDRESSES['nginx']}"
        seen = {
            "nginx": self.hosts.run(CLIENT, page),
            "dnsmasq": self.hosts.run(holder, "docker logs --tail 10 dns 2>&1"),
            "OpenVPN": self.hosts.run(holder, "journalctl -u openvpn-server@office | grep 'Peer Connection' | tail -n 1"),
            "Patroni": self.hosts.run(CLIENT, f"psql -h {ADDRESSES['Patroni']} -U postgres -Atc 'SELECT inet_client_addr()'"),
        }
        for name, text in seen.items():
            self.report.require(f"{name} on new-{holder} sees the client's address", CLIENT_ADDRESS in text)
        for n in (1, 2, WITNESS):
            for name in ("nginx", "dnsmasq", "Patroni"):
                client = Client(self.network, ADDRESSES[name], SESSIONS[name], 0.05, f"new-{n}")
                try:
                    wait(f"a client on new-{n} reaches {name} on new-{holder}", lambda: client.last() == f"new-{holder}", 10)
                finally:
                    client.stopped.set()
        self.report.require(f"clients on all three machines reach new-{holder}", True)
