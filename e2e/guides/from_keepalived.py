"""Follows docs/guides/keepalived.md on hosts of e2e/hosts/systemd.sh, with packages of the programs in bin. run.sh starts it."""

import argparse
import contextlib
import os
import pathlib
import shutil
import signal
import sys

from floating.failures import GALE, KEEPALIVED, Pair
from floating.traffic import NET
from floating.units import Units
from harness import ROOT
from harness.checks import Failed
from harness.processes import call
from hosts import HOSTS, HostReader
from lab import Network
from pages import CLIENT, REPLICAS
from report import Report

PAGE = "docs/guides/keepalived.md"
LOGS = ROOT / ".build/guides/keepalived"
PACKAGES = ".build/guides/keepalived/packages"


def compare(pair: Pair) -> None:
    hosts = pair.hosts
    # Three failures later, new-1 is the master, as the page assumes.
    pair.set_up(master=2)
    pair.fail_in_turns(KEEPALIVED, holder=2)

    for n in REPLICAS:
        hosts.admit_root(n)
        hosts.run(n, f"cp /repository/{PACKAGES}/*.deb ~")
    hosts.follow(PAGE, "Prepare")
    with pair.measure(GALE, "switch", 1):
        hosts.follow(PAGE, "Switch")
    pair.recover(GALE, "switch", 2)
    hosts.follow(PAGE, "Try a failover")
    pair.recover(GALE, "trial", 2)
    pair.check_clients(holder=1)
    pair.fail_in_turns(GALE, holder=1)
    pair.check_clients(holder=2)
    Units(pair).run()

    with pair.measure(KEEPALIVED, "switch", 1):
        hosts.follow(PAGE, "Go back")
    pair.report.require("the way back: never two holders", pair.recover(KEEPALIVED, "switch", 2) == 0)
    pair.report.require(f"{PAGE} does what it says", True)


def save_logs(hosts: HostReader) -> None:
    for n in (CLIENT, *REPLICAS):
        with contextlib.suppress(OSError):  # it may be off
            text = hosts.run(n, "journalctl -o short-precise; ip address; galectl addresses || true; galectl status || true")
            (LOGS / f"machine-{n}.log").write_text(text)


def main() -> int:
    usage = argparse.ArgumentParser(description=__doc__)
    usage.add_argument("--json", type=pathlib.Path)
    options = usage.parse_args()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))

    if LOGS.exists():
        shutil.rmtree(LOGS)
    LOGS.mkdir(parents=True)
    print("\nkeepalived", flush=True)
    call(ROOT / "eng/package/build.sh", "-z", 0, ROOT / "bin", ROOT / PACKAGES)
    report, hosts = Report(), HostReader({"10.0.0.": NET}, LOGS)
    try:
        call(HOSTS, "servers")
        with contextlib.closing(Pair(Network(os.environ.get("GALE_HOSTS_PREFIX", "galehosts-"), LOGS), hosts, report)) as pair:
            compare(pair)
    except (Failed, OSError) as failure:
        report.require(str(failure), False)
    finally:
        save_logs(hosts)
        call(HOSTS, "down")
        shutil.rmtree(ROOT / PACKAGES)
    report.print()
    if options.json:
        report.write(options.json)
    if not report.passed:
        print(f"  The logs are in {LOGS.relative_to(ROOT)}.")
    return 0 if report.passed else 1


if __name__ == "__main__":
    sys.exit(main())
