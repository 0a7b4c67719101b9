"""Finds the lines of src that have changed since a commit."""

import pathlib
import re
import subprocess
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
HUNK = re.compile(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@")


class Line(NamedTuple):
    file: str
    number: int


def git(*arguments: str) -> str:
    return subprocess.run(["git", "-c", f"safe.directory={ROOT}", *arguments], cwd=ROOT, check=True, capture_output=True, text=True).stdout


def changed_lines(commit: str) -> set[Line]:
    """Returns the lines of src that are new or changed since a commit, also those that are not committed."""
    lines: set[Line] = set()
    file = ""
    for text in git("diff", "--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", commit, "--", "src/*.cs").splitlines():
        if text.startswith("+++ "):
            file = text.removeprefix("+++ ")
        elif hunk := HUNK.match(text):
            first, count = int(hunk[1]), int(hunk[2] or 1)
            lines.update(Line(file, number) for number in range(first, first + count))
    for file in git("ls-files", "--others", "--exclude-standard", "src/*.cs").splitlines():
        lines.update(Line(file, number + 1) for number in range(len(source_of(file))))
    return lines


def source_of(file: str) -> list[str]:
    return (ROOT / file).read_text().split("\n")
