"""Starts gale-lb, and reads its status and its log."""

import pathlib
import re
from collections.abc import Iterable
from typing import Any

from harness import BIN
from harness.machines import Machines
from harness.processes import Process
from harness.rest import Json


class Replica(Process):
    """A gale-lb on a machine. The wrapper is a command that replaces itself with gale-lb, such as nice. The options are those of Popen."""

    def __init__(self, machines: Machines, machine: str, config: pathlib.Path, log: pathlib.Path, programs: pathlib.Path = BIN,
                 wrapper: Iterable[object] = (), **options: Any) -> None:
        super().__init__(machines.command(machine, *wrapper, programs / "gale-lb", "--config", config), log, **options)
        self.api = machines.api(machine, timeout=2)

    def is_ready(self) -> bool:
        """Fails if the process has ended, since waiting would not help then."""
        self.require_running()
        try:
            return self.api.status_of("GET", "/readyz") == 200
        except OSError:
            return False

    def read(self, path: str) -> dict[str, Json]:
        """Returns a document below /api/v1. It is empty while the replica does not answer, or answers with an error."""
        try:
            return dict(self.api.get(f"/api/v1/{path}"))
        except OSError:
            return {}

    def status(self) -> dict[str, Json]:
        return self.read("status")

    def count_nodes(self, state: str) -> int:
        """Returns the number of nodes in a state, such as "routable", or 0 while the replica does not answer."""
        return int(self.status().get("nodes", {}).get(state, 0))


def logged_findings(log: pathlib.Path, expected: Iterable[str], offset: int = 0) -> list[str]:
    """Returns the lines of a replica's log in which an unexpected finding begins.

    An expected finding is a code, or a regular expression for the code and the subjects after it.
    """
    lines = log.read_bytes()[offset:].decode(errors="replace").splitlines()
    patterns = [re.compile(rf"Finding (?:{finding})\b") for finding in expected]
    found = [line for line in lines if re.search(r"Finding [a-z]+_\w+", line)]
    return [f"{log.name}: {line}" for line in found if not any(pattern.search(line) for pattern in patterns)]
