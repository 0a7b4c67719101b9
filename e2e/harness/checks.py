"""Waits and asserts. Each function first names the thing that it looks at, and its failure says what was seen."""

import time
from collections.abc import Callable, Iterator
from typing import TypeVar

T = TypeVar("T")


class Failed(Exception):
    """The product has not done what a test expects."""


def require(what: str, holds: object) -> None:
    if not holds:
        raise Failed(f"not true: {what}")


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failed(f"{what}: expected {expected!r}, found {actual!r}")


def wait(what: str, condition: Callable[[], T | None], seconds: float = 120, pause: float = 0.1) -> T:
    """Returns the condition's value once it is true. A server that does not answer yet counts as false."""
    for _ in _attempts(seconds, pause):
        try:
            if value := condition():
                return value
            error = ""
        except OSError as failure:
            error = f" ({failure})"
    raise Failed(f"{what}, within {seconds:g} s{error}")


def becomes(what: str, observe: Callable[[], object], expected: object, seconds: float = 30, pause: float = 0.1) -> float:
    """Waits for a value, and returns how long that took. A server that does not answer yet has another value."""
    began = time.monotonic()
    for _ in _attempts(seconds, pause):
        actual: object
        try:
            actual = observe()
        except OSError as error:
            actual = error
        if actual == expected:
            return time.monotonic() - began
    raise Failed(f"{what}: expected {expected!r} within {seconds:g} s, found {actual!r}")


def stays(what: str, observe: Callable[[], object], expected: object, seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        expect(what, observe(), expected)
        time.sleep(0.2)


def _attempts(seconds: float, pause: float) -> Iterator[None]:
    """Yields at once, and after each pause until the time is over."""
    deadline = time.monotonic() + seconds
    yield
    while time.monotonic() <= deadline:
        time.sleep(pause)
        yield
