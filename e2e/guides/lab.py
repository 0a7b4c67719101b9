"""The machines of a run: the namespaces of e2e/topology.sh, and the processes in them.

lb-1 to lb-3 run GaleLB, lb-4 and lb-5 HAProxy. node-1 to node-3 run the servers. node-4 runs this process and what the servers need.
shared.py runs the balancers on the machines of the servers instead.
"""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Self, TypeVar

ROOT = pathlib.Path(__file__).resolve().parents[2]
SERVERS = (1, 2, 3)
AUXILIARY = 4
OWN_VALUES = {"10.0.0.": "10.98.2.", '"eth0"': '"priv"'}  # in place of those of the pages and of configs/examples
NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000

T = TypeVar("T")
libc = ctypes.CDLL(None, use_errno=True)


class Stuck(Exception):
    """A condition did not come true in time."""


def node(n: int) -> str:
    return f"10.98.2.{10 + n}"


def wait(what: str, condition: Callable[[], T | None], seconds: float = 120) -> T:
    """Returns the condition's value once it is true. A server that does not answer yet counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if value := condition():
                return value
            error = ""
        except OSError as failure:
            error = f" ({failure})"
        if time.monotonic() > deadline:
            raise Stuck(f"{what}, within {seconds:g} s{error}")
        time.sleep(0.1)


def call(*command: object, text: str = "") -> str:
    """Runs a command with a text as its input, and returns its output."""
    result = subprocess.run([str(word) for word in command], input=text, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{' '.join(result.args)}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
    return result.stdout


def etcd_options(own: str, members: Iterable[str]) -> list[str]:
    """Returns the options of the member at an address."""
    clients, peers = f"http://{own}:2379", f"http://{own}:2380"
    return [f"--name={own}", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}", "--initial-cluster=" + ",".join(f"{each}=http://{each}:2380" for each in members)]


def logged_findings(log: pathlib.Path, expected: Iterable[str], offset: int = 0) -> list[str]:
    """Returns the lines of a replica's log in which an unexpected finding begins.

    An expected finding is a code, or a regular expression for the code and the subjects after it.
    """
    lines = log.read_bytes()[offset:].decode(errors="replace").splitlines()
    patterns = [re.compile(rf"Finding (?:{finding})\b") for finding in expected]
    found = [line for line in lines if re.search(r"Finding [a-z]+_\w+", line)]
    return [f"{log.name}: {line}" for line in found if not any(pattern.search(line) for pattern in patterns)]


def check_call(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


class Network:
    """Machines whose network namespaces have a common prefix."""

    def __init__(self, prefix: str, logs: pathlib.Path) -> None:
        self.prefix, self.logs = prefix, logs
        self.began = time.monotonic()

    def say(self, event: str) -> float:
        """Prints an event, and returns its time."""
        now = time.monotonic()
        print(f"  {now - self.began:5.0f} s  {event}", flush=True)
        return now

    def enter(self, machine: str) -> None:
        """Moves the calling thread to a machine."""
        with open(f"/run/netns/{self.prefix}{machine}", "rb") as namespace:
            check_call(libc.setns(namespace.fileno(), CLONE_NEWNET))

    def on(self, machine: str, *command: object, text: str = "") -> str:
        return call("nsenter", f"--net=/run/netns/{self.prefix}{machine}", *command, text=text)

    def drop(self, machine: str, packets: str) -> None:
        """Has a machine drop the packets that a match of nftables describes, such as "ip saddr 10.98.2.3"."""
        rules = f"table inet fault {{ chain in {{ type filter hook input priority 0; {packets} drop; }}; }}\n"
        self.on(machine, "nft", "-f", "-", text=rules)

    def repair(self, machine: str) -> None:
        self.on(machine, "nft", "delete", "table", "inet", "fault")


class Lab(Network):
    """Entering it gives this process its own mounts: the packages lie over /usr, and changes of /etc and /var/lib stay in memory."""

    def __init__(self, prefix: str, usr: pathlib.Path, logs: pathlib.Path) -> None:
        super().__init__(prefix, logs)
        self.usr = usr
        self.data = pathlib.Path(tempfile.mkdtemp(prefix=prefix))
        self.cleanup = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self.data.rmdir)
            call(ROOT / "e2e/topology.sh", "-p", self.prefix, "-l", 5, "-n", 4, "up")
            check_call(libc.unshare(CLONE_NEWNS))
            call("mount", "--make-rprivate", "/")
            call("mount", "-t", "tmpfs", "-o", "mode=1777", "data", self.data)
            cleanup.callback(call, "umount", "--lazy", self.data)
            call("mount", "-t", "overlay", "-o", f"lowerdir={self.usr}:/usr", "packages", "/usr")
            for top in ("/etc", "/var/lib"):
                upper, work = self.directory(f"upper{top}"), self.directory(f"work{top}")
                call("mount", "-t", "overlay", "-o", f"lowerdir={top},upperdir={upper},workdir={work}", "changes", top)
            self.install("/etc/resolv.conf", "nameserver 127.0.0.1\n")
            self.install("/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"10.98.2.{n} lb-{n}.example.com\n" for n in range(1, 6)))
            self.enter(f"node-{AUXILIARY}")
            self.cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

    def directory(self, name: str) -> pathlib.Path:
        (self.data / name).mkdir(parents=True, exist_ok=True)
        return self.data / name

    def directory_of_nobody(self, name: str) -> pathlib.Path:
        shutil.chown(self.directory(name), 65534, 65534)
        return self.data / name

    def install(self, name: str, text: str) -> pathlib.Path:
        """Writes a file below /etc, or in the run's directory if the name is relative."""
        path = self.data / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)  # it may be a link to a file of the real machine
        path.write_text(text)
        return path

    @contextlib.contextmanager
    def as_client(self, machine: str = "client") -> Iterator[None]:
        self.enter(machine)
        try:
            yield
        finally:
            self.enter(f"node-{AUXILIARY}")

    def start(self, machine: str, log: str, *command: object) -> subprocess.Popen[bytes]:
        with open(self.logs / f"{log}.log", "ab") as output:
            # nsenter replaces itself with the command, so that the process id is the command's.
            return subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.prefix}{machine}", *map(str, command)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, cwd=self.data)

    def power_off(self, n: int) -> None:
        """The machine of a server falls silent, and loses its processes and connections."""
        self.on("switch-priv", "ip", "link", "set", f"node-{n}", "down")
        for process in call("ip", "netns", "pids", f"{self.prefix}node-{n}").split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(process), 9)

    def power_on(self, n: int) -> None:
        self.on("switch-priv", "ip", "link", "set", f"node-{n}", "up")
