"""Follows the pages for newcomers as a reader does: README.md, docs/peer-list.md and a guide.

A place is a key of PLACES, such as "each replica", "a client" or "10.0.0.2".
A block that begins with "# FILE, on PLACE" is that file. Other toml blocks change /etc/gale-lb/lb.toml on the first machine. One that
begins with "# lb.toml: add this" is appended. Any other replaces the file from the block's first table to the end.
An sh block runs on the first machine, unless it begins with "# on PLACE". That line can end with ", while 10.0.0.N is off" or with
", after Ctrl-C". A command that ends with "# keeps running" runs until such a block, and must then stop with 0.
A command that ends with "# → words" is repeated until it prints them. All others must succeed at once.
"""

import os
import pathlib
import re
import signal
import subprocess
from collections.abc import Collection, Mapping

from harness import ROOT
from harness.checks import Failed, wait
from harness.processes import Process

TUTORIAL = "docs/tutorial.md"
PEER_LIST = "docs/peer-list.md"
FIRST_STEPS = ("README.md", PEER_LIST)
REPLICAS = (1, 2, 3)
NODES = (11, 12)
CLIENT = 0
MONITOR = 5
FILE = "/etc/gale-lb/lb.toml"
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
PLACES = {
    "each replica": REPLICAS, "each node": NODES, "a client": (CLIENT,), "the new machine": (3,), "10.0.0.10": (MONITOR,),
    **{f"10.0.0.{n}": (n,) for n in REPLICAS},
}


class Reader:
    """A subclass provides the machines."""

    def __init__(self, own_values: Mapping[str, str], logs: pathlib.Path) -> None:
        self.own_values, self.logs = own_values, logs
        self.running: list[tuple[str, Process]] = []
        self.off: set[int] = set()

    def shell(self, machine: int) -> list[object]:
        """Returns the command that runs its last argument in a root shell. On the first machine, that shell is in the clone."""
        raise NotImplementedError

    def power_off(self, machine: int) -> None:
        raise NotImplementedError

    def power_on(self, machine: int) -> None:
        raise NotImplementedError

    def follow(self, page: str, heading: str = "") -> None:
        """Follows a whole page, or its section with that heading."""
        text = (ROOT / page).read_text()
        blocks = BLOCK.findall(text)
        if {language for language, _ in blocks} != {"sh", "toml"} or not any("# → " in block for _, block in blocks):
            raise Failed(f"{page} has blocks of sh and toml, no others, and an expected output")
        if heading and not (blocks := BLOCK.findall(text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0])):
            raise Failed(f"{page} has a section {heading} with blocks")
        self.follow_blocks(page, blocks)

    def follow_recipe(self, name: str, heading: str, languages: Collection[str] = ("sh", "toml", "yaml")) -> None:
        """Follows a page of docs/operations from a heading to the next one."""
        page = f"docs/operations/{name}"
        section = (ROOT / page).read_text().partition(f"## {heading}\n")[2].partition("\n##")[0]
        blocks = [(language, block) for language, block in BLOCK.findall(section) if language in languages]
        if not blocks:
            raise Failed(f"{page} has a section {heading} with blocks")
        self.follow_blocks(page, blocks)

    def follow_blocks(self, page: str, blocks: list[tuple[str, str]]) -> None:
        for language, block in blocks:
            try:
                (self.type if language == "sh" else self.edit)(block)
            except OSError as error:
                raise Failed(f"the commands of {page} succeed: {error}") from error
        if self.running:
            raise Failed(f"{page} ends what it starts")

    def edit(self, block: str) -> None:
        if named := re.match(r"# (\S+), on (.+)", block):
            for machine in PLACES[named[2]]:
                self.run(machine, f"cat >{named[1]}", self.with_own_values(block))
            return
        first = block.splitlines(keepends=True)[0]
        kept = "" if first == "[private_interface]\n" else self.run(1, f"cat {FILE}")
        if first != "# lb.toml: add this\n":
            kept = kept.partition(first)[0]
        self.run(1, f"cat >{FILE}", kept + self.with_own_values(block))

    def type(self, block: str) -> None:
        lines = block.replace("\\\n", "").splitlines()
        where = lines.pop(0).removeprefix("# on ") if block.startswith("# on ") else "10.0.0.1"
        if where.endswith(", after Ctrl-C"):
            self.interrupt()
        place, _, lost = where.removesuffix(", after Ctrl-C").removesuffix(" is off").partition(", while ")
        off = set(PLACES[lost] if lost else ())
        for machine in off - self.off:
            self.power_off(machine)
        for machine in self.off - off:
            self.power_on(machine)
        self.off = off
        for line in lines:  # on all machines before the next, which may need a quorum
            for machine in PLACES[place]:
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
        elif line.endswith("# keeps running"):
            self.start(machine, line)
        else:
            self.run(machine, command)

    def start(self, machine: int, command: str) -> None:
        """Runs a command as in a terminal of its own."""
        words = ["env", "--default-signal=INT", *self.shell(machine), command]
        process = Process(words, self.logs / f"terminals-{machine}.log", start_new_session=True)
        self.running.append((f"machine {machine}: {command}", process))

    def interrupt(self) -> None:
        for what, process in self.running:
            if process.poll() is not None:
                raise OSError(f"{what}: ended by itself with exit code {process.returncode}")
            os.killpg(process.pid, signal.SIGINT)
            wait(f"{what}: stops at Ctrl-C", lambda: process.poll() is not None)
            if process.returncode:
                raise OSError(f"{what}: exit code {process.returncode} after Ctrl-C")
        self.running.clear()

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
