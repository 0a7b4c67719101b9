#!/usr/bin/env python3
"""Runs test projects side by side, and shows their progress. ./build.sh test and others call it.

As many run at a time as there are processors. The end-to-end tests begin when the others have ended, because clusters exceed their
deadlines if others keep the processors from them.
GALE_HANG_TIMEOUT is the number of minutes after which a project in which no test starts or ends has failed.
"""

import argparse
import atexit
import collections
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Sequence

ROOT = pathlib.Path(__file__).resolve().parents[2]
RESULTS = ROOT / ".build/test-results"
REPORTS = RESULTS / f"reports-{os.getpid()}"  # of this run alone
LOGS = ROOT / ".build/logs"
SKIPPED = LOGS / "skipped.log"
SLOW = LOGS / "slow.log"
SLOW_SECONDS = 2
SKIPS_SHOWN = 10  # for each reason
TIMES = ROOT / ".build/test-times.json"  # how many seconds each project and each class took in the last complete run
USUAL: dict[str, float] = {  # before the first one
    "GaleLb.DataPlane.Tests": 250, "GaleLb.LoadBalancer.Tests": 120, "GaleLb.Bpf.Tests": 100, "GaleLb.State.Tests": 60}
HANG = 60 * float(os.environ.get("GALE_HANG_TIMEOUT", "10").removesuffix("m"))
INTERVAL = 0.2
STATUS_INTERVAL = 0.5 if sys.stdout.isatty() else 30
clock = time.monotonic
interrupted = threading.Event()
quiet = threading.Event()  # only end-to-end tests are left, or none


def read_times() -> dict[str, float]:
    measured: dict[str, float] = json.loads(TIMES.read_text()) if TIMES.exists() else {}
    return USUAL | measured


class Project:
    """A test project. Its tests write what happens into a file (tests/Running/TestReport.cs)."""

    def __init__(self, path: str, options: argparse.Namespace) -> None:
        self.path, self.name, self.options = path, pathlib.Path(path).name, options
        self.short = self.name.removeprefix("GaleLb.").removesuffix(".Tests")
        self.report = REPORTS / self.name
        self.log = LOGS / f"test-{self.name}.log"
        self.is_last = self.path.startswith("e2e/")
        self.usual = read_times().get(self.name, 10)
        self.first: str | None = dict(pair.split("=", 1) for pair in options.first).get(path)
        self.counts = {"passed": 0, "failed": 0, "skipped": 0}
        self.planned = self.unread = 0
        self.running: dict[str, str] = {}  # the method of each test
        self.classes: dict[str, tuple[float, float]] = {}  # when the first test of each began, and the last one ended
        self.started = self.changed = self.ended = 0.0
        self.process: subprocess.Popen[bytes] | None = None
        self.pauses = 0

    def done(self) -> int:
        return sum(self.counts.values())

    def is_running(self) -> bool:
        return self.process is not None and self.process.returncode is None

    def run(self) -> None:
        self.started = self.changed = clock()
        status = 0
        if self.first:
            status = self.execute(["bash", "-c", self.first], LOGS / f"before-{self.name}.log")
            if status:
                self.fail(self.first, f"exit code {status}; see .build/logs/before-{self.name}.log", again=self.first)
            self.first = None
        if self.is_last:
            quiet.wait()
            self.started = self.changed = clock()
        if not status and not interrupted.is_set():
            assembly = ROOT / self.path / "bin/Release/net10.0" / f"{self.name}.dll"
            status = self.execute(
                ["dotnet", "test", assembly, "--nologo", "-v", "quiet", "--results-directory", self.options.results,
                 *(["--settings", self.options.settings] if self.options.settings else []),
                 *(["--filter", self.options.filter] if self.options.filter else []),
                 "--logger", f"trx;LogFileName={self.name}.trx"], self.log)
            self.read()
            if interrupted.is_set():
                return
            for name, method in list(self.running.items()):
                self.fail(name, f"the run ended with status {status} before this test did; see .build/logs/test-{self.name}.log", method)
            self.running.clear()
            if status and not self.counts["failed"]:
                self.fail(self.name, f"the run ended with status {status}; see .build/logs/test-{self.name}.log")
            elif self.counts["passed"] == 0 and self.counts["failed"] == 0 and not self.options.partial:
                self.fail(self.name, f"no test was run, {self.counts['skipped']} were skipped")
        self.ended = clock()
        if self.done():
            say(f"  {self.name:44} {self.counts['passed']} passed, {self.counts['failed']} failed, {self.counts['skipped']} skipped "
                f"({self.ended - self.started:.1f} s{f', {self.pauses} pauses' if self.options.pause else ''})")

    def execute(self, command: Sequence[str | pathlib.Path], log: pathlib.Path) -> int:
        with open(log, "wb") as output:
            # Most tests run too briefly for code that is optimized by its profile. Threads that spin take time from other projects.
            environment = os.environ | {
                "GALE_TEST_REPORTS": str(REPORTS), "DOTNET_TieredPGO": "0", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit": "0"}
            if not self.is_last:  # the programs of end-to-end tests would inherit these
                environment |= {"DOTNET_gcConcurrent": "0", "DOTNET_EnableWriteXorExecute": "0"}
            if self.options.short:  # few methods run for long enough to gain from a second compilation
                environment["DOTNET_TC_CallCountThreshold"] = "4000"
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment, cwd=ROOT, start_new_session=True)
        pause_at = 0.0
        while True:
            try:
                return self.process.wait(INTERVAL)
            except subprocess.TimeoutExpired:
                self.read()
            if self.options.pause and self.planned and clock() > pause_at:
                self.pause(self.process.pid)
                pause_at = clock() + random.uniform(1, 3)
            if clock() - self.changed > HANG and not self.first:
                for name, method in list(self.running.items()) or [(self.name, "")]:
                    self.fail(name, f"nothing has happened for {HANG / 60:.0f} minutes", method)
                self.running.clear()
                self.stop()

    def pause(self, group: int) -> None:
        os.killpg(group, signal.SIGSTOP)
        interrupted.wait(self.options.pause)
        os.killpg(group, signal.SIGCONT)
        self.pauses += 1

    def stop(self) -> None:
        """Ends the process with all that it has started."""
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                os.killpg(self.process.pid, signal.SIGKILL)

    def read(self) -> None:
        """Reads the complete lines that are new in the report."""
        if not self.report.exists():
            return
        with open(self.report, "rb") as file:
            file.seek(self.unread)
            text = file.read()
        text = text[:text.rfind(b"\n") + 1]
        self.unread += len(text)
        for line in text.splitlines():
            event = json.loads(line)
            self.changed = clock()
            what, name = event["what"], event["name"]
            if event["method"]:
                began, _ = self.classes.get(event["method"].rpartition(".")[0], (self.changed, None))
                self.classes[event["method"].rpartition(".")[0]] = began, self.changed
            if what == "planned":
                self.planned += event["count"]
            elif what == "started":
                self.running[name] = event["method"]
            else:
                self.running.pop(name, None)
                durations[event["method"]] += event.get("seconds", 0)
                if what == "failed":
                    self.fail(name, event["text"], event["method"])
                else:
                    self.counts[what] += 1
                if what == "skipped":
                    skips[event["text"]].append(name)

    def fail(self, name: str, text: str, method: str = "", again: str = "") -> None:
        self.counts["failed"] += 1
        root = "sudo " if os.geteuid() == 0 else ""
        if self.short == "E2E" and method and self.options.verb in ("native", "e2e", "slips"):
            again = f"{root}./build.sh e2e {method}"  # with release builds
        if self.options.verb == "partitions":
            again = f"{root}./build.sh partitions {os.environ['GALE_PARTITIONS']}".strip()
        again = again or f"{root}./build.sh test {self.short}" + (f" --filter {method}" if method else "")
        failures.append((name, again))
        # A fixture that fails, fails all tests of its class by the same text.
        lines = ["as above"] if text in said else text.strip().splitlines()
        said.add(text)
        shown = lines if len(lines) <= 12 else [*lines[:12], "..."]
        say("\n".join([f"FAILED {name}", *(f"    {line:.600}" for line in shown), f"    again: {again}"]))


failures: list[tuple[str, str]] = []  # the name of each test, and the command that repeats it
skips: dict[str, list[str]] = collections.defaultdict(list)  # the names of tests, by the reason
durations: dict[str, float] = collections.defaultdict(float)  # the seconds of each method, with all its cases
said: set[str] = set()
output = threading.Lock()


def say(text: str) -> None:
    with output:
        print(f"\r\033[K{text}" if sys.stdout.isatty() else text, flush=True)


def show_skips() -> None:
    """Without root, a thousand tests are skipped for one reason. Only a file then has all their names."""
    everything = [f"{name}: {reason}" for reason, names in skips.items() for name in sorted(names)]
    SKIPPED.write_text("".join(f"{line}\n" for line in everything))
    for reason, names in skips.items():
        if len(names) > SKIPS_SHOWN:
            say(f"Skipped {len(names)} tests, which {SKIPPED.relative_to(ROOT)} lists: {reason}")
        else:
            say("\n".join([f"Skipped: {reason}", *(f"    {name:.200}" for name in sorted(names))]))


def write_slow_methods() -> None:
    slow = sorted(((seconds, method) for method, seconds in durations.items() if seconds > SLOW_SECONDS), reverse=True)
    SLOW.write_text("".join(f"{seconds:6.1f} s {method}\n" for seconds, method in slow))


def show_status(projects: list[Project], began: float) -> None:
    """One line with the time, the count and what runs now. On a terminal the next one replaces it."""
    running = ["build" if project.first else project.short for project in projects if project.is_running()]
    minutes, seconds = divmod(int(clock() - began), 60)
    failed = sum(project.counts["failed"] for project in projects)
    done = sum(project.done() for project in projects)
    text = f"  {minutes}:{seconds:02} {done} tests done, {failed} failed; running: {', '.join(running)}"
    text = text[:shutil.get_terminal_size().columns - 1]
    if sys.stdout.isatty():
        with output:
            print(f"\r\033[K{text}", end="", flush=True)
    else:
        say(text)


def read_options() -> argparse.Namespace:
    usage = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    usage.add_argument("--verb", default="test", help="the command of build.sh that runs")
    usage.add_argument("--filter", default="", help="an expression of dotnet test --filter")
    usage.add_argument("--partial", action="store_true", help="only some tests are wanted: a project may have none of them")
    usage.add_argument("--short", action="store_true", help="the filter leaves out slow tests: list the slow methods that remain")
    usage.add_argument("--first", action="append", default=[], metavar="PROJECT=COMMAND",
                       help="a shell command on which a project waits; if it fails, so does the project")
    usage.add_argument("--pause", type=float, default=0, metavar="SECONDS",
                       help="stop all processes of a project for so long, every 1 to 3 s, as a busy machine does")
    usage.add_argument("--settings", metavar="FILE", help="the settings of dotnet test")
    usage.add_argument("--results", type=pathlib.Path, default=RESULTS, metavar="DIRECTORY", help="where dotnet test writes its results")
    usage.add_argument("--counts", type=pathlib.Path, required=True, metavar="FILE",
                       help="where to write the numbers of passed, failed and skipped tests")
    usage.add_argument("projects", nargs="+", metavar="PROJECT", help="the directory of a test project that has been built")
    return usage.parse_args()


def main() -> None:
    options = read_options()
    for directory in (RESULTS, LOGS):
        directory.mkdir(parents=True, exist_ok=True)
    REPORTS.mkdir()
    atexit.register(shutil.rmtree, REPORTS)

    projects = [Project(path, options) for path in options.projects]
    waiting = sorted((project for project in projects if not project.is_last), key=lambda project: -project.usual)
    workers = [threading.Thread(target=project.run) for project in projects if project.is_last]
    first = [threading.Thread(target=run_all, args=(waiting,)) for _ in range(os.cpu_count() or 1)]
    workers += first

    def interrupt(number: int, _: object) -> None:
        interrupted.set()
        quiet.set()
        for project in projects:
            project.stop()
        sys.exit(128 + number)

    signal.signal(signal.SIGTERM, interrupt)
    signal.signal(signal.SIGINT, interrupt)
    if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:
        # Under nohup, replicas would inherit that and ignore the signal for a reload. A handler is not inherited.
        signal.signal(signal.SIGHUP, lambda *_: None)
    began = shown = clock()
    for worker in workers:
        worker.start()
    while any(worker.is_alive() for worker in workers):
        time.sleep(INTERVAL)
        if not any(worker.is_alive() for worker in first):
            quiet.set()
        if clock() - shown > STATUS_INTERVAL:
            shown = clock()
            show_status(projects, began)

    for project in projects:
        if not project.ended:
            project.fail(project.name, "tests/scripts/run.py has failed before this project ended; see its error above")
    show_skips()
    if failures:
        say("\n".join(["Failed:", *(f"    {name}: {again}" for name, again in failures)]))
    if options.short:
        write_slow_methods()
    elif not options.partial and not options.pause:
        complete = [project for project in projects if not project.counts["failed"]]
        times = {project.name: project.ended - project.started for project in complete}
        times |= {name: ended - began for project in complete for name, (began, ended) in project.classes.items()}
        TIMES.write_text(json.dumps(read_times() | {name: round(seconds) for name, seconds in times.items()}, indent=1))
    totals = [sum(project.counts[what] for project in projects) for what in ("passed", "failed", "skipped")]
    options.counts.write_text(" ".join(map(str, totals)) + "\n")


def run_all(waiting: list[Project]) -> None:
    while waiting and not interrupted.is_set():
        waiting.pop(0).run()


main()
