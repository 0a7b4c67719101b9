"""Clients that ask again and again, and record what they get."""

import itertools
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from balancers import Balancer
from harness.checks import wait
from lab import Network

# A session connects to an address, and yields an answer for each request: the name of the server, or a word such as READONLY.
Session = Callable[[str], Iterator[str]]
FAILED = "failed"


def once(session: Session) -> Session:
    """Returns a session that connects again for each request."""
    return lambda address: itertools.islice(session(address), 1)


@dataclass(frozen=True)
class Sample:
    at: float
    answer: str
    connection: int


class Client(threading.Thread):
    """Begins a new session when one ends or fails. It keeps a session whose answers are wrong, as connection pools do."""

    def __init__(self, lab: Network, address: str, session: Session, pause: float, machine: str) -> None:
        super().__init__(daemon=True)
        self.lab, self.address, self.session, self.pause, self.machine = lab, address, session, pause, machine
        self.samples: list[Sample] = []
        self.stopped = threading.Event()
        self.start()

    def run(self) -> None:
        self.lab.enter(self.machine)
        connection = 0
        while not self.stopped.wait(self.pause):
            connection += 1
            try:
                for answer in self.session(self.address):
                    self.samples.append(Sample(time.monotonic(), answer, connection))
                    if self.stopped.wait(self.pause):
                        return
            except Exception as error:  # each library has its own
                self.samples.append(Sample(time.monotonic(), FAILED, connection))
                with open(self.lab.logs / "clients.log", "a", encoding="utf-8") as log:
                    print(f"{time.monotonic() - self.lab.began:.2f} s {self.machine} to {self.address} {error!r}", file=log)

    def since(self, begin: float) -> list[Sample]:
        return [sample for sample in self.samples if sample.at >= begin]

    def last(self, within: float = 2) -> str:
        """Returns the latest answer. An old one counts as a failure, since the client hangs."""
        return next((sample.answer for sample in self.since(time.monotonic() - within)[::-1]), FAILED)

    def longest_pause(self, good: set[str], begin: float) -> float:
        times = [begin, *(sample.at for sample in self.since(begin) if sample.answer in good), time.monotonic()]
        return max(after - before for before, after in zip(times, times[1:]))


class Clients(list[Client]):
    """The clients of one balancer, spread over its machines."""

    def __init__(self, balancer: Balancer, session: Session, count: int = 3, pause: float = 0.05, machine: str = "client") -> None:
        super().__init__(Client(balancer.lab, balancer.public[n % len(balancer.public)], session, pause, machine) for n in range(count))
        self.name = balancer.name
        balancer.lab.cleanup.callback(self.stop)

    def stop(self) -> None:
        for client in self:
            client.stopped.set()

    def answers(self) -> set[str]:
        return {client.last() for client in self}

    def wait_for(self, *answers: str) -> None:
        wait(f"all clients of {self.name} get {' or '.join(answers)}", lambda: self.answers() <= set(answers))

    def times(self, answers: Iterable[str], begin: float) -> list[float]:
        """Returns when the clients got one of the answers."""
        wanted = set(answers)
        return sorted(sample.at for client in self for sample in client.since(begin) if sample.answer in wanted)

    def longest_pause(self, good: Iterable[str], begin: float) -> float:
        """Returns the longest time for which one client has got no good answer."""
        wanted = set(good)
        return max(client.longest_pause(wanted, begin) for client in self)
