#!/usr/bin/env python3
"""Plants a random sample of small faults in a copy of src, and lists those that no unit test notices. ./build.sh mutants calls it.

The copy is built once with all mutants, each behind a switch. One run of the tests shows for which classes of tests a mutant would change
a value. These run first with the mutant, and then the rest of their projects. The same sources and seed give the same mutants.
"""

import argparse
import collections
import concurrent.futures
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
from typing import NamedTuple, NoReturn

from changes import ROOT, changed_lines, git

TREE = ROOT / ".build/mutants/tree"
RESULTS = ROOT / ".build/mutants/results"
PLANTER = ROOT / "tests/GaleLb.Mutants/bin/Release/net10.0/GaleLb.Mutants.dll"
WITHOUT_MUTANTS = ("src/GaleLb.DataPlane/", "src/GaleLb.OpenApi/")  # the tests of the first need root, and only the build runs the second
UNUSED_TESTS = ("GaleLb.Architecture.Tests", "GaleLb.Bpf.Tests", "GaleLb.DataPlane.Tests")
HEAP_BYTES = 4 << 30  # a mutant can loop without end
interrupted = threading.Event()


class Mutant(NamedTuple):
    number: int
    file: str
    line: int
    condition: str
    value: bool

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: always {str(self.value).lower()}: {self.condition:.100}"


class Run(NamedTuple):
    """The run of a test project with all mutants off."""

    project: str
    seconds: float
    classes: dict[int, set[str]]  # by the number of a mutant


def copy_sources() -> list[str]:
    """Returns the files of the repository. The copy keeps what it has built, so that the next build is shorter."""
    files = sorted(file for file in git("ls-files", "--cached", "--others", "--exclude-standard").splitlines() if (ROOT / file).is_file())
    for path in TREE.rglob("*.cs"):
        if "obj" not in path.relative_to(TREE).parts and not (ROOT / path.relative_to(TREE)).exists():
            path.unlink()
    for file in files:
        if not (TREE / file).exists() or (TREE / file).read_bytes() != (ROOT / file).read_bytes():
            (TREE / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / file, TREE / file)
    shutil.copytree(ROOT / ".build/bpf", TREE / ".build/bpf", dirs_exist_ok=True)
    return files


def fail(reason: str) -> NoReturn:
    sys.exit(f"mutants: {'interrupted' if interrupted.is_set() else reason}")


def build(mutants: list[Mutant]) -> list[str]:
    """Builds the test projects that refer to a project with a mutant, and returns their names."""
    directories = {mutant.file.split("/")[1] for mutant in mutants}

    def uses_mutant(project: pathlib.Path) -> bool:
        parts = project.read_text().split('<ProjectReference Include="')[1:]
        has_own = project.stem in directories
        return has_own or any(uses_mutant((project.parent / part.partition('"')[0]).resolve()) for part in parts)

    projects = [path for path in sorted(TREE.glob("tests/*.Tests/*.csproj")) if path.stem not in UNUSED_TESTS and uses_mutant(path)]
    solution = TREE / "Mutants.slnf"
    solution.write_text(json.dumps({"solution": {"path": "GaleLb.sln", "projects": [str(path.relative_to(TREE)) for path in projects]}}))
    with open(RESULTS / "build.log", "wb") as log:
        options = ["-c", "Release", "-v", "quiet", "-p:TreatWarningsAsErrors=false"]
        if subprocess.run(["dotnet", "build", solution, *options], stdout=log, stderr=log, check=False).returncode:
            fail(f"the build has failed; see {(RESULTS / 'build.log').relative_to(ROOT)}")
    return [path.stem for path in projects]


def passes(project: str, test_filter: str, variables: dict[str, str], seconds_max: float, log: str) -> bool:
    """Runs tests until the first one fails. Those that need root are skipped."""
    command = ["dotnet", "test", f"tests/{project}/bin/Release/net10.0/{project}.dll", "--filter", test_filter,
               "--", "xUnit.StopOnFail=true"]
    environment = os.environ | variables | {
        "GALE_WITHOUT_ROOT": "mutants leaves them out", "DOTNET_TieredPGO": "0", "DOTNET_GCHeapHardLimit": hex(HEAP_BYTES)}
    deadline = time.monotonic() + seconds_max
    with open(RESULTS / f"{log}.log", "wb") as output:
        process = subprocess.Popen(
            command, cwd=TREE, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
    while process.poll() is None:
        if interrupted.wait(0.1) or time.monotonic() > deadline:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    return process.returncode == 0


def read_hits(report: pathlib.Path) -> dict[int, set[str]]:
    """Returns the classes whose tests ran at a hit. The report is late, so the next test that starts counts too."""
    hits = sorted((int(path.name.split(".")[-1]), int(path.name.split(".")[-2])) for path in RESULTS.glob(f"{report.name}.*.*[0-9]"))
    classes: dict[int, set[str]] = collections.defaultdict(set)
    running: dict[str, str] = {}
    waiting: set[int] = set()
    length = 0
    for line in report.read_bytes().splitlines(keepends=True):
        length += len(line)
        while hits and hits[0][0] < length:
            number = hits.pop(0)[1]
            classes[number].update(running.values())
            waiting.add(number)
        event = json.loads(line)
        if event["what"] == "started":
            running[event["name"]] = event["method"].rpartition(".")[0]
            while waiting:
                classes[waiting.pop()].add(running[event["name"]])
        else:
            running.pop(event["name"], None)
    return classes


def observe(project: str, test_filter: str) -> Run:
    began = time.monotonic()
    report = RESULTS / project
    report.touch()
    if not passes(project, test_filter, {"GALE_TEST_REPORTS": str(RESULTS), "GALE_MUTANT_HITS": str(report)}, 1800, project):
        shown = report.relative_to(ROOT)
        fail(f'{project} fails without a mutant; see {shown}.log, and the lines with "failed" in {shown}')
    return Run(project, time.monotonic() - began, read_hits(report))


def fails_in_other_classes(mutant: Mutant, run: Run, test_filter: str) -> bool:
    """Runs the classes without a hit, because a late report can give their hit to another class.

    Most of these tests never reach the mutant. So they get more time, and a failure counts only if it is repeated.
    """
    wanted = "&".join([*(f"FullyQualifiedName!~{each}." for each in sorted(run.classes[mutant.number])), test_filter])
    variables = {"GALE_MUTANT": str(mutant.number)}
    return not any(passes(run.project, wanted, variables, 30 + 3 * run.seconds, f"mutant-{mutant.number}") for _ in range(2))


def judge(mutant: Mutant, runs: list[Run], test_filter: str) -> str:
    """A test that hangs counts as one that fails."""
    path = pathlib.PurePath(mutant.file)
    name = path.name.partition(".")[0]
    reaching = sorted((run for run in runs if run.classes.get(mutant.number)), key=lambda run: run.project != f"{path.parts[1]}.Tests")
    # Nearly all tests reach some conditions. The class that is named after the file is the most likely to fail.
    for is_named in (True, False):
        for run in reaching:
            classes = [f"FullyQualifiedName~{each}." for each in sorted(run.classes[mutant.number]) if (name in each) == is_named]
            wanted = f"({'|'.join(classes)})&{test_filter}"
            variables = {"GALE_MUTANT": str(mutant.number)}
            if classes and not passes(run.project, wanted, variables, 30 + 1.5 * run.seconds, f"mutant-{mutant.number}"):
                return "caught"
    if any(fails_in_other_classes(mutant, run, test_filter) for run in reaching):
        return "caught"
    return "survived" if reaching else "never decides"


def with_changed_lines(files: list[str], commit: str) -> list[str]:
    """Returns the files that have changed, each as FILE:LINE:LINE..."""
    suffixes: dict[str, str] = collections.defaultdict(str)
    try:
        for line in changed_lines(commit):
            suffixes[line.file] += f":{line.number}"
    except subprocess.CalledProcessError as error:
        fail(f"--since {commit}: expected a commit; git says: {error.stderr.strip()}")
    return [file + suffixes[file] for file in files if file in suffixes]


def read_options() -> argparse.Namespace:
    usage = argparse.ArgumentParser(prog="./build.sh mutants", description=__doc__)
    usage.add_argument("names", nargs="*", metavar="NAME", help="only files whose path contains this, such as Kube or State/Rules")
    usage.add_argument("--since", metavar="COMMIT", help="only lines that have changed since this commit")
    usage.add_argument("--seed", type=int, default=random.randrange(1_000_000), metavar="S", help="by default a random one")
    usage.add_argument("--count", type=int, default=30, metavar="N", help="the number of mutants; 30 by default")
    usage.add_argument("--filter", required=True, help=argparse.SUPPRESS)
    options = usage.parse_args()
    if options.count < 1 or not 0 <= options.seed < 2**31:
        usage.error("expected a count of 1 or more, and a seed from 0 to 2147483647")
    return options


def main() -> None:
    options = read_options()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupted.set())
    if RESULTS.exists():
        shutil.rmtree(RESULTS)
    RESULTS.mkdir(parents=True)
    sources = [file for file in copy_sources() if file.startswith("src/") and file.endswith(".cs") and not file.startswith(WITHOUT_MUTANTS)]
    for name in options.names:
        if not any(name.lower() in file.lower() for file in sources):
            fail(f"no path of a C# file in src contains {name}; {WITHOUT_MUTANTS[0]} is left out")
    files = [file for file in sources if any(name.lower() in file.lower() for name in options.names or [""])]
    if options.since:
        files = with_changed_lines(files, options.since)
    try:
        planted = subprocess.check_output(["dotnet", PLANTER, str(options.seed), str(options.count), *files], cwd=TREE, text=True)
    except subprocess.CalledProcessError as error:
        fail(f"planting has ended with status {error.returncode}")
    mutants = [Mutant(**json.loads(line)) for line in planted.splitlines()]
    if not mutants:
        fail(f"the chosen files and lines have no condition; {WITHOUT_MUTANTS[0]} is left out")

    print(f"{len(mutants)} mutants of seed {options.seed}; building all tests that can notice them takes minutes", flush=True)
    projects = build(mutants)
    print(f"running {', '.join(projects)} without a mutant", flush=True)
    caught = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = list(pool.map(lambda project: observe(project, options.filter), projects))
        mutants.sort(key=lambda mutant: (mutant.file, mutant.line))
        for mutant, verdict in zip(mutants, pool.map(lambda mutant: judge(mutant, runs, options.filter), mutants)):
            if interrupted.is_set():
                sys.exit("mutants: interrupted")
            if verdict == "caught":
                caught += 1
            else:
                print(f"{verdict:13}  {mutant}", flush=True)
    print(f"{caught} of {len(mutants)} mutants of seed {options.seed} were caught")


main()
