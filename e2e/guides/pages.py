"""Follows the pages for newcomers as a reader does: README.md, docs/tutorial.md and a guide.

A toml block replaces lb.toml on the first machine, from the block's first table to the end of the file.
An sh block runs on the first machine, unless it begins with "# on each replica", "# on a client" or "# on 10.0.0.N". That line can end
with ", while 10.0.0.N is off". A command that ends with "# → words" is repeated until it prints them. All others must succeed at once.
"""

import re
import subprocess
from collections.abc import Mapping

from lab import ROOT, Stuck, wait

FIRST_STEPS = ("README.md", "docs/tutorial.md")
REPLICAS = (1, 2, 3)
CLIENT = 0
FILE = "/etc/gale-lb/lb.toml"
PLACES = {"each replica": REPLICAS, "a client": (CLIENT,), **{f"10.0.0.{n}": (n,) for n in REPLICAS}}


class Reader:
    """A subclass provides the machines."""

    def __init__(self, own_values: Mapping[str, str]) -> None:
        self.own_values = own_values
        self.off: set[int] = set()

    def shell(self, machine: int) -> list[object]:
        """Returns the command that runs its last argument in a root shell. On the first machine, that shell is in the clone."""
        raise NotImplementedError

    def power_off(self, machine: int) -> None:
        raise NotImplementedError

    def power_on(self, machine: int) -> None:
        raise NotImplementedError

    def follow(self, page: str) -> None:
        blocks = re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)
        if {language for language, _ in blocks} != {"sh", "toml"} or not any("# → " in block for _, block in blocks):
            raise Stuck(f"{page} has blocks of sh and toml, no others, and an expected output")
        for language, block in blocks:
            try:
                (self.edit if language == "toml" else self.type)(block)
            except OSError as error:
                raise Stuck(f"the commands of {page} succeed: {error}") from error

    def edit(self, block: str) -> None:
        table = block.splitlines(keepends=True)[0]
        kept = "" if table == "[private_interface]\n" else self.run(1, f"cat {FILE}").partition(table)[0]
        self.run(1, f"cat >{FILE}", kept + self.with_own_values(block))

    def type(self, block: str) -> None:
        lines = block.splitlines()
        where = lines.pop(0).removeprefix("# on ") if block.startswith("# on ") else "10.0.0.1"
        place, _, lost = where.removesuffix(" is off").partition(", while ")
        off = set(PLACES[lost] if lost else ())
        for machine in off - self.off:
            self.power_off(machine)
        for machine in self.off - off:
            self.power_on(machine)
        self.off = off
        for machine in PLACES[place]:
            for line in lines:
                self.enter(machine, self.with_own_values(line))

    def enter(self, machine: int, line: str) -> None:
        command, _, words = line.partition("# → ")

        def prints() -> bool:
            output = self.run(machine, command)
            if words not in output:
                raise OSError(output)
            return True

        if words:
            wait(f"machine {machine}: {line}", prints)
        else:
            self.run(machine, command)

    def run(self, machine: int, command: str, text: str = "") -> str:
        result = subprocess.run(
            [*map(str, self.shell(machine)), command], input=text, capture_output=True, text=True, check=False, timeout=300)
        if result.returncode:
            raise OSError(f"machine {machine}: {command}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
        return result.stdout

    def with_own_values(self, text: str) -> str:
        for example, own in self.own_values.items():
            text = text.replace(example, own)
        return text
