"""Follows the pages for newcomers in network namespaces, up to a guide with its real servers."""

import os
import types

from harness import ROOT
from harness.checks import Failed, wait
from harness.processes import call
from lab import AUXILIARY, OWN_VALUES, Lab
from pages import CLIENT, FIRST_STEPS, NODES, REPLICAS, Reader
from report import Report


class LabReader(Reader):
    def __init__(self, lab: Lab, password: str) -> None:
        super().__init__({**OWN_VALUES, "example-password": password}, lab.logs)
        self.lab = lab
        lab.install("/etc/group", "root:x:0:\ngale-lb:x:999:\nnogroup:x:65534:\n")
        os.makedirs("/etc/gale-lb", exist_ok=True)
        for n in (*REPLICAS, *NODES):
            for directory in ("bin", "clone", "root", "units", "etc/gale-lb", "var/lib"):
                lab.directory(f"machines/10.98.2.{n}/{directory}")
            (lab.data / f"machines/10.98.2.{n}/clone/bin").symlink_to(ROOT / "bin")
            call("mount", "-t", "bpf", "bpf", lab.directory(f"machines/10.98.2.{n}/sys/fs/bpf"))

    def shell(self, machine: int) -> list[object]:
        if machine == CLIENT:
            return self.lab.command(f"node-{AUXILIARY}", "env", "no_proxy=*", "bash", "-euc")
        disk = self.lab.data / f"machines/10.98.2.{machine}"
        name = f"node-{machine - 10}" if machine in NODES else f"lb-{machine}"
        return self.lab.command(name, "unshare", "--mount", "--uts", ROOT / "e2e/guides/machine.sh", disk, self.lab.logs)

    def power_off(self, machine: int) -> None:
        self.lab.set_cable(f"lb-{machine}", "priv", "down")
        self.run(machine, "lose_power")

    def power_on(self, machine: int) -> None:
        self.lab.set_cable(f"lb-{machine}", "priv", "up")
        self.run(machine, "boot")

    def has_no_other_warning(self) -> bool:
        for n in REPLICAS:
            status = self.run(n, "galectl status")
            if any(line.startswith("warning") and "unclean_stop, replica 10.98.2.3:" not in line for line in status.splitlines()):
                raise OSError(status)
        return True


def follow(lab: Lab, guide: str, scenario: types.ModuleType, report: Report) -> None:
    """A scenario with a function follow leads through its guide itself, so that it can act between the sections."""
    reader = LabReader(lab, getattr(scenario, "PASSWORD", "example-password"))
    try:
        for page in (*FIRST_STEPS, f"docs/guides/{guide}.md"):
            lab.say(page)
            if page not in FIRST_STEPS:
                scenario.start_servers(lab)
            if page not in FIRST_STEPS and hasattr(scenario, "follow"):
                scenario.follow(lab, reader, page, report)
            else:
                reader.follow(page)
            report.require(f"{page} does what it says", True)
        wait("the replicas have only the warnings that the tutorial explains", reader.has_no_other_warning)
    except Failed as failure:
        report.require(str(failure), False)
