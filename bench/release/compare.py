"""Runs three benchmarks with two builds, and decides whether this one is slower. Started by run.sh in the repository's root."""

import argparse
import dataclasses
import filecmp
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys

import report
import rounds

TOLERANCE = 1.05  # two starts of one build can differ by a few percent, for example by where their memory is
UNCERTAIN = 1.5  # an interval that reaches this far does not show that a build is fast enough
SLOWER, NOISY, ZERO = "clearly slower", "too noisy", "nothing measured"
LOGS = pathlib.Path(".build/bench/release")


class NotCompared(Exception):
    pass


@dataclasses.dataclass
class Figure:
    name: str
    unit: str
    now: dict
    release: dict

    def cost(self, risk=rounds.RISK):
        """The time that this build needs for a unit of work, divided by that of the release."""
        return rounds.compare(self.release, self.now, risk) if self.unit.endswith("/s") else rounds.compare(self.now, self.release, risk)

    def problem(self, risk=rounds.RISK):
        cost = self.cost(risk)
        if not cost or not cost.median:
            return ZERO
        if cost.verdict == rounds.TOO_FEW:
            return rounds.TOO_FEW
        if cost.low > TOLERANCE:
            return SLOWER
        return NOISY if cost.high > UNCERTAIN else None


def run(bench, count, *arguments):
    """Returns the rounds of a benchmark by name, variant and unit."""
    log, records = LOGS / f"{bench}.log", LOGS / f"{bench}.json"
    records.unlink(missing_ok=True)
    command = [f"bench/{bench}/run.sh", *arguments, "--rounds", str(count), "--json", records]
    with open(log, "ab") as output, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as child:
        status = child.wait()
    if status or not records.exists():
        print(*log.read_text(errors="replace").splitlines()[-10:], sep="\n", file=sys.stderr)
        raise NotCompared(f"bench {bench} has ended with status {status} and without a result; see {log}")
    return {(record["name"], record["variant"], record["unit"]): record["rounds"] for record in json.loads(records.read_text())}


def pair(name, found, now, release):
    if now not in found or release not in found:
        raise NotCompared(f"{name} was not measured with both builds")
    return Figure(name, now[2], found[now], found[release])


def run_apart(bench, count, *arguments):
    """As run, but with new processes for each round. The interval of one process does not show what the place of its memory costs."""
    found = {}
    for turn in range(1, count + 1):
        for key, values in run(bench, 3, *arguments).items():
            found.setdefault(key, {})[turn] = statistics.median(values.values())
    return found


def packets(options, suspects):
    count, arguments = options.rounds or 21, [*["--quick"] * options.quick, "--against", options.against]
    if suspects:
        found = run_apart("packets", count, *arguments, "--only", "|".join(sorted({name.rpartition(", ")[0] for name in suspects})))
    else:
        found = run("packets", count, *arguments)
    cells = [(name.removesuffix(", now"), flows, unit) for name, flows, unit in found if name.endswith(", now")]
    if not cells:
        raise NotCompared("no packet was measured")
    return [
        pair(f"{name}, {flows}", found, (f"{name}, now", flows, unit), (f"{name}, against", flows, unit)) for name, flows, unit in cells]


def traffic(options, _suspects):
    modes = {mode: (f"gale-{mode}-tc", f"gale-{mode}-tc@{options.against}/bin") for mode in ("l4", "l3")}
    found = run(
        "wire", options.rounds or 31, *["--quick"] * options.quick, "--offload", "--seconds", "0.2", "--only",
        "connections,requests,bulk1,datagrams", *sum(modes.values(), ()))
    return [
        pair(f"{mode} {name}", found, (name, now, unit), (name, release, unit)) for mode, (now, release) in modes.items()
        for name, unit in (("connections", "1/s"), ("requests", "1/s"), ("1 stream", "Gbit/s"), ("datagrams", "k/s"))]


def writes(options, _suspects):
    found = run(
        "raft", options.rounds or 31, *["--quick"] * options.quick, "--only", "orders", "--seconds", "0.2", "--against",
        options.against / "bin")
    names = [f"{clients}, writes" for clients in ("1 client", "16 clients", "256 clients")]
    return [pair(name, found, (name, "gale-lb", "1/s"), (name, "against", "1/s")) for name in names]


PARTS = {"packets": packets, "traffic": traffic, "writes": writes}


def decide(parts, measure):
    """Returns each figure with its part and its problem, and the reasons for which parts could not be compared.

    Among dozens of figures, some look slower by chance. So the first measurement only selects suspects, and a second one decides.
    There the suspects share the risk of one interval (Bonferroni).
    """
    failures = []

    def measure_all(names, suspects=()):
        for part in names:
            try:
                figures = measure(part, [name for of, name in suspects if of == part])
                yield from (((part, figure.name), figure) for figure in figures)
            except NotCompared as reason:
                failures.append(f"{part}: {reason}")

    results = {key: (figure, figure.problem()) for key, figure in measure_all(parts)}
    suspects = [key for key, (_, problem) in results.items() if problem in (SLOWER, NOISY)]
    again = dict(measure_all(dict.fromkeys(part for part, _ in suspects), suspects))
    for key in suspects:
        results[key] = (again[key], again[key].problem(rounds.RISK / len(suspects))) if key in again else (results[key][0], "not confirmed")
    return [(part, figure, problem) for (part, _), (figure, problem) in results.items()], failures


def conclude(options, results, failures):
    """Prints the outcome, and returns the exit status."""
    report.print_table(["", "release", "this build", "time, this build / release", "problem"], [
        [f"{figure.name}, {figure.unit}", *(report.number(statistics.median(side.values())) for side in (figure.release, figure.now)),
         figure.cost(), problem] for _, figure, problem in results])
    report.print_legend(figure.cost() for _, figure, _ in results)
    if options.json:
        report.write_json(options.json, [
            {"bench": "release", "name": figure.name, "variant": part, "unit": figure.unit, **report.spread(figure.now.values()),
             **(figure.cost().fields() if figure.cost() else report.NO_RATIO), "problem": problem} for part, figure, problem in results])
    expected = (None, SLOWER, rounds.TOO_FEW) if options.quick else (None, SLOWER)
    failures = failures + [f"{part}: {figure.name}: {problem}" for part, figure, problem in results if problem not in expected]
    slower = [f"{part}: {figure.name}" for part, figure, problem in results if problem == SLOWER]
    for line in [*(f"Not compared: {reason}" for reason in failures), *(f"Clearly slower: {name}" for name in slower)]:
        print(line)
    if slower:
        return 1
    if failures:
        return 3
    print("The benchmarks work. --quick compares nothing." if options.quick else f"None of {len(results)} figures is clearly slower.")
    return 0


def build_problem(clone, needs_optimized):
    for program in (clone / "bin/gale-lb", clone / "bin/gale-node", clone / "bin/galectl"):
        if not program.is_file():
            return f"{program} is missing"
        # build.sh copies the builds for tests and for the demo from directories with a suffix.
        slow_builds = clone.glob(f".build/publish/{program.name}-*/{program.name}")
        if needs_optimized and any(filecmp.cmp(program, slow, shallow=False) for slow in slow_builds):
            return f"{program} is not optimized"
    return None


def knows_keys(clone):
    return "\n  tokens " in subprocess.check_output([clone / "bin/galectl", "--help"], text=True)


def main():
    parser = argparse.ArgumentParser(prog="bench release", usage=argparse.SUPPRESS, allow_abbrev=False)
    other = parser.add_mutually_exclusive_group()
    other.add_argument("commit", nargs="?", metavar="COMMIT")
    other.add_argument("--against", type=pathlib.Path)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json")
    parser.add_argument("--rounds", type=rounds.count)
    parser.add_argument("--only", type=lambda text: text.split(","), default=list(PARTS))
    parser.add_argument("--print-commit", metavar="DEFAULT", help="for build.sh: only print the commit that it has to build, if any")
    parser.add_argument("--built", type=pathlib.Path, help="for build.sh: where it has built that commit")
    options = parser.parse_args()
    if unknown := set(options.only) - PARTS.keys():
        parser.error(f"there is no part {min(unknown)}; there are: {' '.join(PARTS)}")
    if options.print_commit:
        print("" if options.against else options.commit or options.print_commit)
        return 0
    options.against = options.against or options.built
    if not options.against:
        parser.error("give --against CLONE, or let ./build.sh bench release build a commit")
    if options.quick:
        options.rounds = 1
    for clone in (pathlib.Path("."), options.against):
        if problem := build_problem(clone, needs_optimized=not options.quick):
            print(f"Not compared: {problem}; run {clone}/build.sh build")
            return 3
    if not knows_keys(options.against):
        print("Both builds run without a cluster key, because the other one has none.")
        os.environ["GALE_BENCH_NO_KEY"] = "1"
    LOGS.mkdir(parents=True, exist_ok=True)
    for log in LOGS.glob("*.log"):
        log.unlink()
    # The benchmark gets the same signal. Leaving run() waits until it has removed its namespaces.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: sys.exit(128 + received))

    def measure(part, suspects):
        print(f"measuring {part}; the output is in {LOGS}", file=sys.stderr)
        return PARTS[part](options, suspects)

    return conclude(options, *decide(options.only, measure))


if __name__ == "__main__":
    sys.exit(main())
