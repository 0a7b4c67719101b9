"""Measures what new connections notice of faults, with all contenders at once. Started by run.sh in the repository's root."""

import argparse
import json
import os
import pathlib
import random
import sys
import time

import report
import rounds
from gale import HAS_KEY, TIMEOUT, run_benchmark
from harness import BIN, ROOT
from harness.checks import Failed, becomes, wait
from recovery import client, figures, situations, verdicts
from recovery.contenders import Contender, Gale, Pair
from recovery.network import BALANCER_SETTINGS, NODE_SETTINGS, Network

DATA = ROOT / ".build/bench/recovery"
CONTENDERS = ["gale", "gale-tuned", "pair", "pair-tuned"]
ATTEMPTS = 5


def parse_options(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench recovery", usage=argparse.SUPPRESS, allow_abbrev=False)
    parser.add_argument("--prefix", help="for run.sh; without it, this program only checks the options and prints the contenders")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", type=pathlib.Path)
    parser.add_argument("--rounds", type=rounds.count)
    parser.add_argument("--only")
    parser.add_argument("--hook", choices=("tc", "xdp"), default="tc")
    parser.add_argument("--ip", type=int, choices=(4, 6), default=4)
    parser.add_argument("--programs", type=lambda text: pathlib.Path(text).resolve(), default=BIN)
    parser.add_argument("contenders", nargs="*")
    options = parser.parse_intermixed_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 3)
    only = {"server_killed", "holder_dies"} if options.quick else set(situations.DEFAULT)
    if options.only is not None:
        only = set(situations.ALL if options.only == "all" else options.only.split(","))
    if "leader_dies" in only:
        only.add("holder_dies")
    contenders = set(options.contenders or (("gale", "pair-tuned") if options.quick else CONTENDERS))
    for kind, chosen, known in (("situation", only, list(situations.ALL)), ("contender", contenders, CONTENDERS)):
        if unknown := chosen.difference(known):
            parser.error(f"there is no {kind} {min(unknown)!r}; there are: {' '.join(known)}")
    options.only = [name for name in situations.ALL if name in only]
    options.contenders = [name for name in CONTENDERS if name in contenders]
    if options.json and (options.json.is_dir() or not options.json.parent.is_dir()):
        parser.error("--json needs a file in a directory that exists")
    for program in ("gale-lb", "gale-node", "galectl") if options.contenders[0].startswith("gale") else ():
        if not os.access(options.programs / program, os.X_OK):
            parser.error(f"there is no program {options.programs / program}")
    return options


def print_settings(options: argparse.Namespace, contenders: list[Contender]) -> None:
    print(f"IPv{options.ip}; GaleLB forwards in {options.hook.upper()}, {'with' if HAS_KEY else 'without'} a cluster key.")
    print("These settings differ from the defaults, apart from addresses, names, paths and those of e2e/topology.sh:\n")
    common = ["all programs run at nice -10", f"balancers: {' '.join(BALANCER_SETTINGS)}", f"nodes: {' '.join(NODE_SETTINGS)}"]
    for name, lines in (("all", common), *((contender.name, contender.settings()) for contender in contenders)):
        print(f"{name}:", *(f"    {line}" for line in lines), sep="\n")
    print(flush=True)


def prepare(contenders: list[Contender], leads: bool) -> None:
    """Waits until nothing is left of the last fault, and until the right machines hold the addresses."""
    def obstacles(contender: Contender) -> list[str]:
        if problems := contender.problems():
            return problems
        if contender.is_placed(leads):
            return contender.unserved()
        contender.place(leads)
        return ["the address is not where the situation needs it"]

    for contender in contenders:
        contender.forget_failures()
    for contender in contenders:
        becomes(f"what keeps {contender.name} from the next fault", lambda: obstacles(contender), [], 2 * TIMEOUT, pause=0.3)


def measure(network: Network, contenders: list[Contender], name: str, turn: int) -> tuple[dict[str, dict[str, float]], float]:
    """Returns the figures of each service, and the longest stall of the client."""
    situation, file = situations.ALL[name], DATA / f"{name}-{turn + 1}.json"
    services = [service for contender in contenders for service in contender.services]
    for _ in range(ATTEMPTS):
        prepare(contenders, situation.holder_leads)
        (DATA / "client.log").unlink(missing_ok=True)
        load = network.run("client", sys.executable, client.__file__, file, *(f"{s.name}={s.address}:{s.port}" for s in services))
        wait("the client starts", lambda: client.READY in load.log.read_text(), TIMEOUT)
        # The fault may come at any moment between two checks.
        time.sleep(0.5 + random.uniform(0, 2))
        holders = {contender: n for contender in contenders if contender.is_placed(situation.holder_leads) for n in contender.holders()}
        if len(holders) == len(contenders):
            break
        load.stop()
    else:
        raise Failed(f"{name}: addresses or leaders have moved {ATTEMPTS} times without a fault; the machine is probably too busy")
    for group in network.groups:
        group.deaths.clear()
    with situation.begin(situations.Scene(network, holders, turn)):
        load.require_running()
        load.stop()
    seen = json.loads(file.read_text())
    file.write_text(json.dumps(seen | {"deaths": {service.name: service.group.deaths for service in services}}))
    return {
        service.name: figures.count([figures.Connection(*one) for one in seen["connections"][service.name]], service.group.deaths)
        for service in services}, seen["stall"]


def records_of(results: verdicts.Results) -> list[dict[str, object]]:
    """Returns a record for each figure, with its ratio to the tuned pair."""
    lines = [
        (turn, service, f"{situation}: {name}, {figures.UNITS[name]}", round(value, 3))
        for (situation, service), turns in results.items() for turn, found in enumerate(turns) for name, value in found.items()]
    return list(report.summarize("recovery", lines, verdicts.PEER)[0].values())


def record_of(verdict: verdicts.Verdict) -> dict[str, object]:
    requirement = verdict.requirement
    return {
        "bench": "recovery", "name": f"{requirement.situation}: requirement", "variant": verdict.service,
        "unit": figures.UNITS[requirement.figures[0]], **report.spread(verdict.rounds), "rounds": dict(enumerate(verdict.rounds)),
        "requirement": requirement.text, "value": verdict.value, "limit": verdict.limit, "aim": verdict.aim, "holds": verdict.holds}


def print_figures(situation: str, results: verdicts.Results) -> None:
    def cell(values: list[float]) -> str:
        spread = report.spread([round(value, 2) for value in values])
        return str(report.number(spread["min"]) if spread["min"] == spread["max"] else report.spread_text(spread))

    report.print_table([situation, *(f"{name}, s" if unit == "s" else name for name, unit in figures.UNITS.items())], [
        [service, *(cell([found[name] for found in turns]) for name in figures.UNITS)]
        for (of, service), turns in results.items() if of == situation])


def conclude(options: argparse.Namespace, results: verdicts.Results, stalls: dict[str, float]) -> int:
    """Prints the outcome, and returns the exit status."""
    print(f"\n{figures.LEGEND}Three figures are minimum / median / maximum.\n")
    for situation in dict.fromkeys(situation for situation, _ in results):
        print_figures(situation, results)
    judged = [] if options.quick else list(verdicts.judge(results))
    if options.json:
        records = records_of(results) + [record_of(verdict) for verdict in judged if verdict.rounds]
        report.write_json(options.json, [record | {"hook": options.hook, "ip": options.ip} for record in records])
    if options.quick:
        print("The benchmark works. --quick gives no verdicts.")
        return 0
    report.print_table(["situation", "requirement", "service", "measured", "limit", "aim", "verdict"], [
        [one.requirement.situation, one.requirement.text, one.service,
         *(None if value is None else report.number(value) for value in (one.value, one.limit, one.aim)), one] for one in judged])
    for situation, stall in stalls.items():
        if stall >= figures.SLOW / 2:
            print(f"The client stalled for {stall:.2f} s in {situation}. Repeat that on an idle machine.")
    outcomes = [verdict.holds for verdict in judged]
    print(f"Verdicts: {outcomes.count(True)} hold, {outcomes.count(False)} fail, {outcomes.count(None)} {verdicts.NOT_MEASURED}.")
    return int(False in outcomes)


def main() -> None:
    options = parse_options(sys.argv[1:])
    if not options.prefix:
        print(*options.contenders)
        return
    network = Network(options.prefix, DATA, options.ip)
    contenders = [
        Gale(name, network, options.programs, options.hook) if name.startswith("gale") else Pair(name, network)
        for name in options.contenders]
    print_settings(options, contenders)
    print(f"starting; logs, files and all connections are in {DATA}", file=sys.stderr)
    network.start()
    for contender in reversed(contenders):  # the pairs elect their holders while GaleLB starts
        contender.start()
    results: verdicts.Results = {}
    stalls = dict.fromkeys(options.only, 0.0)
    try:
        for turn in range(options.rounds):
            for name in options.only:
                found, stall = measure(network, contenders, name, turn)
                for service, values in found.items():
                    results.setdefault((name, service), []).append(values)
                stalls[name] = max(stalls[name], stall)
                print(f"{time.strftime('%T')} round {turn + 1}: {name} is measured; load {os.getloadavg()[0]:.1f}, "
                      f"longest stall of the client {stall:.2f} s", file=sys.stderr)
    except Failed:
        for name in dict.fromkeys(situation for situation, _ in results):
            print_figures(name, results)
        raise
    sys.exit(conclude(options, results, stalls))


if __name__ == "__main__":
    run_benchmark(main)
