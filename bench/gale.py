"""A cluster of gale-lb in the namespaces of e2e/topology.sh, for benchmarks that run in the namespace of a node without a service."""

import ctypes
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
READY_TIMEOUT = 60
CLONE_NEWNET = 0x40000000
HAS_KEY = not os.environ.get("GALE_BENCH_NO_KEY")

libc = ctypes.CDLL(None, use_errno=True)


class Process:
    """A process in a network namespace."""

    def __init__(self, prefix, namespace, log, *command):
        with open(log, "ab") as output:
            self.started = time.monotonic()
            # nsenter replaces itself with the command, so that the id is the command's.
            self.child = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{prefix}{namespace}", *map(str, command)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def stop(self):
        self.child.send_signal(signal.SIGTERM)
        self.child.wait(READY_TIMEOUT)

    def cpu(self):
        """Processor time in seconds, also of threads that have ended (clock_getcpuclockid)."""
        return time.clock_gettime((~self.child.pid << 3) | 2)

    def threads(self):
        """Name, processor time in seconds and voluntary context switches of each thread."""
        found = {}
        for task in pathlib.Path(f"/proc/{self.child.pid}/task").iterdir():
            status = dict(line.split(":\t", 1) for line in (task / "status").read_text().splitlines() if ":\t" in line)
            ran = int((task / "schedstat").read_text().split()[0]) / 1e9
            found[task.name] = (status["Name"].strip(), ran, int(status["voluntary_ctxt_switches"]))
        return found

    def resident(self, field="VmRSS"):
        """Resident memory in MB, or with VmHWM its peak."""
        for line in pathlib.Path(f"/proc/{self.child.pid}/status").read_text().splitlines():
            if line.startswith(f"{field}:"):
                return int(line.split()[1]) / 1024
        raise RuntimeError(f"no {field}")


def output_in(prefix, namespace, *command):
    return subprocess.check_output(["nsenter", f"--net=/run/netns/{prefix}{namespace}", *map(str, command)], text=True)


def machine_cpu():
    """The busy time of all processors in seconds."""
    fields = pathlib.Path("/proc/stat").read_text().split()
    return sum(int(fields[n]) for n in (1, 2, 3, 6, 7, 8)) / os.sysconf("SC_CLK_TCK")


def create_key(binaries, directory):
    """Creates a new cluster key, and returns its line for the top of lb.toml."""
    if not HAS_KEY:
        return ""
    file = directory.resolve() / "cluster.key"
    file.unlink(missing_ok=True)
    subprocess.run([binaries / "galectl", "key", "create", file], stdout=subprocess.DEVNULL, check=True)
    return f'security.cluster_key = "{file}"\n'


def enter(namespace):
    """Moves this thread to the network namespace of an open file."""
    if libc.setns(namespace.fileno(), CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), f"cannot enter {namespace.name}")


class LocalConnection(http.client.HTTPConnection):
    """Calls the REST API on a replica's loopback, where reading needs no token, and costs no handshake."""

    def __init__(self, prefix, replica, timeout):
        super().__init__("127.0.0.1", 5555, timeout=timeout)
        self.namespace = f"/run/netns/{prefix}lb-{replica}"

    def connect(self):
        with open("/proc/thread-self/ns/net", "rb") as own, open(self.namespace, "rb") as other:
            enter(other)
            try:
                super().connect()
            finally:
                enter(own)


def get(prefix, replica, path):
    """The status and body of a response; None while nothing listens."""
    connection = LocalConnection(prefix, replica, timeout=2)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read()
    except OSError:
        return None
    finally:
        connection.close()


def wait(condition, what, pause=0.1):
    """Waits until the condition is true, and returns its value."""
    deadline = time.monotonic() + READY_TIMEOUT
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise SystemExit(f"bench: {what} within {READY_TIMEOUT} s")
        time.sleep(pause)
    return value


def is_ready(prefix, replica):
    response = get(prefix, replica, "/readyz")
    return response is not None and response[0] == 200


def status(prefix, replica):
    response = get(prefix, replica, "/api/v1/status")
    return json.loads(response[1]) if response and response[0] == 200 else {}


class Cluster:
    """Replicas and three nodes of one build, with the configurations in a directory. The caller starts the nodes' services."""

    def __init__(self, prefix, data, binaries, replicas=3):
        self.prefix, self.data, self.binaries = prefix, data, binaries
        for n in range(1, replicas + 1):
            shutil.rmtree(data / f"lb-{n}", ignore_errors=True)
            (data / f"lb-{n}").mkdir()
        self.secure("lb", range(1, replicas + 1), create_key(binaries, data))
        self.replicas = {n: self.replica(n) for n in range(1, replicas + 1)}
        self.secure("node", (1, 2, 3), self.create_token())
        self.nodes = [self.start(f"node-{n}", "gale-node") for n in (1, 2, 3)]
        wait(lambda: all(is_ready(self.prefix, n) and status(self.prefix, n)["nodes"]["routable"] == 3 for n in self.replicas),
             "not every replica was ready with three nodes")

    def secure(self, kind, numbers, line):
        """Puts a line at the top of files. An earlier cluster may have done so."""
        for file in (self.data / f"{kind}-{n}.toml" for n in numbers):
            file.write_text(line + file.read_text().removeprefix(line))

    def create_token(self):
        """Creates a token for the nodes, and returns its line for the top of node.toml."""
        if not HAS_KEY:
            return ""
        file = self.data.resolve() / "node.token"
        file.touch(0o600)
        file.write_bytes(subprocess.check_output([ROOT / "e2e/topology/token.sh", f"{self.prefix}lb-1", "node", self.binaries / "galectl"]))
        return f'security.node_token_file = "{file}"\n'

    def start(self, namespace, program):
        return Process(self.prefix, namespace, self.data / "log", self.binaries / program, "--config", self.data / f"{namespace}.toml")

    def replica(self, n):
        return self.start(f"lb-{n}", "gale-lb")

    def leader(self):
        return next(n for n in self.replicas if status(self.prefix, n)["raft"]["role"].lower() == "leader")

    def stop(self):
        processes = [*self.nodes, *self.replicas.values()]
        for process in processes:
            process.child.send_signal(signal.SIGTERM)
        for process in processes:
            process.child.wait(READY_TIMEOUT)


class FailoverCluster(Cluster):
    """GaleLB with failover = "arp" and copies of connections."""

    address = "10.98.1.50"

    def addresses(self):
        """The replica that holds each address; nothing while no replica leads."""
        for n in self.replicas:
            status, body = get(self.prefix, n, "/api/v1/addresses") or (0, "")
            if status == 200:
                return {a["address"]: int((a["holder_address"] or "0:").split(":")[0].split(".")[-1])
                        for a in json.loads(body)["addresses"]}
        return {}

    def holder(self):
        return self.addresses().get(self.address)

    def has_recovered(self):
        """Whether every replica is ready and has its source address."""
        holders = self.addresses()
        return all(is_ready(self.prefix, n) and holders.get(f"10.98.2.5{n}") == n for n in self.replicas)

    def prepare(self, leads):
        """Lets the leader or another replica hold the service address."""
        wait(self.has_recovered, "not every replica had its source address")
        leader = self.leader()
        holder = leader if leads else next(n for n in self.replicas if n != leader)
        if self.holder() != holder:
            subprocess.run(
                ["nsenter", f"--net=/run/netns/{self.prefix}lb-1", self.binaries / "galectl", "addresses", "move", self.address,
                 f"10.98.2.{holder}"],
                stdout=subprocess.DEVNULL, check=True)
            wait(lambda: self.holder() == holder, "the address did not move")
