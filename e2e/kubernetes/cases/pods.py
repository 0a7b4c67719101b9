"""Behaviours 19 to 21: pods come and go."""

import contextlib
import time

import clients
from harness.checks import becomes, expect, require, stays
from lab import KUBELETS
from services import KINDS, LOCAL, deployment_manifest, service_manifest
from suite import Run, case

FLOW_GRACE = 30  # the default, after which connections to a failed node end


def workers_of_pods(run: Run) -> dict[str, str]:
    pods = run.prod.api.get(f"/api/v1/namespaces/{run.namespace}/pods")["items"]
    return {pod["metadata"]["name"]: pod["spec"].get("nodeName") for pod in pods}


@case(19, KUBELETS)
def rolling_update(run: Run) -> None:
    """No request fails in a rolling update or in kubectl drain."""
    run.apply(deployment_manifest("web", replicas=3))
    run.kubectl("rollout", "status", "deployment/web", "--timeout=120s")
    for name, (spec, annotations) in KINDS.items():
        run.apply(service_manifest(name, spec | {"selector": {"app": "web"}}, annotations))
    addresses = {name: run.handle(name).wait_until_served() for name in KINDS}

    for event in ("rolling update", "drain"):
        before = workers_of_pods(run)
        worker = next(iter(before.values()))
        leaving = {pod for pod in before if event == "rolling update" or before[pod] == worker}
        with contextlib.ExitStack() as stack:
            streams = {name: stack.enter_context(clients.Requests(address)) for name, address in addresses.items()}
            if event == "drain":
                stack.callback(run.kubectl, "uncordon", worker)
                run.kubectl("drain", worker, "--timeout=120s")
            else:
                run.kubectl("rollout", "restart", "deployment/web")
            run.kubectl("rollout", "status", "deployment/web", "--timeout=120s")
            becomes("the old pods", lambda: leaving & set(workers_of_pods(run)), set(), seconds=60)
            present = set(workers_of_pods(run))
            becomes("answers of all new pods", lambda: all(present <= stream.pods for stream in streams.values()), True)
        for name, stream in streams.items():
            run.count_failures(f"{event}, {name}", stream)
    run.kubectl("delete", "deployment/web")


@case(20)
def terminating_pods(run: Run) -> None:
    """Connections last as long as their terminating pod. If no other pod is left, it gets new ones."""
    old, new = run.pod(1), run.pod(2)
    services = [run.service(name, spec, annotations, [old]) for name, (spec, annotations) in KINDS.items()]
    addresses = {service.name: service.wait_until_served() for service in services}

    def pods() -> dict[str, set[str]]:
        return {name: set(clients.count_pods(address, 5)) for name, address in addresses.items()}

    with contextlib.ExitStack() as stack:
        held = {name: stack.enter_context(clients.Connections(address)) for name, address in addresses.items()}
        for service in services:
            service.set_pods(terminating=[old])
        # kube-proxy now fails the check of a Local Service. Three failures take 3 s.
        stays("the pods for new connections while all terminate", pods, dict.fromkeys(KINDS, {old.name}), seconds=6)
        for service in services:
            service.set_pods(new, terminating=[old])
        becomes("the pods for new connections", pods, dict.fromkeys(KINDS, {new.name}))
        time.sleep(FLOW_GRACE + 5)
    expect("the failures of open connections", {name: held[name].failures for name in KINDS}, dict.fromkeys(KINDS, []))


@case(21)
def moving_pods(run: Run) -> None:
    """Pods that move a hundred times cause no failure, suspect or blacklisting of a node."""
    def count_failures() -> dict[str, int]:
        return {node["id"]: node["fails"] for node in run.gale.get("nodes")["nodes"]}

    index, failures = run.gale.last_index(), count_failures()
    services = [run.service(f"web-{n}", LOCAL, pods=[run.pod(1)]) for n in range(5)]
    addresses = [service.wait_until_served() for service in services]
    for worker in [2, 1] * 10:
        for service in services:
            service.set_pods(run.pod(worker))
        for service, address in zip(services, addresses):
            service.wait_for_workers(worker)
            becomes(f"the pod of {service.name}", lambda: clients.get(address, timeout=0.2).pod, run.pod(worker).name)
    expect("the events of failed nodes", run.gale.events(index, "node_down,node_suspect,node_blacklisted"), [])
    require("no node has counted a failure", all(count <= failures.get(node, 0) for node, count in count_failures().items()))
