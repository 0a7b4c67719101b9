"""Measures what it costs replicas to copy connections. Started by run.sh, inside a namespace that reaches all replicas."""

import argparse
import json
import pathlib
import shutil
import statistics
import time

from gale import TIMEOUT, Cluster, run_benchmark
from harness import namespaces
from harness.checks import wait
from harness.machines import Machines

ADDRESS, PORT = "10.98.9.50", 8080


def pins(network, replica):
    """The directory with the replica's packet programs, which is marked with the number of its network namespace."""
    number = pathlib.Path(namespaces.path_of(network.namespace(f"lb-{replica}"))).stat().st_ino
    return next(network.pins.glob(f"*/namespace-{number}")).parent


def has_sources(site):
    holders = {a["address"]: a["holder_address"] or "" for a in site.replicas[1].read("addresses").get("addresses", [])}
    return all(holders.get(f"10.98.2.5{n}", "").startswith(f"10.98.2.{n}:") for n in site.replicas)


def measure(site, options, copies):
    """The processor time of both followers in ms/s: one opens and closes connections, the other one can get copies of them."""
    if copies:
        wait("each replica has its source address", lambda: has_sources(site), TIMEOUT)
    leader = site.leader()
    followers = dict(zip(("sender", "receiver"), (n for n in site.replicas if n != leader)))
    time.sleep(options.settle)
    for window in range(options.windows):
        for action in ("open", "close"):
            before = {role: site.replicas[n].cpu() for role, n in followers.items()}
            flows = site.network.launch(
                f"lb-{followers['sender']}", options.data / "log", options.flows, pins(site.network, followers["sender"]), action,
                f"198.18.{window}.0", ADDRESS, PORT, options.rate, options.seconds)
            if flows.wait():
                raise SystemExit(f"bench copies: {action} failed")
            elapsed = time.monotonic() - flows.started
            for role, n in followers.items():
                yield f"{role}, {action}", 1000 * (site.replicas[n].cpu() - before[role]) / elapsed
        # After this time, the source ports can be used again.
        time.sleep(options.settle)


def main():
    parser = argparse.ArgumentParser(prog="bench copies")
    for path in ("root", "data", "flows"):
        parser.add_argument(path, type=pathlib.Path)
    parser.add_argument("network", metavar="prefix", type=Machines)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--rate", type=int, default=20000)
    parser.add_argument("binaries", metavar="DIRECTORY", nargs="*", type=pathlib.Path)
    options = parser.parse_intermixed_args()
    options.settle, options.windows = 3.5, 3
    if options.quick:
        options.rounds, options.seconds, options.settle, options.windows = 1, 1, 0, 1
    builds = [path.resolve() for path in options.binaries] or [options.root / "bin"]
    services = [
        options.network.launch(
            f"node-{n}", options.data / "log", options.root / "e2e/servers/http_node.py", f"node-{n}", f"10.98.2.{10 + n}", PORT)
        for n in (1, 2, 3)]
    measured = {}
    for _ in range(options.rounds):
        for build in builds:
            for copies in (False, True):
                for n in (1, 2, 3):
                    shutil.copy(options.data / f"lb-{n}-{'on' if copies else 'off'}.toml", options.data / f"lb-{n}.toml")
                site = Cluster(options.network, options.data, build)
                for role, value in measure(site, options, copies):
                    measured.setdefault((build, role), {}).setdefault(copies, []).append(value)
                site.stop()
    for service in services:
        service.stop()
    print(f"processor time for {options.rate} connections per second, ms/s: minimum / median / maximum, and the difference of the minima")
    print("| | not copied | copied | copying costs |\n|---|---|---|---|")
    records = []
    for (build, name), values in measured.items():
        label = name if len(builds) == 1 else f"{build}: {name}"
        cells = []
        for variant, found in (("not copied", values[False]), ("copied", values[True])):
            cells.append(f"{min(found):.0f} / {statistics.median(found):.0f} / {max(found):.0f}")
            records.append({
                "bench": "copies", "name": label, "variant": variant, "unit": "ms/s",
                "min": min(found), "median": statistics.median(found), "max": max(found)})
        print(f"| {label} | {cells[0]} | {cells[1]} | {min(values[True]) - min(values[False]):.0f} |")
    if options.json:
        options.json.write_text(json.dumps(records, indent=1) + "\n")


run_benchmark(main)
