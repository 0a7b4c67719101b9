"""fleet.py COUNT SERVICE - stands in for so many gale-node for three minutes, each with its own address and connection.

It writes the frames of HTTP/2 itself, because thousands of gRPC channels would take the processors from the replicas.
"""

import select
import socket
import struct
import sys
import time
from collections.abc import Callable

from network import address_of

DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY = 0, 1, 3, 4, 6, 7
END_STREAM = ACKNOWLEDGED = 1
END_HEADERS = 4
CONFIG, HEARTBEATS = 1, 3  # the streams
SILENCE_MAX = 3.9
STEPS = 50  # in a second

poll = select.epoll()
connected: dict[int, "Node"] = {}


def frame(kind: int, flags: int, stream: int, body: bytes = b"") -> bytes:
    return struct.pack(">IBI", len(body) << 8 | kind, flags, stream) + body


def sized(text: str) -> bytes:
    return bytes([len(text)]) + text.encode()


def call(stream: int, method: str) -> bytes:
    fields = {":method": "POST", ":scheme": "http", ":path": f"/galelb.v1.NodeService/{method}", ":authority": "lb",
              "content-type": "application/grpc", "te": "trailers"}
    return frame(HEADERS, END_HEADERS, stream, b"".join(b"\0" + sized(name) + sized(value) for name, value in fields.items()))


def message(stream: int, body: bytes, flags: int = 0) -> bytes:
    return frame(DATA, flags, stream, struct.pack(">BI", 0, len(body)) + body)


class Node:
    """Calls GetConfig, and then sends a heartbeat each second. After a failure, it turns to the next replica."""

    def __init__(self, number: int, service: str) -> None:
        self.address, self.replica, self.name = address_of(number), number, b"\n" + sized(f"n{number}")
        # HeartbeatRequest of node.proto: node, instance, sequence, status and services.
        self.heartbeat = message(HEARTBEATS, self.name + b"\x10\x07\x18\x01\x38\x01\x42" + sized(service))
        self.is_open = False

    def open(self) -> None:
        self.replica = self.replica % 3 + 1
        self.socket = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        self.heard, self.beats, self.unread, self.is_open = time.monotonic(), False, b"", True
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.bind((self.address, 0))
        self.socket.connect_ex((f"10.98.2.{self.replica}", 7070))
        connected[self.socket.fileno()] = self
        poll.register(self.socket, select.EPOLLOUT)

    def attempt(self, action: Callable[[], None]) -> None:
        try:
            action()
        except (ConnectionError, TimeoutError):
            self.socket.close()
            self.is_open = False

    def tick(self) -> None:
        if not self.is_open:
            self.open()
        elif time.monotonic() - self.heard > SILENCE_MAX:
            raise TimeoutError
        elif self.beats:
            self.socket.send(self.heartbeat)

    def greet(self) -> None:
        poll.modify(self.socket, select.EPOLLIN)
        preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
        self.socket.send(preface + call(CONFIG, "GetConfig") + message(CONFIG, self.name, END_STREAM))

    def receive(self) -> None:
        if not (received := self.socket.recv(65536)):
            raise ConnectionError
        data = self.unread + received
        while len(data) >= (end := 9 + int.from_bytes(data[:3], "big")):
            kind, flags, stream, body, data = data[3], data[4], data[8], data[9:end], data[end:]
            has_ended = kind == HEADERS and flags & END_STREAM and (stream == HEARTBEATS or not self.beats)
            if has_ended or kind in (RESET, GO_AWAY):
                raise ConnectionError
            if kind == DATA:
                if not self.beats:
                    self.socket.send(call(HEARTBEATS, "Heartbeat") + self.heartbeat)
                self.heard, self.beats = time.monotonic(), True
            elif kind in (SETTINGS, PING) and not flags & ACKNOWLEDGED:
                self.socket.send(frame(kind, ACKNOWLEDGED, 0, body if kind == PING else b""))
        self.unread = data


def main() -> None:
    fleet = [Node(number, sys.argv[2]) for number in range(int(sys.argv[1]))]
    for step in range(180 * STEPS):
        end = time.monotonic() + 1 / STEPS
        for node in fleet[step % STEPS::STEPS]:
            node.attempt(node.tick)
        for descriptor, events in poll.poll(0, len(fleet)):
            node = connected[descriptor]
            node.attempt(node.greet if events & select.EPOLLOUT else node.receive)
        time.sleep(max(0, end - time.monotonic()))


main()
