"""Measures what the log of connections costs. Started by run.sh in the repository's root."""

import argparse
import dataclasses
import ipaddress
import os
import pathlib
import resource
import shutil
import time

import rounds
from gale import TIMEOUT, cluster_key, run_benchmark
from harness import BIN
from harness.checks import wait
from harness.configs import member, merged, replica_tables, toml_tables
from harness.machines import Machines
from harness.processes import machine_cpu
from harness.replicas import Replica
from report import report

ADDRESS, PORT, NODES = "10.98.1.1", 8080, (1, 2, 3)
CONTENDERS = ["gale", "gale-text", "gale-json", "haproxy", "haproxy-log"]
LOAD, FLOWS = ".build/bench/wire/load", ".build/bench/copies/flows"
SETTLE = 0.3  # seconds after a load, in which its last records are written


@dataclasses.dataclass
class Site:
    """The network and the directory of one contender."""

    network: Machines
    data: pathlib.Path


def start_gale(site, log_format):
    shutil.rmtree(site.data / "lb", ignore_errors=True)
    file = site.data / "lb.toml"
    common = replica_tables([member("10.98.2.1")], site.data / "lb", site.network.pins, cluster_key(BIN, site.data))
    file.write_text(toml_tables(merged(common, {
        "node_health": {"checks_timeout": "10s", "checks_before_routing": 1},
        "connection_log": {"format": log_format or "text"},
        "data_plane": {"xdp_mode": "tc", "on_exit": "detach"},
        "services": [{"name": "web", "port": PORT, "log_connections": bool(log_format)}],
        "nodes": [{"name": f"node-{n}", "ip": f"10.98.2.1{n}"} for n in NODES],
    })))
    replica = Replica(site.network, "lb-1", file, site.data / "log")
    wait("the replica is ready with three nodes", lambda: replica.is_ready() and replica.count_nodes("routable") == len(NODES), TIMEOUT)
    return replica


def start_haproxy(site, logs):
    file = site.data / "haproxy.cfg"
    file.write_text(f"""
        global
        maxconn 8000
        listen web
        bind {ADDRESS}:{PORT}
        mode tcp
        balance roundrobin
        option tcp-smart-accept
        option tcp-smart-connect
        timeout connect 5s
        timeout client 30s
        timeout server 30s
        """ + ("log stdout format raw daemon\noption tcplog\n" if logs else "")
        + "".join(f"server node-{n} 10.98.2.1{n}:{PORT}\n" for n in NODES))
    return site.network.launch(
        "lb-1", site.data / "log", "env", f"LD_LIBRARY_PATH={os.environ['HAPROXY_LIBRARIES']}", os.environ["HAPROXY"],
        "-db", "-f", file)


def children_cpu():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def lines_with(site, client):
    with open(site.data / "log", "rb") as log:
        return sum(client in line for line in log)


def real(options, site, balancer, _):
    own, machine = balancer.cpu(), machine_cpu()
    answer = site.network.on("client", LOAD, "http", ADDRESS, PORT, 32, options.seconds, "close").split()
    count = int(answer[1])
    time.sleep(SETTLE)
    yield "real: connections, 1/s", count / options.seconds
    yield "real: balancer, us", 1e6 * (balancer.cpu() - own) / count
    yield "real: machine, us", 1e6 * (machine_cpu() - machine) / count
    yield "real: logged, %", 100 * lines_with(site, b"10.98.1.100:") / count
    yield "real: failed, connections", int(answer[3])


def paced(options, site, replica, turn):
    clients = ipaddress.ip_address("198.18.0.0") + 256 * (turn % 256)  # those of the last rounds are still in the table
    pins = next(site.network.pins.glob("*/namespace-*")).parent
    own, programs = replica.cpu(), children_cpu()
    for action in ("open", "close"):
        site.network.on("lb-1", FLOWS, pins, action, clients, ADDRESS, PORT, options.rate, options.seconds)
    time.sleep(SETTLE)
    yield "paced: gale-lb, ms/s", 1000 * (replica.cpu() - own) / options.seconds
    yield "paced: packet programs, ms/s", 1000 * (children_cpu() - programs) / options.seconds
    yield "paced: logged, %", 100 * lines_with(site, b"198.18.") / (options.rate * options.seconds)


def measure(options, sites, load):
    balancers = {}
    for contender, site in sites.items():
        product, _, log = contender.partition("-")
        if product == "gale":
            balancers[contender] = start_gale(site, log)
        elif load is real:
            balancers[contender] = start_haproxy(site, log)
    time.sleep(1.5)  # for the work that follows a start
    results = {contender: [] for contender in balancers}
    for turn in range(1, options.rounds + 1):
        for contender, balancer in rounds.in_turn(balancers.items()):
            site = sites[contender]
            (site.data / "log").write_text("")
            results[contender] += [(turn, contender, metric, round(value, 2)) for metric, value in load(options, site, balancer, turn)]
    for balancer in balancers.values():
        balancer.stop()
    return sum(results.values(), [])


def main():
    parser = argparse.ArgumentParser(prog="bench records")
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("prefixes", type=str.split)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json")
    parser.add_argument("--rounds", type=rounds.count, default=21)
    parser.add_argument("--seconds", type=rounds.seconds, default=0.5)
    parser.add_argument("--rate", type=int, default=20000)
    parser.add_argument("contenders", metavar="CONTENDER", nargs="*")
    options = parser.parse_intermixed_args()
    contenders = options.contenders or CONTENDERS
    if not set(contenders) <= set(CONTENDERS):
        parser.error(f"the contenders are {', '.join(CONTENDERS)}")
    if options.quick:
        options.rounds, options.seconds, contenders = 1, 1, ["gale-text"]
    sites = {
        contender: Site(Machines(prefix), options.data / contender)
        for contender, prefix in zip(dict.fromkeys(contenders), options.prefixes)}
    servers = []
    for site in sites.values():
        site.data.mkdir()
        servers += [site.network.launch(f"node-{n}", site.data / "log", LOAD, "serve", "0.0.0.0", PORT, 5001) for n in NODES]
    results = measure(options, sites, real) + measure(options, sites, paced)
    for server in servers:
        server.stop()
    report("records", results, contenders[0], options.json)


run_benchmark(main)
