"""Counts what the clients of one service have noticed. All times are seconds of the monotonic clock."""

from collections.abc import Sequence
from typing import NamedTuple

RATE = 100  # new connections a second
TIMEOUT = 2.0  # of a connection, from its SYN to the end of the answer
SLOW = 0.15  # less than the shortest wait for a timer: the tuned HAProxy gives a node 0.2 s
ANSWERED = "answered"
UNITS = {"failed": "connections", "slow": "connections", "waited": "s", "span": "s", "pause": "s", "accepted": "connections"}
LEGEND = f"""Of {RATE} new connections a second, with a timeout of {TIMEOUT:g} s. Slow: answered after {SLOW} s or more.
Waited: the times of all failed and slow connections together. Span: from the first of these to the last.
Pause: the longest time without an answer. Accepted: lost with a server that had accepted them; no other figure has these.
"""


class Connection(NamedTuple):
    begun: float
    connected: float | None
    ended: float
    result: str  # ANSWERED, or what went wrong

    @property
    def took(self) -> float:
        return self.ended - self.begun


class Death(NamedTuple):
    """A server has stopped working at some moment between these two."""

    earliest: float
    latest: float


def was_accepted(connection: Connection, death: Death) -> bool:
    """Whether a connection was open when a server died. One that was slow by then has another reason to fail."""
    if connection.connected is None:
        return False
    return connection.connected <= death.latest and connection.begun > death.earliest - SLOW and connection.ended >= death.earliest


def count(connections: Sequence[Connection], deaths: Sequence[Death]) -> dict[str, float]:
    """Returns the figures of UNITS."""
    answered = [one for one in connections if one.result == ANSWERED]
    failed = [one for one in connections if one.result != ANSWERED and not any(was_accepted(one, death) for death in deaths)]
    slow = [one for one in answered if one.took >= SLOW]
    noticed = sorted(one.begun for one in failed + slow)
    # A pause that lasts ends with the last connection, because no answer is due after that.
    first, last = min(one.begun for one in connections), max(one.begun for one in connections)
    answers = sorted([first, last, *(one.ended for one in answered if one.ended < last)])
    return {
        "failed": len(failed),
        "slow": len(slow),
        "waited": sum(one.took for one in failed + slow),
        "span": noticed[-1] - noticed[0] if noticed else 0,
        "pause": max(later - earlier for earlier, later in zip(answers, answers[1:])),
        "accepted": len(connections) - len(answered) - len(failed),
    }
