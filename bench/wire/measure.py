"""Sends the loads through contenders that run.sh has started, each in its own network."""

import argparse
import dataclasses
import sys
import time

import rounds
from gale import TIMEOUT, run_benchmark
from harness.checks import wait
from harness.machines import Machines
from harness.processes import machine_cpu
from report import report

LOAD, HTTP, SINK = ".build/bench/wire/load", 8080, 5001
DRAIN = 0.03  # seconds after streams and datagrams, in which the queues become empty


@dataclasses.dataclass(frozen=True)
class Contender:
    name: str
    network: Machines
    address: str

    def load(self, kind, *arguments):
        words = self.network.on("client", LOAD, kind, self.address, *arguments).split()
        return dict(zip(words[::2], map(float, words[1::2])))

    def answers(self):
        """Whether the service answers, and did so often enough for all neighbours to be known."""
        result = self.load("http", HTTP, 6, 0.3, "close")
        return result["requests"] >= 100 and not result["errors"]

    def received(self):
        """The number of datagrams that the nodes' programs have read."""
        lines = [line for n in (1, 2, 3) for line in self.network.on(f"node-{n}", "cat", "/proc/net/snmp").splitlines()]
        return sum(int(words[1]) for words in map(str.split, lines) if words[0] == "Udp:" and words[1].isdecimal())


def http(contender, seconds, mode):
    before = machine_cpu()
    result = contender.load("http", HTTP, 32, seconds, mode)
    used = machine_cpu() - before
    yield "1/s", round(result["requests"] / seconds)
    if result["requests"]:
        yield "p50 us", result["p50"]
        yield "p99 us", result["p99"]
        yield "cpu us", round(1e6 * used / result["requests"], 2)
    yield "errors", result["errors"]


def bulk(contender, seconds, streams):
    yield "Gbit/s", contender.load("bulk", SINK, streams, seconds)["gbps"]
    time.sleep(DRAIN)


def datagrams(contender, seconds, rate):
    if contender.name == "haproxy":  # it has no UDP
        return
    earlier, before = contender.received(), machine_cpu()
    contender.load("udp", SINK, 8, seconds, rate)
    time.sleep(DRAIN)
    used, count = machine_cpu() - before, contender.received() - earlier
    yield "k/s", round(count / seconds / 1000, 1)
    if count:
        yield "cpu us", round(1e6 * used / count, 2)


LOADS = {
    "connections": ("connections", http, "close"), "requests": ("requests", http, "keep"),
    "bulk1": ("1 stream", bulk, 1), "bulk8": ("8 streams", bulk, 8),
    "datagrams": ("datagrams", datagrams, 0), "datagrams-50k": ("50k datagrams", datagrams, 50000),
}


def main():
    parser = argparse.ArgumentParser(prog="bench wire", usage=argparse.SUPPRESS)
    parser.add_argument("--json")
    parser.add_argument("--rounds", type=rounds.count)
    parser.add_argument("--seconds", type=rounds.seconds)
    parser.add_argument("--only", type=lambda text: text.split(","))
    parser.add_argument("--contender", nargs=3, action="append", help="without one, the options are only checked")
    options = parser.parse_args()
    if unknown := set(options.only) - LOADS.keys():
        parser.error(f"there is no load {min(unknown)}; there are: {' '.join(LOADS)}")
    if not options.contender:
        return
    contenders = [Contender(name, Machines(prefix), address) for name, prefix, address in options.contender]
    for contender in contenders:
        wait(f"{contender.name} answers on {contender.address}:{HTTP}", contender.answers, TIMEOUT)
    results = {contender: [] for contender in contenders}
    for turn in range(1, options.rounds + 1):
        for name, load, argument in map(LOADS.get, options.only):
            for contender in rounds.in_turn(contenders):
                results[contender] += [
                    (turn, contender.name, f"{name}, {unit}", value) for unit, value in load(contender, options.seconds, argument)]
        print(f"round {turn} of {options.rounds}", file=sys.stderr)
    report("wire", sum(results.values(), []), contenders[0].name, options.json)


run_benchmark(main)
