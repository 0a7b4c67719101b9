"""Behaviours 22 to 24: nodes are excluded, or fail."""

import contextlib
from collections.abc import Iterator

import clients
from harness.checks import becomes, expect, stays
from harness.rest import Json
from network import network
from services import LOCAL, Service
from suite import Run, case

EXCLUDED = "node.kubernetes.io/exclude-from-external-load-balancers"


@contextlib.contextmanager
def changed(run: Run, worker: int, change: Json, undo: Json, part: str = "") -> Iterator[None]:
    path = f"/api/v1/nodes/worker-{worker}{part}"
    run.prod.api.patch(path, change)
    try:
        yield
    finally:
        run.prod.api.patch(path, undo)


def labelled(run: Run, worker: int, value: str) -> contextlib.AbstractContextManager[None]:
    return changed(run, worker, {"metadata": {"labels": {EXCLUDED: value}}}, {"metadata": {"labels": {EXCLUDED: None}}})


def tainted(run: Run, worker: int) -> contextlib.AbstractContextManager[None]:
    taint = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}
    return changed(run, worker, {"spec": {"taints": [taint]}}, {"spec": {"taints": None}})


def cordoned(run: Run, worker: int) -> contextlib.AbstractContextManager[None]:
    return changed(run, worker, {"spec": {"unschedulable": True}}, {"spec": {"unschedulable": None}})


def not_ready(run: Run, worker: int, ready: str = "False") -> contextlib.AbstractContextManager[None]:
    change, undo = ({"status": {"conditions": [{"type": "Ready", "status": status}]}} for status in (ready, "True"))
    return changed(run, worker, change, undo, "/status")


@contextlib.contextmanager
def being_deleted(run: Run, worker: int) -> Iterator[None]:
    try:
        with changed(run, worker, {"metadata": {"finalizers": ["example.com/hold"]}}, {"metadata": {"finalizers": None}}):
            run.prod.api.send("DELETE", f"/api/v1/nodes/worker-{worker}")
            yield
    finally:
        run.prod.api.send("POST", "/api/v1/nodes", run.prod.worker(worker).node())
        run.prod.worker(worker).restart_proxy()  # it ends when its Node is deleted


def reason_of(run: Run, service: Service, worker: int) -> str:
    nodes = run.gale.get(f"services/{service.prefix}80-tcp/nodes")["nodes"]
    return "".join(node.get("reason") or "" for node in nodes if node["id"] == f"prod.ipv4.worker-{worker}")


@case(22)
def excluded_nodes(run: Run) -> None:
    """Excluded and cordoned nodes, and those that will be deleted, keep only their open connections. Those with Ready=False stay."""
    service = run.service("web")
    address = service.wait_until_served()
    service.wait_for_workers(1, 2, 3, 4)
    with clients.Connections(address) as held, labelled(run, 1, "false"), cordoned(run, 2), not_ready(run, 3), labelled(run, 4, ""):
        service.wait_for_workers(1, 3)
        becomes("the reason of the cordoned node", lambda: reason_of(run, service, 2), "it is cordoned in Kubernetes")
        stays("the failures of open connections", lambda: held.failures, [], seconds=2)
    service.wait_for_workers(1, 2, 3, 4)
    with run.controllers.configured(ignore_exclude_label=False), contextlib.ExitStack() as stack:
        with clients.Connections(address) as held:
            for exclusion in (labelled(run, 2, "true"), tainted(run, 3), being_deleted(run, 4)):
                stack.enter_context(exclusion)
            service.wait_for_workers(1)
            states = {node["id"]: node["state"] for node in run.gale.get(f"services/{service.prefix}80-tcp/nodes")["nodes"]}
            expect("the states of the excluded nodes", [states.get(f"prod.ipv4.worker-{n}") for n in (2, 3, 4)], ["draining"] * 3)
        expect("the failures of open connections", held.failures, [])
    service.wait_for_workers(1, 2, 3, 4)


@case(22)
def silent_nodes(run: Run) -> None:
    """Health names nodes with Ready=Unknown. With Cluster, they keep only their open connections, unless they are half of all."""
    def named() -> list[int]:
        findings = run.gale.api().get("/api/v1/status")["health"]["findings"]
        message = "".join(finding["message"] for finding in findings if finding["code"] == "kubelet_silent")
        return [n for n in (1, 2, 3, 4) if f"worker-{n}" in message]

    service, local = run.service("web"), run.service("local", LOCAL, pods=[run.pod(n) for n in (1, 2, 3)])
    address = service.wait_until_served()
    local.wait_until_served()
    service.wait_for_workers(1, 2, 3, 4)
    with clients.Connections(address) as held, not_ready(run, 1, "Unknown"):
        service.wait_for_workers(2, 3, 4)
        local.wait_for_workers(1, 2, 3)
        becomes("the nodes that health names", named, [1])
        becomes("the reason of the node", lambda: reason_of(run, service, 1), "Kubernetes does not hear from it (Ready=Unknown)")
        with not_ready(run, 2, "Unknown"):
            service.wait_for_workers(1, 2, 3, 4)
            becomes("the nodes that health names", named, [1, 2])
    expect("the failures of open connections", held.failures, [])
    becomes("the nodes that health names at the end", named, [])
    service.wait_for_workers(1, 2, 3, 4)


@case(23)
def all_nodes_excluded(run: Run) -> None:
    """Nodes with the label serve if no other can. A setting forbids that, or ignores the label."""
    service = run.service("web")
    address = service.wait_until_served()
    with contextlib.ExitStack() as stack:
        for worker in (1, 2, 3):
            stack.enter_context(labelled(run, worker, ""))
        service.wait_for_workers(4)
        with network.unplugged(run.prod.worker(4).machine):
            service.wait_for_workers(1, 2, 3)
        with labelled(run, 4, ""):
            service.wait_for_workers(1, 2, 3, 4, seconds=60)
            with run.controllers.configured(ignore_exclude_label=False):
                service.wait_for_problem("NoNodes")
                becomes("an answer without nodes", lambda: clients.answers(address), False)
        with run.controllers.configured(ignore_exclude_label=True):
            service.wait_for_workers(1, 2, 3, 4)
            expect("the address", service.wait_until_served(), address)


@case(24)
def dead_worker(run: Run) -> None:
    """A dead worker leaves within seconds, without the API server. No new connection fails."""
    run.expected_findings.add("controller_silent")
    service = run.service("web")
    address = service.wait_until_served()
    service.wait_for_workers(1, 2, 3, 4)
    with run.prod.api_server_killed(1), network.unplugged(run.prod.worker(4).machine), clients.Requests(address) as stream:
        run.measure("until the worker gets no connections", service.wait_for_workers(1, 2, 3), 10)
    run.count_failures("meanwhile", stream)
    run.measure("the slowest request", stream.slowest, 1.5)
    service.wait_for_workers(1, 2, 3, 4, seconds=60)
