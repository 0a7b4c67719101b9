"""Sends the loads through contenders that run.sh has started, each in its own network."""

import argparse
import concurrent.futures
import dataclasses
import pathlib
import sys
import time

import rounds
from gale import NODES, TIMEOUT, run_benchmark
from harness.checks import wait
from harness.machines import Machines
from harness.processes import machine_cpu
from ports import PortUse
from report import report

LOAD, HTTP, SINK = ".build/bench/wire/load", 8080, 5001
DRAIN = 0.03  # seconds after streams and datagrams, in which the queues become empty
WITH_L4 = ("gale-l4", "gale-shared")


@dataclasses.dataclass(frozen=True)
class Contender:
    name: str
    network: Machines
    address: str
    port_use: PortUse

    def load(self, kind, *arguments):
        words = self.network.on("client", LOAD, kind, self.address, *arguments).split()
        return dict(zip(words[::2], map(float, words[1::2])))

    def answers(self):
        """Whether the service answers, and did so often enough for all neighbours to be known."""
        result = self.load("http", HTTP, 6, 0.3, "close")
        return result["requests"] >= 100 and not result["errors"]

    def count(self, machine, *counters):
        """The sum of these counters of the kernel, with the names that nstat gives them."""
        with self.network.inside(machine):
            text = "".join(pathlib.Path("/proc/thread-self/net", file).read_text() for file in ("snmp", "netstat"))
        lines = [line.split() for line in text.splitlines()]
        return sum(
            int(value) for names, values in zip(lines[::2], lines[1::2]) for name, value in zip(names, values)
            if names[0].removesuffix(":") + name in counters)

    def received(self):
        """The number of datagrams that the nodes' program has read."""
        return sum(self.count(f"node-{n}", "UdpInDatagrams") for n in NODES)

    def wasted_syns(self):
        """Older kernels count a SYN that TIME_WAIT refuses as PAWSEstab."""
        return {
            "SYNs refused by nodes": sum(self.count(f"node-{n}", "TcpExtPAWSTimewait", "TcpExtPAWSEstab") for n in NODES),
            "SYNs repeated by client": self.count("client", "TcpExtTCPSynRetrans")}

    def http(self, at_once, seconds, mode, clients=1):
        """Several client processes share the connections. The percentiles are those of the slowest."""
        with concurrent.futures.ThreadPoolExecutor(clients) as pool:
            results = list(pool.map(lambda _: self.load("http", HTTP, at_once // clients, seconds, mode), range(clients)))
        result = {key: (max if key in ("p50", "p99") else sum)(one[key] for one in results) for key in results[0]}
        if mode == "close":
            self.port_use.note(result["requests"], seconds)
        return result

    def warm_up(self):
        def load():
            if errors := self.http(128, 0.5, "close")["errors"]:
                print(f"{self.name}: {errors:.0f} connections of the warm-up have failed", file=sys.stderr)

        self.port_use.warm_up(load)


def http(contender, seconds, mode, clients):
    syns, before = contender.wasted_syns(), machine_cpu()
    result = contender.http(32, seconds, mode, clients)
    used = machine_cpu() - before
    yield "1/s", round(result["requests"] / seconds)
    if result["requests"]:
        yield "p50 us", result["p50"]
        yield "p99 us", result["p99"]
        yield "cpu us", round(1e6 * used / result["requests"], 2)
    if result["requests"] and mode == "close":
        for name, count in contender.wasted_syns().items():
            yield f"{name} %", round(100 * (count - syns[name]) / result["requests"], 1)
    yield "errors", result["errors"]


def bulk(contender, seconds, senders):
    """Each sender has a number of streams. One sender's processor also forwards its packets, and would limit several streams."""
    with concurrent.futures.ThreadPoolExecutor(len(senders)) as pool:
        yield "Gbit/s", sum(pool.map(lambda streams: contender.load("bulk", SINK, streams, seconds)["gbps"], senders))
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


# New connections come last, so that the other loads meet no ports in TIME_WAIT.
LOADS = {
    "requests": ("requests", http, "keep", 1), "bulk1": ("1 stream", bulk, [1]), "bulk8": ("8 streams", bulk, [4, 4]),
    "datagrams": ("datagrams", datagrams, 0), "datagrams-50k": ("50k datagrams", datagrams, 50000),
    "connections": ("connections", http, "close", 1), "connections2": ("connections of 2 clients", http, "close", 2),
}


def measure(options, contenders, name, load, *arguments):
    """Yields the results of all rounds of one load. They follow each other, so that TIME_WAIT outlasts the pauses of a contender."""
    warms_up = name.startswith("connections") and not options.quick
    if warms_up:
        for contender in sorted(contenders, key=lambda contender: contender.port_use.ports):
            print(f"{name}: warm-up of {contender.name}", file=sys.stderr)
            contender.warm_up()
    for turn in range(1, options.rounds + 1):
        for contender in rounds.in_turn(contenders):
            if warms_up:
                contender.warm_up()
            for unit, value in load(contender, options.seconds, *arguments):
                yield turn, contender.name, f"{name}, {unit}", value
        print(f"{name}: round {turn} of {options.rounds}", file=sys.stderr)


def main():
    parser = argparse.ArgumentParser(prog="bench wire", usage=argparse.SUPPRESS)
    parser.add_argument("--quick", action="store_true")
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
    contenders = [
        Contender(name, Machines(prefix), address, PortUse(name, name.startswith(WITH_L4))) for name, prefix, address in options.contender]
    for contender in contenders:
        wait(f"{contender.name} answers on {contender.address}:{HTTP}", contender.answers, TIMEOUT)
    results = [result for key, load in LOADS.items() if key in options.only for result in measure(options, contenders, *load)]
    columns = [contender.name for contender in contenders]
    report("wire", sorted(results, key=lambda result: columns.index(result[1])), columns[0], options.json)


run_benchmark(main)
