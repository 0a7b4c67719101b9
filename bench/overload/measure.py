"""Runs the loads of run.sh, inside the namespace of the farm."""

import argparse
import concurrent.futures
import dataclasses
import pathlib
import random
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import aging
import rounds
from gale import TIMEOUT, run_benchmark
from harness.checks import wait
from harness.rest import Connection
from network import ADDRESS, FARM, LOAD, PORT, Network, address_of, nodes, service, unchecked
from report import report

Figures = Iterator[tuple[str, float]]
Change = Callable[[Network, str], None]
PATIENCE = 0.9  # of a new connection, in seconds; clients repeat a SYN after 1 s
UNCHECKED = unchecked(81)


def read_metrics(network: Network) -> Figures:
    leader, end = network.leader(), time.monotonic() + 5

    def read(_: int) -> int:
        connection, answers = Connection(network.api(f"lb-{leader}", timeout=15)), 0
        while time.monotonic() < end:
            connection.request("GET", "/metrics")
            response = connection.getresponse()
            if not response.read() or response.status != 200:
                raise SystemExit(f"bench overload: /metrics answered {response.status}")
            answers += 1
        return answers

    with concurrent.futures.ThreadPoolExecutor(64) as threads:
        yield "answers, 1/s", sum(threads.map(read, range(64))) / 5


def await_nodes(network: Network, count: int, begun: float) -> Figures:
    wait("all nodes are routable", lambda: network.count("routable") == count + 2, TIMEOUT, pause=0.5)
    yield "all nodes routable after, s", time.monotonic() - begun


def add(network: Network, definitions: str, change: Change = Network.apply) -> Figures:
    begun = time.monotonic()
    change(network, definitions)
    yield from await_nodes(network, definitions.count("[[nodes]]"), begun)


def add_checks(network: Network) -> Figures:
    return add(network, "".join(service(port, 'check.type = "http"') for port in range(3001, 3301)) + nodes(20))


def add_tls(network: Network) -> Figures:
    return add(network, service(443, 'check = { type = "https", verify = false }') + nodes(200))


def add_lists(network: Network) -> Figures:
    name, chance = "application-server-{:04}.example.org", random.Random(1)
    names = [name.format(n) for n in range(320)]
    lists = "".join(unchecked(port, f"nodes = {chance.sample(names, 300)}") for port in range(2000, 3000, 2))
    return add(network, lists + nodes(len(names), name))


def silence(network: Network) -> Figures:
    begun = time.monotonic()
    subprocess.run(["ip", "route", "delete", "local", FARM, "dev", "lo"], check=True)
    wait("all failures are noticed", lambda: network.count("down") + network.count("suspect") >= 4000, TIMEOUT, pause=0.5)
    yield "all failures noticed after, s", time.monotonic() - begun


def connect_nodes(network: Network, count: int = 6000) -> Figures:
    network.run("node-3", "fleet", sys.executable, pathlib.Path(__file__).with_name("fleet.py"), count, "s80")
    return await_nodes(network, count, time.monotonic())


@dataclasses.dataclass
class Load:
    run: Callable[[Network], Figures]
    seconds: int  # of the client
    definitions: str = ""  # at the start
    must_be_harmless: bool = True
    has_key: bool = True  # fleet.py speaks no TLS


LOADS = {
    "readers": Load(read_metrics, 7, service(80) + nodes(10)),
    "checks": Load(add_checks, 20),
    "tls": Load(add_tls, 12),
    "silence": Load(silence, 20, service(80) + nodes(4000)),
    "streams": Load(connect_nodes, 20, service(80), must_be_harmless=False, has_key=False),
    "crowd": Load(lambda network: connect_nodes(network, 10_000), 40, service(80), must_be_harmless=False, has_key=False),
    "apply": Load(add_lists, 20, must_be_harmless=False),
    "reload": Load(lambda network: add(network, UNCHECKED + nodes(10_000), Network.reload), 20, must_be_harmless=False),
}
HARMS = "failed connections, in all", "expired leases, in all", "elections, in all"


def overload(network: Network, load: Load) -> Figures:
    network.start(load.definitions, load.has_key)
    time.sleep(1)
    term, expired = network.term(), network.expired_leases()
    client = network.run("client", "client", LOAD, "hold", ADDRESS, PORT, 1, 0, load.seconds)
    time.sleep(0.5)
    yield from load.run(network)
    if client.wait():
        raise SystemExit("bench overload: the client ended early")
    wait("the cluster recovers", network.serves, TIMEOUT, pause=0.5)
    *new, lost = [line.split() for line in (network.data / "client.log").read_text().splitlines()]
    last = max(float(begun) for _, begun, _ in new) - PATIENCE
    failed = sum(float(took) > PATIENCE for _, begun, took in new if float(begun) < last) + int(lost[1])
    yield from zip(HARMS, (failed, network.expired_leases() - expired, network.term() - term))
    yield "peak memory, MB", max(replica.resident("VmHWM") for replica in network.replicas.values())


def idle(network: Network, count: int, check: str) -> Iterator[tuple[int, str, str, float]]:
    network.start((service(80) if check else UNCHECKED) + nodes(count))
    file = network.data / "haproxy.cfg"
    file.write_text(
        "global\nmaxconn 100\nnbthread 1\nlisten farm\nbind :80\ntimeout connect 1s\ntimeout client 1m\ntimeout server 1m\n"
        + "".join(f"server n{n} {address_of(n)}:80 {check}\n" for n in range(count)))
    contenders = {"haproxy": network.run("node-1", "haproxy", "haproxy", "-db", "-f", file), "gale": network.replicas[network.leader()]}
    time.sleep(5)
    for turn in range(6):
        begun, before = time.monotonic(), {name: process.cpu() for name, process in contenders.items()}
        time.sleep(2)
        for name, process in contenders.items():
            if process.poll() is not None:
                raise SystemExit(f"bench overload: {name} has ended; see {network.data}")
            used = 1000 * (process.cpu() - before[name]) / (time.monotonic() - begun)
            yield turn, name, f"idle: {count} nodes {'with' if check else 'without'} checks, ms/s", used


def compare_ages(options: argparse.Namespace) -> None:
    results = list(aging.measure(options.prefix, options.data, options.bin.resolve(), options.reloads))
    report("overload", results, "new", options.json)
    if exceeded := aging.exceeded(results):
        raise SystemExit(f"bench overload: the old cluster needs too much: {'; '.join(exceeded)}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench overload")
    parser.add_argument("prefix")
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json")
    parser.add_argument("--bin", type=pathlib.Path, default="bin")
    parser.add_argument("--failover-time")
    parser.add_argument("--reloads", type=rounds.count)
    parser.add_argument("loads", nargs="*")
    options = parser.parse_intermixed_args()
    if options.reloads:
        if options.loads or options.failover_time:
            parser.error("--reloads takes neither loads nor --failover-time")
        compare_ages(options)
        return
    if unknown := set(options.loads) - {*LOADS, "idle"}:
        parser.error(f"unknown load {min(unknown)}; expected {', '.join(LOADS)} or idle")
    chosen = options.loads or (["readers"] if options.quick else [*LOADS.keys() - {"crowd"}, "idle"])
    results: list[tuple[int, str, str, float]] = []
    harmful = []
    for name in filter(chosen.__contains__, LOADS):
        network = Network(options.prefix, options.data / name, options.bin.resolve())
        if options.failover_time:
            network.quorum = {"failover_time": options.failover_time}
        figures = dict(overload(network, LOADS[name]))
        network.stop()
        print(f"{name}: " + "; ".join(f"{figures[harm]} {harm.split(',')[0]}" for harm in HARMS), flush=True)
        results += [(0, "gale", f"{name}: {figure}", value) for figure, value in figures.items()]
        if LOADS[name].must_be_harmless and any(figures[harm] for harm in HARMS):
            harmful.append(name)
    for count, check in ((10, ""), (10_000, ""), (1000, "check inter 2s")) if "idle" in chosen else ():
        network = Network(options.prefix, options.data / f"idle-{count}", options.bin.resolve())
        results += idle(network, count, check)
        network.stop()
    report("overload", results, "gale", options.json)
    if harmful:
        raise SystemExit(f"bench overload: clients were harmed by: {', '.join(harmful)}; the logs are in {options.data}")


run_benchmark(main)
