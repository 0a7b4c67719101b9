#!/usr/bin/env python3
"""manual.py DIRECTORY - copies the manual with its pictures to DIRECTORY. A link to another file of the source becomes its path."""

import os
import pathlib
import re
import shutil
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
LINK = re.compile(r"\[([^\]]+)\]\(([^):#]+)(#[^)]*)?\)")


def without_source_links(page: pathlib.Path, installed: set[pathlib.Path]) -> str:
    def replace(link: re.Match[str]) -> str:
        target = pathlib.Path(os.path.normpath(page.parent / link[2]))
        return link[0] if target in installed else f"{link[1]} (`{target.relative_to(ROOT)}` in the source)"

    return LINK.sub(replace, page.read_text(encoding="utf-8"))


def main() -> None:
    pages = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", *ROOT.glob("docs/**/*.md")]
    pictures = list(ROOT.glob("docs/images/*"))
    installed = {*pages, *pictures, *(page.parent for page in pages)}
    for file in pages + pictures:
        copy = sys.argv[1] / file.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file in pictures:
            shutil.copyfile(file, copy)
        else:
            copy.write_text(without_source_links(file, installed), encoding="utf-8")


os.umask(0o022)
main()
