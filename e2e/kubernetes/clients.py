"""Clients of the pods, which answer as answer.c describes."""

import collections
import concurrent.futures
import dataclasses
import socket
import threading
import time
from typing import Self

from network import network

LONGEST_RUN = 600  # seconds after which a client in the background ends by itself


@dataclasses.dataclass(frozen=True)
class Answer:
    pod: str
    client: str
    proxied: bool

    @classmethod
    def parse(cls, data: bytes) -> Self:
        words = data.rpartition(b"\r\n")[2].decode().split()
        if len(words) < 2:
            raise ConnectionError("closed without an answer")
        return cls(words[0], words[1], "proxied" in words)


def get(address: str, port: int = 80, source: str = "", machine: str = "client", timeout: float = 5) -> Answer:
    """Sends one request on a new connection."""
    with network.connect(machine, address, port, timeout, source) as connection:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        with connection.makefile("rb") as response:
            return Answer.parse(response.read())


def open_udp(address: str, port: int = 80, timeout: float = 1) -> socket.socket:
    return network.connect("client", address, port, timeout, kind=socket.SOCK_DGRAM)


def exchange(connection: socket.socket) -> Answer:
    connection.send(b"line\n")
    return Answer.parse(connection.recv(4096))


def get_by_udp(address: str, port: int = 80) -> Answer:
    with open_udp(address, port) as connection:
        return exchange(connection)


def answers(address: str, port: int = 80, source: str = "", timeout: float = 0.8) -> bool:
    """A closed port may refuse or stay silent."""
    try:
        get(address, port, source, timeout=timeout)
    except OSError:
        return False
    return True


def count_pods(address: str, requests: int, port: int = 80, source: str = "") -> collections.Counter[str]:
    return collections.Counter(get(address, port, source).pod for _ in range(requests))


class Background:
    """Repeats a step in a thread, from the beginning to the end of a with statement."""

    def __init__(self, interval: float) -> None:
        self.interval = interval
        self.failures: list[str] = []
        self.began = time.monotonic()
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.repeat)

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        if not self.ended.is_set():
            self.ended.set()
            self.thread.join()
            self.finish()

    def repeat(self) -> None:
        while not self.ended.wait(self.interval) and time.monotonic() - self.began < LONGEST_RUN:
            self.step()

    def fail(self, began: float, error: OSError) -> None:
        self.failures.append(f"{error} at {began - self.began:.1f} s")

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        raise NotImplementedError


class Requests(Background):
    """Opens 20 connections a second, each for one request. A slow one delays no other."""

    def __init__(self, address: str) -> None:
        super().__init__(interval=0.05)
        self.address = address
        self.answered: list[tuple[float, float, str]] = []  # beginning, end and pod
        self.threads = concurrent.futures.ThreadPoolExecutor(120)

    @property
    def pods(self) -> set[str]:
        return {pod for _, _, pod in self.answered}

    @property
    def slowest(self) -> float:
        return max(end - began for began, end, _ in self.answered)

    @property
    def longest_gap(self) -> float:
        """The longest time without an answer."""
        times = sorted(end for _, end, _ in self.answered)
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def step(self) -> None:
        self.threads.submit(self.request)

    def request(self) -> None:
        began = time.monotonic()
        try:
            pod = get(self.address).pod
            self.answered.append((began, time.monotonic(), pod))
        except OSError as error:
            self.fail(began, error)

    def finish(self) -> None:
        self.threads.shutdown()


class Connections(Background):
    """Keeps 20 connections open, and exchanges a line on each twice a second and at the end."""

    def __init__(self, address: str) -> None:
        super().__init__(interval=0.5)
        self.open = [network.connect("client", address, 80, timeout=8) for _ in range(20)]
        self.pods = {exchange(connection).pod for connection in self.open}

    def step(self) -> None:
        for connection in list(self.open):
            began = time.monotonic()
            try:
                exchange(connection)
            except OSError as error:
                self.fail(began, error)
                self.open.remove(connection)
                connection.close()

    def finish(self) -> None:
        self.step()
        for connection in self.open:
            connection.close()
