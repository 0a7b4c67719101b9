#!/usr/bin/env python3
"""components.py DIRECTORY ROOT... - writes DIRECTORY/COMPONENTS.txt: what the programs and the image in DIRECTORY contain of others.

Each ROOT is a system from which a build has taken libraries. It fails for a component whose licence it cannot find.
"""

import json
import pathlib
import subprocess
import sys
import tarfile
from collections import defaultdict
from xml.etree import ElementTree

REPOSITORY = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = {"gale-lb": "LoadBalancer", "gale-node": "Node", "gale-kube": "Kube", "galectl": "Cli"}
RUNTIMES = {
    "Microsoft.NETCore.App": "microsoft.netcore.app.runtime.nativeaot.linux-x64",
    "Microsoft.AspNetCore.App": "microsoft.aspnetcore.app.runtime.linux-x64",
}

users: dict[str, set[str]] = defaultdict(set)
notices: dict[str, str] = {}  # the first component with each text


def add_nuget(name: str, directory: pathlib.Path, program: str) -> None:
    spec = ElementTree.parse(next(directory.glob("*.nuspec")))
    licence = spec.findtext(".//{*}license[@type='expression']") or sys.exit(f"components: {name} names no licence")
    owner = spec.findtext(".//{*}copyright") or spec.findtext(".//{*}authors")
    users[f"{name} {directory.name}: {licence}, {owner}"].add(program)
    for file in sorted(directory.iterdir()):
        if file.name.upper().startswith(("LICENSE", "NOTICE", "THIRD")):
            notices.setdefault(file.read_text(errors="replace"), name)


def add_program(program: str, project: str) -> None:
    assets = json.loads((REPOSITORY / f"src/GaleLb.{project}/obj/project.assets.json").read_text())
    packages = pathlib.Path(assets["project"]["restore"]["packagesPath"])
    (target, settings), = assets["project"]["frameworks"].items()
    frameworks = set(settings["frameworkReferences"])
    for name, library in assets["targets"][target].items():
        frameworks.update(library.get("frameworkReferences", []))
        if library["type"] == "package" and "runtime" in library:
            add_nuget(name.partition("/")[0], packages / name.lower(), program)
    version = ElementTree.parse(REPOSITORY / "Directory.Build.props").findtext(".//RuntimeFrameworkVersion", "")
    for framework in sorted(frameworks):
        add_nuget(framework, packages / RUNTIMES[framework] / version, program)


def add_debian(root: str, pattern: str, *places: str) -> None:
    query = ["dpkg-query", f"--admindir={root}/var/lib/dpkg"]
    package = subprocess.check_output([*query, "--search", pattern], text=True).partition(": ")[0]
    name, version = subprocess.check_output([*query, "--show", "-f", "${Package} ${Version}", package], text=True).split()
    users[f"{name} {version}: see its notice below; the distribution has the sources of this version"].update(places)
    notices.setdefault(pathlib.Path(root, "usr/share/doc", name, "copyright").read_text(), name)


def libraries_of(image: pathlib.Path) -> list[list[str]]:
    """Returns the names of the libraries for each architecture."""
    with tarfile.open(image) as archive:
        def blob(descriptor):
            return archive.extractfile("blobs/" + descriptor["digest"].replace(":", "/"))

        index = json.load(blob(json.load(archive.extractfile("index.json"))["manifests"][0]))
        layers = [tarfile.open(fileobj=blob(json.load(blob(manifest))["layers"][0])) for manifest in index["manifests"]]
        return [[name.removeprefix("./usr/lib/") for name in layer.getnames() if name.startswith("./usr/lib/lib")] for layer in layers]


def main(directory: pathlib.Path, roots: list[str]) -> None:
    for program, project in PROGRAMS.items():
        add_program(program, project)
    for root, libraries in zip(roots, libraries_of(next(directory.glob("*-oci.tar"))), strict=True):
        add_debian(root, "*-linux-gnu/libbpf.a", "gale-lb", "gale-node")
        for library in libraries:
            add_debian(root, f"*-linux-gnu/{library}", "the image")
    add_debian("/", "*/update-ca-certificates", "the image")
    lines = ["GaleLB is under Apache-2.0, and its packet programs under BSD-2-Clause OR GPL-2.0-only. It bundles:\n"]
    lines += [f"{component}\n    in {', '.join(sorted(places))}" for component, places in sorted(users.items())]
    lines += [f"\n======== {name} ========\n\n{text}" for text, name in notices.items()]
    (directory / "COMPONENTS.txt").write_text("\n".join(lines))


if len(sys.argv) < 3:
    sys.exit(__doc__)
main(pathlib.Path(sys.argv[1]), sys.argv[2:])
