#!/usr/bin/env python3
"""Runs each command in the table of docs/HACKING.md, as it is written there. ./build.sh nightly calls it.

A command passes if it ends with status 0 and changes no file of the repository. None is repeated. The output of each one, and the logs
and captures of those that fail, stay in .build/nightly. The last line counts commands that passed or failed, and skipped tests.
GALE_NIGHTLY_MINUTES is the time after which a command has failed.
"""

import argparse
import os
import pathlib
import pwd
import re
import shutil
import signal
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
KEPT = ROOT / ".build/nightly"
ROW = re.compile(r"^\| `([^`]+)` \|", re.MULTILINE)
DEMO_WAITS = "Left running"  # the demo has shown everything, and waits for Ctrl-C
TOTALS = re.compile(r"^\d+ passed, \d+ failed, (\d+) skipped$", re.MULTILINE)
HUNG_MINUTES = float(os.environ.get("GALE_NIGHTLY_MINUTES", "120"))


def listed_commands(text: str) -> list[str]:
    """Returns the first column of the table under "Test suites", without optional arguments, and one command for each benchmark."""
    found: list[str] = []
    for cell in ROW.findall(text.partition("## Test suites\n")[2].partition("\n## ")[0]):
        command = re.sub(r" \[[^]]*]", "", cell)
        if command.endswith(" bench NAME"):
            found += [command.replace("NAME", script.parent.name) for script in sorted(ROOT.glob("bench/*/run.sh"))]
        else:
            found.append(command)
    return list(dict.fromkeys(found))


def start(command: str, log: pathlib.Path) -> subprocess.Popen[bytes]:
    """This process is root already. A command without sudo runs as the user who called sudo, if there is one."""
    environment, user = dict(os.environ), None
    if command.startswith("sudo "):
        environment["GALE_FULL"] = "1"  # no test is skipped for a lack of privileges, and the demo forwards packets
    elif int(os.environ.get("SUDO_UID", "0")) != 0:
        user = pwd.getpwuid(int(os.environ["SUDO_UID"]))
        environment |= {"HOME": user.pw_dir, "USER": user.pw_name}
    with open(log, "wb") as output:
        return subprocess.Popen(
            ["bash", "-c", f"exec env {command.removeprefix('sudo ')}"], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=output,
            stderr=output, user=user.pw_uid if user else None, group=user.pw_gid if user else None, extra_groups=[] if user else None)


def changes() -> bytes:
    return subprocess.run(["git", "-c", f"safe.directory={ROOT}", "diff", "HEAD"], cwd=ROOT, check=True, capture_output=True).stdout


def stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()  # build.sh ends what it has started
    try:
        process.wait(120)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def run(command: str, log: pathlib.Path) -> str | None:
    """Returns why the command has failed; None if it has passed."""
    before = changes()
    process = start(command, log)
    deadline = time.monotonic() + 60 * HUNG_MINUTES
    try:
        while process.poll() is None and not (command.endswith(" demo") and DEMO_WAITS in log.read_text(errors="replace")):
            if time.monotonic() > deadline:
                return f"it still ran after {HUNG_MINUTES:g} minutes"
            time.sleep(0.2)
    finally:
        stop(process)
    if process.returncode:
        return f"exit code {process.returncode}"
    return None if changes() == before else "it changed files of the repository; see git diff"


def keep_evidence(directory: pathlib.Path) -> None:
    for name in ("logs", "test-results", "e2e/failed"):
        if (ROOT / ".build" / name).exists():
            shutil.copytree(ROOT / ".build" / name, directory / name, symlinks=True)
    for pattern in ("*/*/*.json", "*/*/*.log", "*/*/*/*.log"):
        for file in (ROOT / ".build/kubernetes").glob(pattern):
            copy = directory / file.relative_to(ROOT / ".build")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)


def part(text: str) -> slice:
    match = re.fullmatch(r"([1-9]\d*)/([1-9]\d*)", text)
    if not match or int(match[1]) > int(match[2]):
        raise argparse.ArgumentTypeError(f"{text}: expected K/N with K from 1 to N, such as 2/4")
    return slice(int(match[1]) - 1, None, int(match[2]))


def main() -> int:
    usage = argparse.ArgumentParser("./build.sh nightly", description=__doc__)
    usage.add_argument("--list", action="store_true", help="only print the commands")
    usage.add_argument("--part", type=part, default=slice(None), metavar="K/N", help="every Nth command, beginning with the Kth")
    usage.add_argument("texts", nargs="*", metavar="TEXT", help="only the commands that contain one of these")
    options = usage.parse_args()
    commands = listed_commands((ROOT / "docs/HACKING.md").read_text())
    for text in options.texts:
        if not any(text in command for command in commands):
            usage.error(f"no command of docs/HACKING.md contains {text}; --list shows them")
    commands = [command for command in commands[options.part] if not options.texts or any(text in command for text in options.texts)]
    if not commands:
        usage.error("no command of docs/HACKING.md matches; --list shows them")
    if options.list:
        print("\n".join(commands))
        return 0
    if os.geteuid() != 0:
        usage.error("it needs root: sudo ./build.sh nightly")

    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if KEPT.exists():
        shutil.rmtree(KEPT)
    KEPT.mkdir(parents=True)
    failed = skipped = 0
    for number, command in enumerate(commands, 1):
        name = f"{number:02}-" + re.sub(r"\W+", "-", command.rpartition("build.sh ")[2]).strip("-")
        began = time.monotonic()
        problem = run(command, KEPT / f"{name}.log")
        left_out = int([0, *TOTALS.findall((KEPT / f"{name}.log").read_text(errors="replace"))][-1])
        skipped += left_out
        note = f", {left_out} tests skipped" if left_out else ""
        print(f"  {command:72} {'FAILED' if problem else 'passed'} ({time.monotonic() - began:.0f} s{note})", flush=True)
        if problem:
            failed += 1
            keep_evidence(KEPT / name)
            print(f"    {problem}; see .build/nightly/{name}.log", flush=True)
    print(f"{len(commands) - failed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed else 0


sys.exit(main())
