"""Creates cluster keys and tokens, with the galectl of the build that will use them."""

import pathlib

from harness import BIN, ROOT
from harness.machines import Machines
from harness.processes import call


def create_key(file: pathlib.Path, programs: pathlib.Path = BIN) -> pathlib.Path:
    """Replaces the file with a new cluster key, and returns it."""
    file.unlink(missing_ok=True)
    call(programs / "galectl", "key", "create", file)
    return file


def create_token(machines: Machines, machine: str, role: str, programs: pathlib.Path = BIN) -> str:
    """Returns a new token from the replica on a machine. Waits until the cluster takes tokens."""
    return call(ROOT / "e2e/topology/token.sh", machines.namespace(machine), role, programs / "galectl").strip()


def write_secret(file: pathlib.Path, text: str) -> None:
    file.touch(mode=0o600)
    file.write_text(text + "\n")
