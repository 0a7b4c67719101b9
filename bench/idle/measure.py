"""Measures idle replicas and nodes. Started by run.sh, inside a namespace that reaches all replicas."""

import argparse
import json
import pathlib
import statistics
import time

from gale import TIMEOUT, Cluster, run_benchmark
from harness.checks import wait
from harness.machines import Machines


def idle(site, seconds, show_threads):
    """Processor time per second, wake-ups per second and memory by role."""
    leader = site.leader()
    roles = [("leader" if n == leader else "follower", p) for n, p in site.replicas.items()] + [("node", p) for p in site.nodes]
    before = [(time.monotonic(), p.cpu(), p.threads()) for _, p in roles]
    time.sleep(seconds)
    result = []
    for (role, process), (since, cpu, threads) in zip(roles, before):
        elapsed, cpu, now = time.monotonic() - since, process.cpu() - cpu, process.threads()
        rows = [
            (name, 1000 * (ran - threads.get(task, (name, 0, 0))[1]) / elapsed, (woken - threads.get(task, (name, 0, 0))[2]) / elapsed)
            for task, (name, ran, woken) in now.items()]
        result += [(f"{role}: processor time, ms/s", 1000 * cpu / elapsed), (f"{role}: wake-ups, 1/s", sum(row[2] for row in rows)),
                   (f"{role}: resident memory, MB", process.resident())]
        if show_threads:
            print(f"  {role}")
            for name, ran, woken in sorted(rows, key=lambda row: -row[1]):
                if woken > 0.1:
                    print(f"    {name:16} {ran:7.2f} ms/s {woken:7.1f} wake-ups/s")
    return result


def restarts(site, times):
    follower = next(n for n in (1, 2, 3) if n != site.leader())
    for _ in range(times):
        site.replicas[follower].stop()
        time.sleep(1)
        site.replicas[follower] = site.replica(follower)
        wait("the restarted follower is ready", site.replicas[follower].is_ready, TIMEOUT, pause=0.005)
        yield "follower: start until ready, ms", 1000 * (time.monotonic() - site.replicas[follower].started)
        time.sleep(1)


def main():
    parser = argparse.ArgumentParser(prog="bench idle")
    parser.add_argument("root", type=pathlib.Path)
    parser.add_argument("network", metavar="prefix", type=Machines)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--threads", action="store_true")
    parser.add_argument("binaries", metavar="DIRECTORY", nargs="*", type=pathlib.Path)
    options = parser.parse_intermixed_args()
    settle, times = 15, 3
    if options.quick:
        options.rounds, options.seconds, settle, times = 1, 2, 1, 1
    builds = [path.resolve() for path in options.binaries] or [options.root / "bin"]
    services = [
        options.network.launch(
            f"node-{n}", options.data / "log", options.root / "e2e/servers/http_node.py", f"node-{n}", f"10.98.2.{10 + n}", 8080)
        for n in (1, 2, 3)]
    measured = {}
    for turn in range(options.rounds):
        for build in builds:
            site = Cluster(options.network, options.data, build)
            time.sleep(settle)
            show_threads = options.threads and turn == 0
            if show_threads:
                print(build)
            for name, value in [*idle(site, options.seconds, show_threads), *restarts(site, times)]:
                measured.setdefault(name, {}).setdefault(str(build), []).append(value)
            site.stop()
    for service in services:
        service.stop()
    print("minimum / median / maximum of: " + ", ".join(map(str, builds)))
    for name, values in measured.items():
        cells = [f"{min(v):7.1f} /{statistics.median(v):7.1f} /{max(v):7.1f}" for v in values.values()]
        print(f"{name:36} " + "   ".join(cells))
    if options.json:
        options.json.write_text(json.dumps(measured, indent=2) + "\n")


run_benchmark(main)
