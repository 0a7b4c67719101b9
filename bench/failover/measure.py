"""Measures what open connections notice of failures. Started by run.sh, inside a namespace that reaches all balancers."""

import argparse
import contextlib
import pathlib
import signal
import time

from gale import TIMEOUT, FailoverCluster, run_benchmark
from harness.checks import wait
from harness.machines import Machines
from pair import Pair

PATIENCE = 0.4  # of a new connection, in seconds; clients repeat a SYN after 1 s
OPEN_EVERY = 0.01
PROBE_EVERY = 0.05
PAUSE = 10
BEFORE = 2  # how long the load runs before a fault
SERVICE_PORT, SINK_PORT = 8080, 5001


class Gale(FailoverCluster):
    def __init__(self, options):
        super().__init__(options.network, options.data, options.root / "bin", options.replicas)
        self.machines = tuple(self.replicas)

    def restart(self, n):
        self.replicas[n].wait()
        self.replicas[n] = self.replica(n)
        # If it was stopped earlier, it would leave its packet programs, and the next round's cluster has other ids.
        wait(f"replica {n} is ready again", self.replicas[n].is_ready, TIMEOUT)

    def signal(self, n, number):
        self.replicas[n].send_signal(number)


class Faults:
    """Each fault is a context: it begins on entry and is repaired at the end."""

    def __init__(self, options, balancers, holder):
        self.network, self.balancers, self.holder = options.network, balancers, holder

    @contextlib.contextmanager
    def machine_dies(self):
        self.plug("down")
        yield
        self.plug("up")

    leader_dies = machine_dies

    @contextlib.contextmanager
    def machine_returns(self):
        self.plug("up")
        yield

    @contextlib.contextmanager
    def killed(self):
        self.balancers.signal(self.holder, signal.SIGKILL)
        yield
        self.balancers.restart(self.holder)

    @contextlib.contextmanager
    def stopped(self):
        self.balancers.signal(self.holder, signal.SIGTERM)
        yield
        self.balancers.restart(self.holder)

    @contextlib.contextmanager
    def paused(self):
        self.balancers.signal(self.holder, signal.SIGSTOP)
        time.sleep(PAUSE)
        self.balancers.signal(self.holder, signal.SIGCONT)
        yield

    @contextlib.contextmanager
    def partition(self):
        """Drops what the holder and the other balancers send each other. Clients and nodes reach all of them."""
        others = [n for n in self.balancers.machines if n != self.holder]
        for n, peers in [(self.holder, others), *((n, [self.holder]) for n in others)]:
            addresses = ", ".join(f"10.98.{side}.{peer}" for side in (1, 2) for peer in peers)
            self.network.drop(f"lb-{n}", f"ip saddr {{ {addresses} }}")
        yield
        for n in self.balancers.machines:
            self.network.repair(f"lb-{n}")

    def plug(self, state):
        """Sets both cables of the holder's machine."""
        for side in ("pub", "priv"):
            self.network.set_cable(f"lb-{self.holder}", side, state)


NAMES = ["machine_dies", "machine_returns", "leader_dies", "killed", "paused", "partition", "stopped"]
ONLY_OPEN_CONNECTIONS = ("machine_dies", "leader_dies", "stopped")  # bench recovery measures the new ones


def measure(options, balancers, fault):
    """The figures of one fault: (name and unit, value)."""
    def run(log, *command):
        (options.data / log).unlink(missing_ok=True)
        return options.network.launch("client", options.data / log, *command)

    faults = Faults(options, balancers, balancers.holder())
    if fault == "machine_returns":
        faults.plug("down")
        time.sleep(max(3, options.seconds - 3))  # longer than a failover
    seconds = BEFORE + options.seconds + (PAUSE if fault == "paused" else 0)
    load = run("load", options.load, "hold", balancers.address, SERVICE_PORT, options.connections, options.downloads, seconds)
    probe = run("probe", options.root / "e2e/probes/address_probe.py", "pub", balancers.address)
    time.sleep(BEFORE)
    if fault != "machine_returns":
        # The address may have moved: on a busy machine, the holder's messages can be late.
        faults.holder = wait("a machine holds the address", balancers.holder, TIMEOUT)
    with getattr(faults, fault)():
        load.wait()
        probe.stop()
    *new, lost = [line.split() for line in (options.data / "load").read_text().splitlines()]
    if fault not in ONLY_OPEN_CONNECTIONS:
        last = max(float(begun) for _, begun, _ in new) - PATIENCE
        yield "new connections fail for, s", OPEN_EVERY * sum(float(begun) < last and float(took) > PATIENCE for _, begun, took in new)
        # Those that were begun less than 3 s ago may still repeat their SYN.
        yield "new connections never answered, in all", sum(float(begun) < last - 3 and took == "inf" for _, begun, took in new)
    yield f"open connections lost, of {options.connections}", int(lost[1])
    yield f"downloads lost, of {options.downloads}", int(lost[2])
    answers = (options.data / "probe").read_text().split("\n\n")
    yield "holders, in all", len({word for answer in answers for word in answer.split()} - {balancers.address})
    yield "two holders for, s", PROBE_EVERY * sum(len(set(answer.split())) > 2 for answer in answers)  # the address and more than one MAC


def main():
    parser = argparse.ArgumentParser(prog="bench failover")
    for path in ("root", "data", "load", "keepalived"):
        parser.add_argument(path, type=pathlib.Path)
    parser.add_argument("network", metavar="prefix", type=Machines)
    parser.add_argument("--replicas", type=int, default=3)
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--seconds", type=int, default=6)
    parser.add_argument("--only", default=",".join(NAMES))
    parser.add_argument("contenders", nargs="+")
    options = parser.parse_args()
    options.connections, options.downloads = 500, 4
    services = [
        options.network.launch(f"node-{n}", options.data / "log", options.load, "serve", f"10.98.2.{10 + n}", SERVICE_PORT, SINK_PORT)
        for n in (1, 2, 3)]
    with open(options.data / "results.tsv", "w", encoding="ascii") as results:
        for turn in range(options.rounds):
            for contender in options.contenders:
                balancers = {"gale-lb": Gale, "keepalived": Pair}[contender](options)
                for fault in [f for f in options.only.split(",") if f != "leader_dies" or contender == "gale-lb"]:
                    balancers.prepare(leads=fault == "leader_dies")
                    for name, value in measure(options, balancers, fault):
                        print(turn, contender, f"{fault}: {name}", round(value, 3), sep="\t", file=results, flush=True)
                balancers.stop()
    for service in services:
        service.stop()


run_benchmark(main)
