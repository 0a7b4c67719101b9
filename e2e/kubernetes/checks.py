"""What cases assert. Each function names the thing that it looks at, and its failure says what was seen."""

import time
from collections.abc import Callable


class Failed(Exception):
    """The product has not done what a case expects."""


def require(what: str, holds: object) -> None:
    if not holds:
        raise Failed(f"not true: {what}")


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failed(f"{what}: expected {expected!r}, found {actual!r}")


def becomes(what: str, observe: Callable[[], object], expected: object, seconds: float = 30, pause: float = 0.1) -> float:
    """Waits for a value, and returns how long that took. A server that does not answer yet has another value."""
    began = time.monotonic()
    while True:
        actual: object
        try:
            actual = observe()
        except OSError as error:
            actual = error
        if actual == expected:
            return time.monotonic() - began
        if time.monotonic() - began > seconds:
            raise Failed(f"{what}: expected {expected!r} within {seconds:g} s, found {actual!r}")
        time.sleep(pause)


def stays(what: str, observe: Callable[[], object], expected: object, seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        expect(what, observe(), expected)
        time.sleep(0.2)
