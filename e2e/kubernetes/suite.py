"""Registers cases and runs them."""

import collections
import contextlib
import dataclasses
import itertools
import json
import subprocess
import time
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence

from clients import Requests
from cluster import Cluster
from harness import ROOT
from harness.checks import Failed, becomes
from harness.rest import Json
from lab import PLAIN, Lab, Layout
from network import network
from services import Service, service_manifest
from workers import Pod

PROBLEMS = (Failed, OSError, RuntimeError, LookupError, subprocess.TimeoutExpired)
# A finding can begin just after its cause has ended. Replicas probe every 2 s, and publish their findings every second.
FINDING_DELAY = 4


class Run:
    """One run of a case. It has a namespace of its own in the cluster, and collects figures."""

    def __init__(self, lab: Lab, namespace: str) -> None:
        self.lab = lab
        self.prod = lab.prod
        self.gale = lab.gale
        self.controllers = lab.controllers
        self.namespace = namespace
        self.namespaces: dict[Cluster, set[str]] = collections.defaultdict(set)
        self.figures: list[str] = []
        self.failures: list[str] = []
        self.expected_findings: set[str] = set()
        self.unplugged_replicas: set[int] = set()

    def pod(self, worker: int, n: int = 1) -> Pod:
        return self.prod.worker(worker).pod(n)

    def handle(self, name: str, cluster: Cluster | None = None, namespace: str = "") -> Service:
        """Returns a Service that need not exist yet. Its namespace exists then."""
        service = Service(cluster or self.prod, self.gale, namespace or self.namespace, name)
        self.create_namespace(service.cluster, service.namespace)
        return service

    def create_namespace(self, cluster: Cluster, namespace: str) -> None:
        if namespace not in self.namespaces[cluster]:
            cluster.api.send("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
            self.namespaces[cluster].add(namespace)

    def kubectl(self, *arguments: str, text: str = "") -> str:
        self.create_namespace(self.prod, self.namespace)
        return self.prod.kubectl(f"--namespace={self.namespace}", *arguments, text=text)

    def apply(self, manifest: Json) -> None:
        self.kubectl("apply", "-f", "-", text=json.dumps(manifest))

    def service(self, name: str, spec: Json = None, annotations: Mapping[str, str] | None = None, pods: Iterable[Pod] | None = None,
                cluster: Cluster | None = None, namespace: str = "") -> Service:
        """Creates a Service, by default with a pod on each of the first two workers."""
        service = self.handle(name, cluster, namespace)
        default = (worker.pod() for worker in service.cluster.workers[:2])
        service.create(service_manifest(name, spec, annotations), default if pods is None else pods)
        return service

    def replica_unplugged(self, n: int) -> contextlib.AbstractContextManager[None]:
        """Unplugs a replica. Only this replica may report public_side_silent, and that must end after the case."""
        self.unplugged_replicas.add(n)
        self.expected_findings.add(rf"public_side_silent, pub, replica [\d.]+\.{n}:\d+")
        return network.unplugged(f"lb-{n}")

    def figure(self, label: str, value: str) -> None:
        self.figures.append(f"{label}: {value}")

    def measure(self, label: str, value: float, limit: float, unit: str = "s") -> None:
        """A value above its limit fails the case, but the case goes on."""
        self.figure(label, f"{value:.2f} {unit} (at most {limit:g} {unit})")
        if value > limit:
            self.failures.append(f"above its limit: {label}")

    def count_failures(self, label: str, stream: Requests) -> None:
        """A failed request fails the case, but the case goes on."""
        self.figure(label, f"{len(stream.failures)} of {len(stream.failures) + len(stream.answered)} requests failed")
        if stream.failures or not stream.answered:
            self.failures.append(f"{label}: {'; '.join(stream.failures[:5]) or 'there was no request'}")

    def reject_unexpected_findings(self) -> None:
        """An unexpected finding since the last call fails the case, but the case goes on."""
        self.failures += [f"unexpected finding in {line}" for line in self.gale.new_findings(self.expected_findings)]

    def remove_services(self, cluster: Cluster) -> None:
        for namespace in self.namespaces[cluster]:
            path = f"/api/v1/namespaces/{namespace}/services"
            # One request for the whole collection outlasts the timeout if there are hundreds.
            for item in cluster.api.get(path)["items"]:
                cluster.api.send("DELETE", f"{path}?fieldSelector=metadata.name={item['metadata']['name']}")
            becomes("the number of Services after the case", lambda: len(cluster.api.get(path)["items"]), 0, seconds=90)
            becomes("GaleLB's services after the case", lambda: list(self.gale.services(f"{cluster.name}.{namespace}.")), [])


@dataclasses.dataclass(frozen=True)
class Case:
    number: int
    name: str
    title: str
    layout: Layout
    body: Callable[[Run], None]

    def __str__(self) -> str:
        return f"{self.number:3} {self.name:18} {self.title}"


CASES: list[Case] = []


def case(number: int, layout: Layout = PLAIN) -> Callable[[Callable[[Run], None]], None]:
    """Registers a function as a case of the behaviour with this number. The first line of its docstring is the title."""
    def register(body: Callable[[Run], None]) -> None:
        CASES.append(Case(number, body.__name__.replace("_", "-"), (body.__doc__ or "").partition("\n")[0], layout, body))

    return register


def describe(problem: BaseException) -> str:
    frames = [frame for frame in traceback.extract_tb(problem.__traceback__) if "/cases/" in frame.filename]
    place = f"{frames[-1].filename.rpartition('/')[2]}:{frames[-1].lineno}: " if frames else ""
    return f"{place}{problem if isinstance(problem, Failed) else repr(problem)}"


def run_case(lab: Lab, selected: Case) -> tuple[bool, bool]:
    """Prints the result. Returns whether the case has passed, and whether the lab is fit for the next one."""
    run = Run(lab, selected.name)
    began = time.monotonic()
    clock = time.strftime("%T")
    fit = True
    try:
        selected.body(run)
    except PROBLEMS as problem:
        run.failures.append(describe(problem))
        lab.save_state(selected.name)
    try:
        lab.gale.wait_until_ready()
        if run.unplugged_replicas:
            time.sleep(FINDING_DELAY)
        for n in run.unplugged_replicas:
            becomes(f"public_side_silent on lb-{n}", lambda: any(code == "public_side_silent" for code, _ in lab.gale.findings(n)), False)
        lab.controllers.require_running()
        if "controller_silent" in run.expected_findings:
            lab.gale.wait_for_controller()
        run.remove_services(lab.prod)
    except PROBLEMS as problem:
        run.failures.append(describe(problem))
        fit = False
    run.reject_unexpected_findings()
    print(f"{'FAILED' if run.failures else 'passed'} {selected} ({time.monotonic() - began:.0f} s)")
    for line in run.figures + run.failures:
        print(f"           {line}")
    if run.failures:
        print(f"           It began at {clock}; the logs are in {lab.files.relative_to(ROOT)}.")
    return not run.failures, fit


def run_cases(cases: Sequence[Case], proxy_mode: str) -> bool:
    """Starts a lab for each layout, and another one after a case that has left its lab unfit."""
    results = []
    layouts = list(dict.fromkeys(selected.layout for selected in cases))
    for layout in layouts:
        waiting = [selected for selected in cases if selected.layout == layout]
        for attempt in itertools.count(1):
            lab = Lab(dataclasses.replace(layout, name=f"{layout.name}-{attempt}"), proxy_mode)
            try:
                lab.start()
            except PROBLEMS as problem:
                print(f"The cluster for {', '.join(selected.name for selected in waiting)} has not started: {describe(problem)}")
                print(f"           The logs are in {lab.files.relative_to(ROOT)}.")
                results += [False] * len(waiting)
                break
            fit = True
            while waiting and fit:
                passed, fit = run_case(lab, waiting.pop(0))
                results.append(passed)
            if not waiting:
                break
    print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    return all(results)
