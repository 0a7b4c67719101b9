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
from gale import Process, create_key, is_ready, machine_cpu, output_in, status, wait
from report import report

ADDRESS, PORT, NODES = "10.98.1.1", 8080, (1, 2, 3)
CONTENDERS = ["gale", "gale-text", "gale-json", "haproxy", "haproxy-log"]
LOAD, FLOWS = ".build/bench/wire/load", ".build/bench/copies/flows"
SETTLE = 0.3  # seconds after a load, in which its last records are written


@dataclasses.dataclass
class Site:
    """The network and the directory of one contender."""

    prefix: str
    data: pathlib.Path


def start_gale(site, log_format):
    shutil.rmtree(site.data / "lb", ignore_errors=True)
    file = site.data / "lb.toml"
    file.write_text(create_key(pathlib.Path("bin"), site.data) + f"""
        private_interface.net_interface_private = "priv"
        public_interface.net_interface_public = "pub"
        node_health.checks_timeout = "10s"
        node_health.checks_before_routing = 1
        connection_log.format = "{log_format or 'text'}"
        [load_balancer_quorum]
        addresses = [{{ ip = "10.98.2.1", port = 9090 }}]
        data_directory = "{site.data}/lb"
        [data_plane]
        xdp_mode = "tc"
        pin_path = "/sys/fs/bpf/{site.prefix.rstrip('-')}"
        on_exit = "detach"
        [[services]]
        name = "web"
        port = {PORT}
        log_connections = {'true' if log_format else 'false'}
        """ + "".join(f'[[nodes]]\nname = "node-{n}"\nip = "10.98.2.1{n}"\n' for n in NODES))
    replica = Process(site.prefix, "lb-1", site.data / "log", "bin/gale-lb", "--config", file)
    wait(lambda: is_ready(site.prefix, 1) and status(site.prefix, 1)["nodes"]["routable"] == 3,
         "the replica was not ready with three nodes")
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
        timeout connect 5s
        timeout client 30s
        timeout server 30s
        """ + ("log stdout format raw daemon\noption tcplog\n" if logs else "")
        + "".join(f"server node-{n} 10.98.2.1{n}:{PORT}\n" for n in NODES))
    return Process(
        site.prefix, "lb-1", site.data / "log", "env", f"LD_LIBRARY_PATH={os.environ['HAPROXY_LIBRARIES']}", os.environ["HAPROXY"],
        "-db", "-f", file)


def children_cpu():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def lines_with(site, client):
    with open(site.data / "log", "rb") as log:
        return sum(client in line for line in log)


def real(options, site, balancer, _):
    own, machine = balancer.cpu(), machine_cpu()
    answer = output_in(site.prefix, "client", LOAD, "http", ADDRESS, PORT, 32, options.seconds, "close").split()
    count = int(answer[1])
    time.sleep(SETTLE)
    yield "real: connections, 1/s", count / options.seconds
    yield "real: balancer, us", 1e6 * (balancer.cpu() - own) / count
    yield "real: machine, us", 1e6 * (machine_cpu() - machine) / count
    yield "real: logged, %", 100 * lines_with(site, b"10.98.1.100:") / count
    yield "real: failed, connections", int(answer[3])


def paced(options, site, replica, turn):
    clients = ipaddress.ip_address("198.18.0.0") + 256 * (turn % 256)  # those of the last rounds are still in the table
    pins = next(pathlib.Path("/sys/fs/bpf").glob(f"{site.prefix.rstrip('-')}/*/namespace-*")).parent
    own, programs = replica.cpu(), children_cpu()
    for action in ("open", "close"):
        output_in(site.prefix, "lb-1", FLOWS, pins, action, clients, ADDRESS, PORT, options.rate, options.seconds)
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
    sites = {contender: Site(prefix, options.data / contender) for contender, prefix in zip(dict.fromkeys(contenders), options.prefixes)}
    servers = []
    for site in sites.values():
        site.data.mkdir()
        servers += [Process(site.prefix, f"node-{n}", site.data / "log", LOAD, "serve", "0.0.0.0", PORT, 5001) for n in NODES]
    results = measure(options, sites, real) + measure(options, sites, paced)
    for server in servers:
        server.stop()
    report("records", results, contenders[0], options.json)


main()
