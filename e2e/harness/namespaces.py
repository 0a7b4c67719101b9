"""Moves the calling thread between namespaces. A socket stays in the network namespace in which it was opened.

The demo imports this module, so it must work with any Python 3 that a distribution has.
"""

import contextlib
import ctypes
import os
from typing import BinaryIO, Iterator

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000

libc = ctypes.CDLL(None, use_errno=True)  # os.setns and os.unshare need Python 3.12


def path_of(namespace: str) -> str:
    return f"/run/netns/{namespace}"


def enter(namespace: str) -> None:
    """Moves the calling thread to the network namespace with this name."""
    with open(path_of(namespace), "rb") as file:
        _move_to(file)


@contextlib.contextmanager
def inside(namespace: str) -> Iterator[None]:
    """Moves the calling thread to a network namespace, and back at the end."""
    with open("/proc/thread-self/ns/net", "rb") as home:
        enter(namespace)
        try:
            yield
        finally:
            _move_to(home)


def unshare_mounts() -> None:
    """Gives this process a mount namespace of its own."""
    _check(libc.unshare(CLONE_NEWNS), "cannot create a mount namespace")


def _move_to(file: BinaryIO) -> None:
    _check(libc.setns(file.fileno(), CLONE_NEWNET), f"cannot enter {file.name}")


def _check(result: int, what: str) -> None:
    if result:
        raise OSError(ctypes.get_errno(), f"{what}: {os.strerror(ctypes.get_errno())}")
