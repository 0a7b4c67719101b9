"""Measures what the log of connections costs. Started by run.sh in the repository's root, inside a namespace that reaches the replica."""

import argparse
import os
import pathlib
import resource
import shutil
import subprocess
import sys
import time

from gale import Process, is_ready, status, wait

ADDRESS, PORT, NODES = "10.98.1.1", 8080, (1, 2, 3)
CONTENDERS = ["gale", "gale-text", "gale-json", "haproxy", "haproxy-log"]
LOAD, FLOWS = ".build/bench/wire/load", ".build/bench/copies/flows"
SETTLE = 1.5  # seconds after a load, in which its last records are written


def start_gale(options, log_format):
    shutil.rmtree(options.data / "lb", ignore_errors=True)
    file = options.data / "lb.toml"
    file.write_text(f"""
        private_interface.net_interface_private = "priv"
        public_interface.net_interface_public = "pub"
        node_health.checks_timeout = "10s"
        node_health.checks_before_routing = 1
        connection_log.format = "{log_format or 'text'}"
        [load_balancer_quorum]
        addresses = [{{ ip = "10.98.2.1", port = 9090 }}]
        data_directory = "{options.data}/lb"
        [data_plane]
        xdp_mode = "tc"
        pin_path = "/sys/fs/bpf/{options.prefix.rstrip('-')}"
        on_exit = "detach"
        [[services]]
        name = "web"
        port = {PORT}
        log_connections = {'true' if log_format else 'false'}
        """ + "".join(f'[[nodes]]\nname = "node-{n}"\nip = "10.98.2.1{n}"\n' for n in NODES))
    replica = Process(options.prefix, "lb-1", options.data / "log", "bin/gale-lb", "--config", file)
    wait(lambda: is_ready(1) and status(1)["nodes"]["routable"] == 3, "the replica was not ready with three nodes")
    return replica


def start_haproxy(options, logs):
    file = options.data / "haproxy.cfg"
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
        options.prefix, "lb-1", options.data / "log", "env", f"LD_LIBRARY_PATH={os.environ['HAPROXY_LIBRARIES']}", os.environ["HAPROXY"],
        "-db", "-f", file)


def run(options, namespace, *command):
    return subprocess.check_output(["nsenter", f"--net=/run/netns/{options.prefix}{namespace}", *map(str, command)], text=True)


def machine_cpu():
    """The busy time of all processors in seconds."""
    fields = pathlib.Path("/proc/stat").read_text().split()
    return sum(int(fields[n]) for n in (1, 2, 3, 6, 7, 8)) / os.sysconf("SC_CLK_TCK")


def children_cpu():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def lines_with(options, client):
    with open(options.data / "log", "rb") as log:
        return sum(client in line for line in log)


def real(options, balancer):
    own, machine = balancer.cpu(), machine_cpu()
    answer = run(options, "client", LOAD, "http", ADDRESS, PORT, 32, options.seconds, "close").split()
    count = int(answer[1])
    time.sleep(SETTLE)
    yield "real: connections, 1/s", count / options.seconds
    yield "real: balancer, us", 1e6 * (balancer.cpu() - own) / count
    yield "real: machine, us", 1e6 * (machine_cpu() - machine) / count
    yield "real: logged, %", 100 * lines_with(options, b"10.98.1.100:") / count
    yield "real: failed, connections", int(answer[3])


def paced(options, replica):
    pins = next(pathlib.Path("/sys/fs/bpf").glob(f"{options.prefix.rstrip('-')}/*/namespace-*")).parent
    own, programs = replica.cpu(), children_cpu()
    for action in ("open", "close"):
        run(options, "lb-1", FLOWS, pins, action, "198.18.0.0", ADDRESS, PORT, options.rate, options.seconds)
    time.sleep(SETTLE)
    yield "paced: gale-lb, ms/s", 1000 * (replica.cpu() - own) / options.seconds
    yield "paced: packet programs, ms/s", 1000 * (children_cpu() - programs) / options.seconds
    yield "paced: logged, %", 100 * lines_with(options, b"198.18.0.") / (options.rate * options.seconds)


def measure(options, contender):
    product, _, log = contender.partition("-")
    for load in (real, paced) if product == "gale" else (real,):
        (options.data / "log").write_text("")
        balancer = start_gale(options, log) if product == "gale" else start_haproxy(options, log)
        time.sleep(SETTLE)
        yield from load(options, balancer)
        balancer.stop()


def main():
    parser = argparse.ArgumentParser(prog="bench records")
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("prefix")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--rate", type=int, default=20000)
    parser.add_argument("contenders", metavar="CONTENDER", nargs="*")
    options = parser.parse_intermixed_args()
    contenders = options.contenders or CONTENDERS
    if not set(contenders) <= set(CONTENDERS):
        parser.error(f"the contenders are {', '.join(CONTENDERS)}")
    if options.quick:
        options.rounds, options.seconds, contenders = 1, 1, ["gale-text"]
    servers = [Process(options.prefix, f"node-{n}", options.data / "log", LOAD, "serve", "0.0.0.0", PORT, 5001) for n in NODES]
    results = options.data / "results.tsv"
    results.write_text("".join(
        f"{turn}\t{contender}\t{metric}\t{value:.1f}\n"
        for turn in range(options.rounds) for contender in contenders for metric, value in measure(options, contender)))
    for server in servers:
        server.stop()
    subprocess.run([sys.executable, "bench/report.py", "records", results, contenders[0], *filter(None, [options.json])], check=True)


main()
