"""Runs one guide and prints its results. run.sh starts it, and describes the options."""

import argparse
import importlib
import pathlib
import shutil
import signal
import subprocess
import sys
import types

from balancers import OTHERS, Gale
from harness import ROOT
from harness.checks import Failed
from harness.replicas import logged_findings
from lab import Lab
from pages_in_lab import follow
from report import Report
from shared import SharedGale
from upgrade import upgrade


def compare(lab: Lab, guide: str, scenario: types.ModuleType, options: argparse.Namespace, report: Report) -> None:
    shared = options.name.endswith("-shared")
    gale = (SharedGale if shared else Gale)(lab, options.config or ROOT / f"configs/examples/{guide}.toml")
    run = scenario.run_shared if shared else scenario.run
    try:
        (scenario.run_quickly if options.quick else run)(lab, gale, report)
    except Failed as failure:
        report.require(str(failure), False)
    finally:
        gale.save_state()
    findings = [line for log in sorted(lab.logs.glob("lb-?.log")) for line in logged_findings(log, gale.expected_findings)]
    report.require("\n          ".join(["no replica has an unexpected finding", *findings]), not findings)


def main() -> int:
    usage = argparse.ArgumentParser(description=__doc__)
    usage.add_argument("name")
    usage.add_argument("--prefix", required=True)
    usage.add_argument("--usr", type=pathlib.Path, required=True)
    usage.add_argument("--config", type=pathlib.Path)
    usage.add_argument("--import", dest="imported", action="store_true")
    usage.add_argument("--json", type=pathlib.Path)
    usage.add_argument("--quick", action="store_true")
    usage.add_argument("--release", type=pathlib.Path)
    options = usage.parse_args()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))

    logs = ROOT / ".build/guides" / options.name
    if logs.exists():
        shutil.rmtree(logs)
    logs.mkdir(parents=True)
    print(f"\n{options.name}", flush=True)
    if options.imported:
        options.config = logs / "imported.toml"
        imported = subprocess.check_output([ROOT / "bin/galectl", "import", "--strict", OTHERS / f"{options.name}.cfg"], text=True)
        options.config.write_text(imported.replace("# cluster_key =", "cluster_key ="))  # as the comment above that line advises
    report = Report()
    with Lab(options.prefix, options.usr, logs) as lab:
        # The clients' libraries exist only now, with the packages over /usr.
        importlib.invalidate_caches()
        guide = options.name.removesuffix("-shared").removesuffix("-pages").removesuffix("-upgrade")
        scenario = importlib.import_module(f"scenarios.{guide.replace('-', '_')}")
        if options.name.endswith("-pages"):
            follow(lab, guide, scenario, report)
        elif options.release:
            try:
                upgrade(lab, guide, scenario, options.release, report)
            except Failed as failure:
                report.require(str(failure), False)
        else:
            compare(lab, guide, scenario, options, report)
    report.print()
    if options.json:
        report.write(options.json)
    if not report.passed:
        print(f"  The logs are in {logs.relative_to(ROOT)}.")
    return 0 if report.passed else 1


sys.exit(main())
