"""Lets the source ports of a contender repeat while its nodes still have them in TIME_WAIT, as under a lasting load."""

import math
import time
from collections.abc import Callable

from harness.checks import Failed

TIME_WAIT = 55  # Linux's 60 s, less a margin for the measured turn
L4_PORTS = 100_000  # L4 takes about 31,740 ports of each of three nodes in turn
KERNEL_PORTS = 30_000  # the default of ip_local_port_range has 28,232


class PortUse:
    """The connections that one contender has opened.

    The kernel chooses ports at random, so some repeat at any rate, and one warm-up is enough. L4 reuses a port only after all others.
    While other contenders have their turns, that port can leave TIME_WAIT, so L4 may need more connections before any turn.
    """

    def __init__(self, name: str, is_l4: bool, clock: Callable[[], float] = time.monotonic) -> None:
        self.name, self.clock = name, clock
        self.ports, self.memory = (L4_PORTS, TIME_WAIT) if is_l4 else (KERNEL_PORTS, math.inf)
        self.turns: list[tuple[float, float]] = []

    def note(self, count: float, seconds: float) -> None:
        """Counts the connections of a load that has just ended."""
        self.turns.append((self.clock() - seconds, count))

    def are_repeating(self) -> bool:
        return sum(count for began, count in self.turns if self.clock() - began <= self.memory) >= self.ports

    def warm_up(self, load: Callable[[], None]) -> None:
        """Runs a load, which must call note(), until the next connections get ports that were used before."""
        began = self.clock()
        while not self.are_repeating():
            if self.clock() - began > TIME_WAIT:
                raise Failed(f"{self.name} does not open {self.ports:,} connections in {TIME_WAIT} s, so its source ports do not repeat")
            load()
