"""The clients of the four servers, and a probe for addresses that two machines answer for."""

import collections
import re
import socket
import struct
import threading
from collections.abc import Iterator

from clients import Session
from lab import Network

NET = "10.97.2."
CLIENT_ADDRESS = f"{NET}100"
ADDRESSES = {"nginx": f"{NET}50", "dnsmasq": f"{NET}51", "OpenVPN": f"{NET}52", "Patroni": f"{NET}53"}
TIMEOUT = 0.3
ETH_P_IP = 0x0800


def machine_in(answer: bytes) -> str:
    if not (found := re.search(rb"new-\d", answer)):
        raise OSError(f"no machine in {answer!r}")
    return found[0].decode()


def exchange(address: str, port: int, request: bytes) -> bytes:
    with socket.create_connection((address, port), TIMEOUT) as connection, connection.makefile("rb") as answer:
        connection.sendall(request)
        return answer.read()


def get_page(address: str) -> Iterator[str]:
    yield machine_in(exchange(address, 80, b"GET / HTTP/1.0\r\n\r\n"))


def resolve(address: str) -> Iterator[str]:
    """Asks for the TXT record of machine.test."""
    with socket.socket(type=socket.SOCK_DGRAM) as connection:
        connection.settimeout(TIMEOUT)
        connection.connect((address, 53))
        connection.send(struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + b"\7machine\4test\0" + struct.pack("!2H", 16, 1))
        yield machine_in(connection.recv(512))


def write(address: str) -> Iterator[str]:
    """Sends PostgreSQL's messages Startup, Query and Terminate. Only a primary gives out a transaction id."""
    messages = ((b"", b"\0\3\0\0user\0postgres\0\0"), (b"Q", b"SELECT txid_current(), pg_read_file('/etc/hostname')\0"), (b"X", b""))
    yield machine_in(exchange(address, 5432, b"".join(kind + struct.pack("!I", len(body) + 4) + body for kind, body in messages)))


SESSIONS: dict[str, Session] = {"nginx": get_page, "dnsmasq": resolve, "OpenVPN": lambda _: get_page("10.8.0.1"), "Patroni": write}


def with_checksum(header: bytes, offset: int) -> bytes:
    return header[:offset] + struct.pack("!H", -int.from_bytes(header) % 0xffff) + header[offset + 2:]


def ping(address: str, identifier: int, sequence: int) -> bytes:
    """Its TTL is 1, because Docker makes a router of the machine that does not have the address."""
    header = struct.pack("!BxH4xBB2x", 0x45, 28, 1, socket.IPPROTO_ICMP) + socket.inet_aton(CLIENT_ADDRESS) + socket.inet_aton(address)
    return with_checksum(header, 10) + with_checksum(struct.pack("!B3xHH", 8, identifier, sequence), 2)


class HolderProbe(threading.Thread):
    """Pings each address at the MAC addresses of both servers, every 50 ms.

    A round asks the first server, the second, and the first again. A move during a round can explain two answers, but not three.
    """

    def __init__(self, network: Network, first: bytes, second: bytes) -> None:
        super().__init__(daemon=True)
        self.network, self.targets = network, (first, second, first)
        self.held_twice: set[str] = set()
        self.stopped = threading.Event()
        self.start()

    def run(self) -> None:
        self.network.enter("control")
        answered: dict[tuple[str, int], set[int]] = collections.defaultdict(set)
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link:
            link.bind(("eth0", ETH_P_IP))
            for sequence in range(0x10000):
                for address in ADDRESSES.values():
                    for position, target in enumerate(self.targets):
                        link.sendto(ping(address, position, sequence), ("eth0", ETH_P_IP, 0, 0, target))
                if self.stopped.wait(0.05):
                    return
                for address, position, number in self.replies(link):
                    answered[address, number].add(position)
                    if len(answered[address, number]) == len(self.targets):
                        self.held_twice.add(address)

    @staticmethod
    def replies(link: socket.socket) -> Iterator[tuple[str, int, int]]:
        while True:
            try:
                packet = link.recv(28, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return
            if packet[9] == socket.IPPROTO_ICMP and packet[20] == 0:
                yield socket.inet_ntoa(packet[12:16]), int.from_bytes(packet[24:26]), int.from_bytes(packet[26:28])

    def take_count(self) -> int:
        """Returns how many addresses have had two holders since the last call."""
        if not self.is_alive():
            raise OSError("the probe for two holders has ended")
        found, self.held_twice = self.held_twice, set()
        return len(found)
