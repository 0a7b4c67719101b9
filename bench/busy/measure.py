"""Measures leases and connections beside a busy database. Started by run.sh, inside a namespace that reaches all replicas."""

import argparse
import concurrent.futures
import ctypes
import os
import pathlib
import signal
import statistics
import struct
import subprocess
import time

from gale import TIMEOUT, FailoverCluster, run_benchmark
from harness.checks import wait
from harness.machines import Machines

NICE = -10  # of this process and its children
ORDINARY = ("setsid", "nice", "-n", -NICE)  # starts a child like a service without a priority
NOBODY = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups")
PATIENCE = 0.9  # of a new connection, in seconds; clients repeat a SYN after 1 s
SAMPLE_EVERY = 0.01
CONNECTIONS, CONNECTIONS_BESIDE_OTHERS, WRITERS = 500, 30, 4
SERVICE_PORT, SINK_PORT = 8080, 5001

COMPUTE = "SELECT max(md5(n::text)) FROM generate_series(1, 50000) n;"
WRITE = """
DROP TABLE IF EXISTS rows_:client_id;
CREATE TABLE rows_:client_id AS SELECT repeat('x', 1000) FROM generate_series(1, 5000);
CHECKPOINT;
"""
# The writers get too little processor time to keep the disk busy.
BACKUP = 'while dd if=/dev/zero of="$0" bs=8M count=32 oflag=direct conv=notrunc,fsync status=none; do :; done'


class Gale(FailoverCluster):
    def __init__(self, options, contender, prefix, data, setting):
        self.setting = setting
        limits = ("setpriv", "--bounding-set=-sys_nice", "--inh-caps=-sys_nice") if contender == "ordinary" else ()
        super().__init__(Machines(prefix), pathlib.Path(data), options.binaries, wrapper=(*ORDINARY, *limits))
        self.prepare(leads=False)

    def term(self):
        return max(wait(f"replica {n} answers", replica.status, TIMEOUT)["raft"]["term"] for n, replica in self.replicas.items())

    def nice(self):
        """The nice value of the thread with the lowest priority."""
        processes = ",".join(str(replica.pid) for replica in self.replicas.values())
        return max(map(int, subprocess.check_output(["ps", "-L", "-o", "nice=", "-p", processes]).split()))


class Leases:
    """Reads the leases of a replica as its packet programs do, so also while gale-lb gets no processor time."""

    SYSTEM_CALL, LOOK_UP, NEXT_KEY, OPEN = 321, 1, 4, 7
    LEAVING = 8  # GALE_LEASE_LEAVING
    libc = ctypes.CDLL(None, use_errno=True)

    def __init__(self, pin):
        path = ctypes.create_string_buffer(bytes(pin))
        self.map = self.bpf(self.OPEN, ctypes.addressof(path))
        if self.map < 0:
            raise OSError(ctypes.get_errno(), f"cannot open {pin}")

    def bpf(self, command, *fields):
        return self.libc.syscall(self.SYSTEM_CALL, command, struct.pack(f"{len(fields)}Q", *fields), 8 * len(fields))

    def ends(self):
        """When the lease of each address that the replica has not given up ends, in seconds since the boot."""
        key, value, previous = ctypes.create_string_buffer(64), ctypes.create_string_buffer(256), 0
        while self.bpf(self.NEXT_KEY, self.map, previous, ctypes.addressof(key)) == 0:
            previous = ctypes.addressof(key)
            if self.bpf(self.LOOK_UP, self.map, previous, ctypes.addressof(value)) == 0:
                until, _, flags = struct.unpack_from("QQI", value)  # struct gale_lease
                if until and not flags & self.LEAVING:
                    yield key.raw, until / 1e9


def watch(gale, load):
    """The figures of the leases, until the load ends."""
    replicas = [Leases(pin) for pin in gale.network.pins.rglob("address_leases")]
    holders, lapsed, moves, doubles, handovers, rests, runnable = {}, set(), 0, 0, 0, [], []
    while load.poll() is None:
        before = time.clock_gettime(time.CLOCK_BOOTTIME)
        leases = [(replica, address, end) for replica in replicas for address, end in replica.ends()]
        after = time.clock_gettime(time.CLOCK_BOOTTIME)
        # The addresses of a replica lapse together, which counts once.
        lapsed.update((replica, end) for replica, _, end in leases if end < before)
        rests.append(min((end - before for _, _, end in leases), default=0))
        valid = [(address, replica) for replica, address, end in leases if end > after]
        if len(dict(valid)) < len(valid):
            # The maps are read in turn. A replica may have handed the address over after its own was read.
            valid = [(address, replica) for address, replica in valid if dict(replica.ends()).get(address, 0) > after]
            has_two_holders = len(dict(valid)) < len(valid)
            doubles += has_two_holders
            handovers += not has_two_holders
        moves += sum(holders.get(address, replica) != replica for address, replica in valid)
        holders.update(valid)
        runnable.append(int(pathlib.Path("/proc/loadavg").read_text().split()[3].split("/")[0]))
        time.sleep(SAMPLE_EVERY)
    for replica in replicas:
        os.close(replica.map)
    if not holders:
        raise SystemExit("bench: no replica had a lease")
    yield "load average, last minute", os.getloadavg()[0]
    yield "runnable threads, mean", statistics.mean(runnable)
    yield "address moves, in all", moves
    yield "lapses of leases, in all", len(lapsed)
    yield "shortest rest of a lease, ms", 1000 * max(0, min(rests))
    yield "two holders, samples", doubles
    yield "handovers while the maps were read, samples", handovers


class Database:
    """PostgreSQL, which listens only on a socket in its directory."""

    def __init__(self, options):
        self.options, files = options, options.database / "data"
        if self.start(options.postgres / "initdb", "--no-sync", "--no-locale", "--auth=trust", files).wait():
            raise SystemExit("bench: initdb failed")
        self.server = self.start(
            options.postgres / "postgres", "-D", files, "-k", options.database, "-h", "", "-N", max(options.clients) + 20,
            "--log_checkpoints=off", "--jit=off")
        state = files / "postmaster.pid"
        wait("PostgreSQL is ready", lambda: state.exists() and "ready" in state.read_text(), TIMEOUT)

    def start(self, *command):
        log = self.options.data / "database-log"
        return Machines(self.options.prefix).launch("node-4", log, *ORDINARY, *NOBODY, "env", "-C", "/", *command)

    def keep_busy(self, clients):
        """Starts the processes that cause the load. They end by themselves if nobody stops them."""
        directory, seconds = self.options.database, self.options.seconds + 10
        for name, script, count in (("compute", COMPUTE, clients), ("write", WRITE, WRITERS)):
            (directory / name).write_text(script)
            yield self.start(
                self.options.postgres / "pgbench", "-n", "-h", directory, "-f", directory / name, "-c", count, "-T", seconds, "postgres")
        yield self.start("timeout", seconds, "sh", "-c", BACKUP, directory / "backup")

    def stop(self):
        self.server.send_signal(signal.SIGQUIT)
        self.server.wait()


def written():
    """What this machine has written to its disks, in MB."""
    return int(dict(line.split() for line in pathlib.Path("/proc/vmstat").read_text().splitlines())["pgpgout"]) / 1024


def measure(options, clusters, database, clients):
    """The figures of one run: (name and unit, value)."""
    terms, megabytes = [gale.term() for gale in clusters], written()
    busy = list(database.keep_busy(clients))
    with concurrent.futures.ThreadPoolExecutor(len(clusters)) as threads:
        leases = list(threads.map(lambda gale: serve_clients(options, gale), clusters))
    if any(process.poll() is not None for process in busy):
        raise SystemExit("bench: a part of the load ended early")
    for process in busy:
        process.stop()
    yield "written to disk, MB/s", (written() - megabytes) / options.seconds
    for gale, term, figures in zip(clusters, terms, leases):
        for name, value in (*figures, *outcome(options, gale, term)):
            yield f"{gale.setting}: {name}" if gale.setting else name, value


def connections(options):
    """The open connections of each cluster. All clients and servers share the processor time of one session, which allows no more."""
    return CONNECTIONS if len(options.cluster) == 1 else CONNECTIONS_BESIDE_OTHERS


def serve_clients(options, gale):
    """Runs the clients of one cluster, and returns the figures of its leases."""
    (gale.data / "load").unlink(missing_ok=True)
    load = gale.network.launch(
        "client", gale.data / "load", options.load, "hold", gale.address, SERVICE_PORT, connections(options), 0, options.seconds)
    figures = list(watch(gale, load))
    if load.returncode:
        raise SystemExit("bench: the clients ended early")
    return figures


def outcome(options, gale, term):
    """The figures of one cluster and its clients after a run that began in this term."""
    yield "elections, in all", gale.term() - term
    yield "priority of gale-lb, nice", gale.nice()
    *new, lost = [line.split() for line in (gale.data / "load").read_text().splitlines()]
    last = max(float(begun) for _, begun, _ in new) - PATIENCE
    times = [float(took) for _, begun, took in new if float(begun) < last]
    yield "new connections, in all", len(times)
    yield f"new connections not answered within {PATIENCE} s, in all", sum(took > PATIENCE for took in times)
    yield f"open connections lost, of {connections(options)}", int(lost[1])


def main():
    parser = argparse.ArgumentParser(prog="bench busy")
    for path in ("binaries", "data", "load", "postgres", "database"):
        parser.add_argument(path, type=pathlib.Path)
    parser.add_argument("prefix")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--clients", type=lambda text: [int(count) for count in text.split(",")], default=[35])
    parser.add_argument("--cluster", nargs=3, action="append", required=True, metavar=("PREFIX", "DIRECTORY", "FAILOVER_TIME"))
    parser.add_argument("contenders", nargs="+")
    options = parser.parse_args()
    if not 2 <= options.seconds <= 600 or not all(1 <= count <= 500 for count in options.clients):
        parser.error("expected 2 to 600 seconds, and 1 to 500 clients")
    os.setsid()
    os.setpriority(os.PRIO_PROCESS, 0, NICE)
    if (session := pathlib.Path("/proc/self/autogroup")).exists():
        session.write_text(str(NICE))
    services = [
        Machines(prefix).launch(f"node-{n}", options.data / "log", options.load, "serve", f"10.98.2.{10 + n}", SERVICE_PORT, SINK_PORT)
        for prefix, _, _ in options.cluster for n in (1, 2, 3)]
    database = Database(options)
    with open(options.data / "results.tsv", "w", encoding="ascii") as results:
        for clients in options.clients:
            for contender in options.contenders:
                clusters = [Gale(options, contender, *cluster) for cluster in options.cluster]
                for name, value in measure(options, clusters, database, clients):
                    print(0, contender, f"{clients} clients: {name}", round(value, 1), sep="\t", file=results, flush=True)
                for gale in clusters:
                    gale.stop()
    for service in (*services, database):
        service.stop()


run_benchmark(main)
