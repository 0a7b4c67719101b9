#!/usr/bin/env python3
"""Lists the conditions in src that no unit test takes both ways, as file and line. ./build.sh coverage calls it.

It runs test projects that have been built, under coverlet. A condition counts as taken both ways if all these projects together do so.
"""

import argparse
import collections
import json
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from typing import NamedTuple

from changes import ROOT, Line, changed_lines, source_of

RESULTS = ROOT / ".build/coverage"
SETTINGS = """<RunSettings>
  <RunConfiguration><TestAdaptersPaths>{collector}</TestAdaptersPaths></RunConfiguration>
  <DataCollectionRunSettings><DataCollectors><DataCollector friendlyName="XPlat Code Coverage"><Configuration>
    <Format>json</Format>
    <Include>{assemblies}</Include>
    <ExcludeByFile>**/obj/**</ExcludeByFile>
    <ExcludeAssembliesWithoutSources>None</ExcludeAssembliesWithoutSources>
    <SingleHit>true</SingleHit>
  </Configuration></DataCollector></DataCollectors></DataCollectionRunSettings>
</RunSettings>
"""


class Condition(NamedTuple):
    """A jump in the compiled code. Each operand of && and || has its own."""

    line: Line
    method: str
    offset: int


def assembly_of(project: pathlib.Path) -> str:
    named = re.search("<AssemblyName>(.*)</AssemblyName>", project.read_text())
    return named[1] if named else project.stem


def is_named(project: str, names: list[str]) -> bool:
    """A library without a test project of its own also counts if all projects that test it are named."""
    def has_name(text: str) -> bool:
        return any(name.lower() in text.lower() for name in names)

    rows = [line.split() for line in (ROOT / "tests/scripts/tested-with.txt").read_text().splitlines()]
    return has_name(project) or any(project == f"GaleLb.{library}" and all(map(has_name, testers)) for library, *testers in rows)


def find_assemblies(names: list[str], changed: set[Line] | None) -> list[str]:
    """Returns those of the named projects, or of all, without those that have no changed line."""
    directories = {line.file.split("/")[1] for line in changed or []}
    return [
        assembly_of(project) for project in sorted(ROOT.glob("src/*/*.csproj"))
        if (changed is None or project.stem in directories) and is_named(project.stem, names or [""])
    ]


def run_tests(projects: list[str], assemblies: list[str], test_filter: str) -> int:
    """Returns the number of failed tests."""
    collector = subprocess.run(
        ["dotnet", "msbuild", projects[0], "-t:SetXPlatDataCollectorPath", "-getProperty:VSTestTestAdapterPath"],
        cwd=ROOT, check=True, capture_output=True, text=True).stdout.strip().strip(";")
    settings, counts = RESULTS / "coverlet.runsettings", RESULTS / "counts"
    settings.write_text(SETTINGS.format(collector=collector, assemblies=",".join(f"[{name}]*" for name in assemblies)))
    subprocess.run(
        [ROOT / "tests/scripts/run.py", "--partial", "--filter", test_filter, "--settings", settings, "--results", RESULTS,
         "--counts", counts, *projects], cwd=ROOT, check=True, stdout=sys.stderr)
    return int(counts.read_text().split()[1])


def read_branches(report: pathlib.Path) -> Iterator[tuple[Condition, int, bool]]:
    """Yields each way of each condition in a report of coverlet, and whether a test has taken it."""
    for files in json.loads(report.read_text()).values():
        for path, classes in files.items():
            file = str(pathlib.Path(path).resolve().relative_to(ROOT))
            for method, hits in (item for methods in classes.values() for item in methods.items()):
                for branch in hits["Branches"]:
                    yield Condition(Line(file, branch["Line"]), method, branch["Offset"]), branch["Path"], branch["Hits"] > 0


def last_line_of(line: Line, source: list[str]) -> int:
    """Coverlet names the first line of a statement, also for a condition in one of its further lines. Those are indented more."""
    def indent(number: int) -> int:
        return len(source[number - 1]) - len(source[number - 1].lstrip())

    last = line.number
    while last < len(source) and not source[last - 1].endswith(";") and indent(last + 1) > indent(line.number):
        last += 1
    return last


def show(reports: list[pathlib.Path], changed: set[Line] | None) -> None:
    ways: dict[Condition, dict[int, bool]] = collections.defaultdict(dict)
    for condition, way, is_taken in (branch for report in reports for branch in read_branches(report)):
        ways[condition][way] = is_taken or ways[condition].get(way, False)
    sources = {file: source_of(file) for file in {condition.line.file for condition in ways}}

    def is_wanted(line: Line) -> bool:
        numbers = range(line.number, last_line_of(line, sources[line.file]) + 1)
        return changed is None or any(Line(line.file, number) in changed for number in numbers)

    wanted = [condition for condition in ways if is_wanted(condition.line)]
    all_at = collections.Counter(condition.line for condition in wanted)
    open_at = collections.Counter(condition.line for condition in wanted if not all(ways[condition].values()))
    for line, count in sorted(open_at.items()):
        print(f"{line.file}:{line.number}: {count} of {all_at[line]}: {sources[line.file][line.number - 1].strip():.100}")
    print(f"{open_at.total()} of {len(wanted)} conditions are not taken both ways")


def main() -> int:
    usage = argparse.ArgumentParser(description=__doc__)
    usage.add_argument("--since", metavar="COMMIT", help="only the conditions that have changed since this commit")
    usage.add_argument("--name", action="append", default=[], help="only the conditions of the projects whose name contains this")
    usage.add_argument("--filter", required=True, help="an expression of dotnet test --filter")
    usage.add_argument("projects", nargs="+", help="directories of test projects")
    options = usage.parse_args()
    changed = changed_lines(options.since) if options.since else None
    assemblies = find_assemblies(options.name, changed)
    projects = [
        project for project in options.projects if any((ROOT / project / f"bin/Release/net10.0/{name}.dll").exists() for name in assemblies)
    ]
    if not projects:
        print("these tests run no code of src" + (f" that has changed since {options.since}" if options.since else ""))
        return 0

    if RESULTS.exists():
        shutil.rmtree(RESULTS)
    RESULTS.mkdir(parents=True)
    failed = run_tests(projects, assemblies, options.filter)
    reports = list(RESULTS.glob("*/coverage.json"))
    if len(reports) < len(projects):
        sys.exit(f"coverage: only {len(reports)} of {len(projects)} test projects have written a report; see .build/logs")
    show(reports, changed)
    if failed:
        print(f"coverage: {failed} tests have failed, so the list may be too long", file=sys.stderr)
    return 1 if failed else 0


sys.exit(main())
