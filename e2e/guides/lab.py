"""The machines of a run: the namespaces of e2e/topology.sh, and the processes in them.

lb-1 to lb-3 run GaleLB, lb-4 and lb-5 HAProxy. node-1 to node-3 run the servers. node-4 runs this process and what the servers need.
shared.py runs the balancers on the machines of the servers instead.
"""

import contextlib
import pathlib
import shutil
import tempfile
import time
from typing import Self

from harness import namespaces
from harness.machines import Machines
from harness.processes import Process, call

SERVERS = (1, 2, 3)
AUXILIARY = 4
OWN_VALUES = {"10.0.0.": "10.98.2.", '"eth0"': '"priv"'}  # in place of those of the pages and of configs/examples
NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


def node(n: int) -> str:
    return f"10.98.2.{10 + n}"


class Network(Machines):
    """The machines of a guide, with a directory for their logs."""

    def __init__(self, prefix: str, logs: pathlib.Path) -> None:
        super().__init__(prefix)
        self.logs = logs
        self.began = time.monotonic()

    def say(self, event: str) -> float:
        """Prints an event, and returns its time."""
        now = time.monotonic()
        print(f"  {now - self.began:5.0f} s  {event}", flush=True)
        return now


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
            self.topology("-l", 5, "-n", 4, "up")
            namespaces.unshare_mounts()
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

    def as_client(self, machine: str = "client") -> contextlib.AbstractContextManager[None]:
        return self.inside(machine)

    def start(self, machine: str, log: str, *command: object) -> Process:
        return self.launch(machine, self.logs / f"{log}.log", *command, cwd=self.data)

    def power_off(self, n: int) -> None:
        """The machine of a server falls silent, and loses its processes and connections."""
        self.set_cable(f"node-{n}", "priv", "down")
        self.kill_processes(f"node-{n}")

    def power_on(self, n: int) -> None:
        self.set_cable(f"node-{n}", "priv", "up")
