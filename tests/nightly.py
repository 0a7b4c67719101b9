#!/usr/bin/env python3
"""Runs every command that CONTRIBUTING.md lists, as it is written there. ./build.sh nightly calls it.

A command passes if it ends with status 0 and changes no file of the repository. None is repeated. The output of each one, and the logs
and captures of those that fail, stay in .build/nightly.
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

ROOT = pathlib.Path(__file__).resolve().parent.parent
KEPT = ROOT / ".build/nightly"
COMMAND = re.compile(r"(sudo )?([A-Z_0-9]+=\S+ )*(\./build\.sh \S|bpf/cases/generate\.py)")
ENDLESS = {"sudo ./build.sh demo": 5, "sudo ./build.sh fuzz packets": 20}  # minutes after which they get Ctrl-C
HUNG_MINUTES = 120


def listed_commands(text: str) -> list[str]:
    """Returns the commands of indented blocks and of code spans, without optional arguments, and one for each benchmark."""
    found: list[str] = []
    for line in text.splitlines():
        candidates = [line.partition(" #")[0].strip()] if line.startswith("    ") and "`" not in line else re.findall("`([^`]+)`", line)
        for command in (re.sub(r" \[[^]]*]", "", candidate) for candidate in candidates if COMMAND.match(candidate)):
            if command.endswith(" bench NAME"):
                found += [command.replace("NAME", script.parent.name) for script in sorted(ROOT.glob("bench/*/run.sh"))]
            elif not command.endswith(" nightly"):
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


def run(command: str, log: pathlib.Path) -> str | None:
    """Returns why the command has failed; None if it has passed."""
    before = changes()
    process = start(command, log)
    try:
        status = process.wait(60 * ENDLESS.get(command, HUNG_MINUTES))
    except subprocess.TimeoutExpired:
        if command not in ENDLESS:
            return f"it still ran after {HUNG_MINUTES} minutes"
        status = 0
    finally:
        process.terminate()  # build.sh ends what it has started
        process.wait()
    if status:
        return f"exit code {status}"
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
    commands = listed_commands((ROOT / "CONTRIBUTING.md").read_text())[options.part]
    commands = [command for command in commands if not options.texts or any(text in command for text in options.texts)]
    if not commands:
        usage.error("no command of CONTRIBUTING.md matches; --list shows them")
    if options.list:
        print("\n".join(commands))
        return 0
    if os.geteuid() != 0:
        usage.error("it needs root: sudo ./build.sh nightly")

    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if KEPT.exists():
        shutil.rmtree(KEPT)
    KEPT.mkdir(parents=True)
    failed = 0
    for number, command in enumerate(commands, 1):
        name = f"{number:02}-" + re.sub(r"\W+", "-", command.rpartition("build.sh ")[2]).strip("-")
        began = time.monotonic()
        problem = run(command, KEPT / f"{name}.log")
        print(f"  {command:72} {'FAILED' if problem else 'passed'} ({time.monotonic() - began:.0f} s)", flush=True)
        if problem:
            failed += 1
            keep_evidence(KEPT / name)
            print(f"    {problem}; see .build/nightly/{name}.log", flush=True)
    print(f"{len(commands) - failed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


sys.exit(main())
