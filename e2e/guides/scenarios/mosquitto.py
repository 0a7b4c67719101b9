"""Mosquitto: a broker returns to 300 connected clients, and half of them renew their connections."""

import random
import select
import socket
import time
from collections.abc import Iterator

from balancers import Balancer, Gale, HAProxy
from clients import once
from harness.checks import Failed
from harness.processes import Process
from lab import SERVERS, Lab, node
from report import Report

PORT, CLIENTS = 1883, 300
# MQTT 3.1.1, with a clean session and without an identifier or keepalive.
CONNECT, ACCEPTED, DISCONNECT = bytes.fromhex("100c00044d515454040200000000"), bytes.fromhex("20020000"), bytes.fromhex("e000")


def start_broker(lab: Lab, n: int) -> Process:
    config = lab.install(f"broker-{n}.conf", f"listener {PORT} {node(n)}\nallow_anonymous true\nuser root\n")
    return lab.start(f"node-{n}", f"broker-{n}", "mosquitto", "-c", config)


class Devices:
    """The clients of one balancer, spread over its machines."""

    def __init__(self, balancer: Balancer) -> None:
        self.balancer = balancer
        self.connections = [self.connect(n) for n in range(CLIENTS)]

    def connect(self, n: int) -> socket.socket:
        with self.balancer.lab.as_client():
            connection = socket.create_connection((self.balancer.public[n % len(self.balancer.public)], PORT), 10)
        connection.sendall(CONNECT)
        if connection.recv(len(ACCEPTED)) != ACCEPTED:
            raise Failed(f"a broker accepts a client of {self.balancer.name}")
        return connection

    def replace_closed(self) -> None:
        for n, connection in enumerate(self.connections):
            if select.select([connection], [], [], 0)[0]:
                connection.close()
                self.connections[n] = self.connect(n)

    def renew(self, n: int) -> None:
        with self.connections[n] as connection:
            connection.sendall(DISCONNECT)
        time.sleep(0.05)
        self.connections[n] = self.connect(n)

    def at_brokers(self) -> list[int]:
        """Counts the connections at the brokers. The smallest of three counts leaves out checks."""
        def count(n: int) -> int:
            lines = self.balancer.lab.on(f"node-{n}", "ss", "-Htn", "state", "established", f"sport = :{PORT}").splitlines()
            return sum(line.split()[3].rpartition(":")[0] in self.balancer.private for line in lines)

        return [min(count(n) for _ in range(3)) for n in SERVERS]


def start_servers(lab: Lab) -> dict[int, Process]:
    return {n: start_broker(lab, n) for n in SERVERS}


def run(lab: Lab, gale: Gale, report: Report) -> None:
    brokers = start_servers(lab)
    haproxy = HAProxy(lab, "mosquitto")
    haproxy.start()
    gale.start()

    def wait_for(*numbers: int) -> None:
        for balancer in (gale, haproxy):
            balancer.wait_for(PORT, *map(node, numbers))

    def record(event: str) -> dict[str, list[int]]:
        counts = {devices.balancer.name: devices.at_brokers() for devices in sides}
        report.figure(f"{event}: connections of the brokers", {name: " / ".join(map(str, each)) for name, each in counts.items()})
        return counts

    wait_for(*SERVERS)
    sides = [Devices(gale), Devices(haproxy)]
    record("at first")

    lab.say("a broker stops, and its clients connect again")
    brokers[3].terminate()
    wait_for(1, 2)
    for devices in sides:
        devices.replace_closed()
    report.require("the other brokers take all clients", sum(record("one has stopped")[gale.name][:2]) == CLIENTS)

    lab.say("it returns, and half of the clients renew their connections")
    start_broker(lab, 3)
    wait_for(*SERVERS)
    for n in random.Random(1).sample(range(CLIENTS), CLIENTS // 2):
        for devices in sides:
            devices.renew(n)
    counts = record("half have renewed")
    # Each replica balances its own clients, and can be off by one.
    difference = abs(counts[gale.name][2] - counts[haproxy.name][2])
    report.require("renewed connections fill it as with leastconn", difference <= len(gale.machines))


def ping(address: str) -> Iterator[str]:
    with socket.create_connection((address, PORT), timeout=10) as connection:
        packet, expected = CONNECT, ACCEPTED
        while True:
            connection.sendall(packet)
            if connection.recv(len(expected), socket.MSG_WAITALL) != expected:
                raise OSError("the broker has ended the session")
            yield "connected"
            packet, expected = bytes.fromhex("c000"), bytes.fromhex("d000")  # PINGREQ and PINGRESP


SESSIONS = (ping, once(ping))
