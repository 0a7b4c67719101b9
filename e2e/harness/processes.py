"""Runs commands, and measures processes. The words of a command can be paths and numbers too."""

import os
import pathlib
import subprocess
import time
from collections.abc import Iterable
from typing import Any

from harness.checks import Failed

STOP_TIMEOUT = 60


def call(*command: object, text: str = "") -> str:
    """Runs a command with a text as its input, and returns its output."""
    result = subprocess.run([str(word) for word in command], input=text, capture_output=True, text=True, check=False)
    if result.returncode:
        raise RuntimeError(f"{' '.join(result.args)}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
    return result.stdout


class Process(subprocess.Popen[bytes]):
    """A process that appends its output to a log. The options are those of Popen."""

    def __init__(self, command: Iterable[object], log: pathlib.Path, **options: Any) -> None:
        self.log = log
        with open(log, "ab") as output:
            self.started = time.monotonic()
            super().__init__([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)

    def stop(self) -> None:
        stop_all([self])

    def require_running(self) -> None:
        if self.poll() is not None:
            raise Failed(f"a process has ended with {self.returncode}; {self.log} ends with:\n{self.log.read_text()[-2000:]}")

    def cpu(self) -> float:
        """Returns the processor time in seconds, also of threads that have ended (clock_getcpuclockid)."""
        return time.clock_gettime((~self.pid << 3) | 2)

    def threads(self) -> dict[str, tuple[str, float, int]]:
        """Returns the name, the processor time in seconds and the voluntary context switches of each thread."""
        found = {}
        for task in pathlib.Path(f"/proc/{self.pid}/task").iterdir():
            status = dict(line.split(":\t", 1) for line in (task / "status").read_text().splitlines() if ":\t" in line)
            ran = int((task / "schedstat").read_text().split()[0]) / 1e9
            found[task.name] = (status["Name"].strip(), ran, int(status["voluntary_ctxt_switches"]))
        return found

    def resident(self, field: str = "VmRSS") -> float:
        """Returns the resident memory in MiB, or with VmHWM its peak."""
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith(f"{field}:"):
                return int(line.split()[1]) / 1024
        raise RuntimeError(f"process {self.pid} has no {field}")


def stop_all(processes: list[Process]) -> None:
    """Sends SIGTERM to all processes before it waits for the first one."""
    for process in processes:
        process.terminate()
    for process in processes:
        process.wait(STOP_TIMEOUT)


def machine_cpu() -> float:
    """Returns the busy time of all processors in seconds."""
    fields = pathlib.Path("/proc/stat").read_text().split()
    return sum(int(fields[n]) for n in (1, 2, 3, 6, 7, 8)) / os.sysconf("SC_CLK_TCK")
