"""Upgrades a cluster of the last release that runs that release's file of a guide, while clients use the real servers.

The file stays as it is, and the replicas enforce it. A scenario lists its clients' sessions in SESSIONS.
"""

import pathlib
import time
import types

from balancers import Gale
from clients import FAILED, Client
from harness import BIN
from harness.checks import wait
from harness.keys import create_key
from harness.processes import call
from harness.replicas import Replica
from harness.rest import Json
from lab import AUXILIARY, Lab
from pages import BLOCK, PEER_LIST, TUTORIAL
from report import Report
from shared import ADDRESS

QUORUM = "[load_balancer_quorum]\n"
SETTLING_SECONDS = 12  # changed checks and deadlines have had their effect by then


def released_file(release: pathlib.Path, guide: str) -> str:
    if guide != "tutorial":
        return (release / f"configs/examples/{guide}.toml").read_text()
    page = release / (PEER_LIST if (release / PEER_LIST).exists() else TUTORIAL)  # up to 0.5.0, the tutorial has that file
    return next(str(block) for _, block in BLOCK.findall(page.read_text()) if 'failover = "arp"' in block)


class UpgradedGale(Gale):
    """Each replica has directories that outlast its process."""

    def __init__(self, lab: Lab, release: pathlib.Path, guide: str) -> None:
        text = released_file(release, guide).replace(QUORUM, f"{QUORUM}enforce_single_configuration = true\n")
        super().__init__(lab, lab.install("released.toml", text))
        self.file = lab.install("/etc/gale-lb/lb.toml", self.in_own_network())
        self.released = release / "bin"
        self.replicas: dict[int, Replica] = {}

    def launch(self, n: int, programs: pathlib.Path) -> None:
        mounts = 'mount --bind "$1" /var/lib && mount --bind "$2" /sys/fs/bpf && shift 2 && exec "$@"'
        wrapper = ("setsid", "unshare", "--mount", "sh", "-c", mounts, "sh", self.lab.directory(f"lib-{n}"), self.lab.data / f"bpf-{n}")
        log = self.lab.logs / f"lb-{n}.log"
        self.replicas[n] = Replica(self.lab, self.machine(n), self.file, log, programs, wrapper, cwd=self.lab.data)

    def start(self) -> None:
        create_key(self.file.with_name("cluster.key"), self.released)
        for n in self.machines:
            call("mount", "-t", "bpf", "bpf", self.lab.directory(f"bpf-{n}"))
            self.lab.on(self.machine(n), "ethtool", "-K", "priv", "tx", "on")  # as on real machines
            self.lab.on(self.machine(n), "sysctl", "-qw", "net.ipv4.conf.all.arp_announce=2")  # as the package does
            self.launch(n, self.released)
        wait("all replicas are ready", lambda: all(replica.is_ready() for replica in self.replicas.values()))

    def upgrade(self, n: int) -> None:
        self.replicas[n].stop()
        self.launch(n, BIN)
        wait(f"lb-{n} is ready with this release", self.replicas[n].is_ready)

    def version(self) -> int:
        return int(self.get("state")["state_version"])

    def shares(self) -> dict[str, Json]:
        return {service["name"]: self.get(f"services/{service['name']}/ring")["shares"] for service in self.get("services")["services"]}


def upgrade(lab: Lab, guide: str, scenario: types.ModuleType, release: pathlib.Path, report: Report) -> None:
    scenario.start_servers(lab)
    gale = UpgradedGale(lab, release, guide)
    try:
        gale.start()
        wait("each service has nodes", lambda: min(map(len, gale.shares().values()), default=0))
        gale.wait_until_healthy()
        clients = [Client(lab, ADDRESS, session, 0.05, f"node-{AUXILIARY}") for session in scenario.SESSIONS for _ in range(3)]
        for client in clients:
            lab.cleanup.callback(client.stopped.set)
        wait("all clients are served", lambda: FAILED not in {client.last() for client in clients})
        version, shares, began = gale.version(), gale.shares(), time.monotonic()

        for n in gale.machines:
            lab.say(f"lb-{n} is upgraded")
            gale.upgrade(n)
        wait("the state version rises", lambda: gale.version() > version)
        lab.say("the upgrade is finished")
        time.sleep(SETTLING_SECONDS)

        answers = [sample.answer for client in clients for sample in client.since(began)]
        report.figure("requests", {gale.name: len(answers)})
        report.require("no request fails", FAILED not in answers and FAILED not in {client.last() for client in clients})
        report.require("each service has the nodes that it had", gale.shares() == shares)
        gale.wait_until_healthy()
        findings = {finding["code"] for n in gale.machines for finding in gale.get("status", n)["findings"]}
        report.require("the files match the cluster", not any(code.startswith("file_") for code in findings))
    finally:
        gale.save_state()
