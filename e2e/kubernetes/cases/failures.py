"""Behaviours 25 and 26: replicas, gale-kube and API servers fail."""

import contextlib
import json
import signal
import time

import clients
from cluster import API_SERVICE_ADDRESS, ROLE
from harness.checks import becomes, expect, require, stays
from lab import API_SERVERS
from network import REPLICAS
from services import DUAL_STACK, LOCAL, Service
from suite import Run, case

COPIED_AFTER = 0.2  # seconds, as docs/operations/failover.md promises


def wait_for_new_holder(run: Run, address: str, lost: int) -> None:
    becomes(f"another holder of {address}", lambda: run.gale.holder(address, asked=lost % 3 + 1) not in (lost, None), True)


@case(25)
def replica_lost(run: Run) -> None:
    """Open connections continue when the replica with their address is unplugged."""
    services = [run.service("l4", DUAL_STACK), run.service("l2", DUAL_STACK | LOCAL)]
    for service in services:
        service.wait_until_served()
    addresses = {f"{service.name} at {address}": address for service in services for address in service.addresses()}
    leader = run.gale.leader()  # the worst case: an election comes first
    for address in addresses.values():
        run.gale.move(address, leader)
    with contextlib.ExitStack() as repair, contextlib.ExitStack() as stack:
        held = {name: stack.enter_context(clients.Connections(address)) for name, address in addresses.items()}
        stream = stack.enter_context(clients.Requests(services[0].addresses()[0]))
        time.sleep(COPIED_AFTER)
        repair.enter_context(run.replica_unplugged(leader))
        for address in addresses.values():
            wait_for_new_holder(run, address, leader)
        run.service("new").wait_until_served()
    run.figure("open connections that continued", f"{sum(len(each.open) for each in held.values())} of {20 * len(held)}")
    run.figure("longest time without a new connection", f"{stream.longest_gap:.2f} s")
    expect("the failures of open connections", {name: each.failures for name, each in held.items()}, dict.fromkeys(held, []))


def expect_no_change(run: Run, services: list[Service], addresses: list[str], index: int, seconds: float) -> None:
    stays("answers", lambda: [clients.answers(address) for address in addresses], [True] * len(services), seconds)
    run.controllers.require_running()
    expect("changes in GaleLB", run.gale.events(index, "service_*,node_*,address_released"), [])


@case(25)
def api_server_away(run: Run) -> None:
    """Nothing changes while the API server is away, and changes are caught up afterwards."""
    run.expected_findings.add("controller_silent")
    services = [run.service("kept"), run.service("moved", LOCAL), run.service("deleted")]
    addresses = [service.wait_until_served() for service in services]
    _, moved, deleted = services
    run.prod.start_api_server(2)
    index = run.gale.last_index()
    with run.prod.api_server_killed(1):
        # The second API server takes changes, which gale-kube and kube-proxy do not see.
        with run.prod.administered_through(2):
            moved.set_pods(run.pod(3))
            deleted.delete()
            added = run.service("added")
        expect_no_change(run, services, addresses, index, seconds=4)
        run.controllers.restart()
        expect_no_change(run, services, addresses, index, seconds=7)
    run.prod.kill_api_server(2)
    deleted.wait_until_gone()
    moved.wait_for_workers(3)
    added.wait_until_served()


@case(25)
def failed_list(run: Run) -> None:
    """Nothing is removed while one of the three lists fails."""
    run.expected_findings.add("controller_silent")
    services = [run.service("cluster"), run.service("local", LOCAL)]
    addresses = [service.wait_until_served() for service in services]
    path = "/apis/rbac.authorization.k8s.io/v1/clusterroles/galelb"
    rules = run.prod.api.get(path)["rules"]
    index = run.gale.last_index()
    try:
        for resource in ("services", "endpointslices", "nodes"):
            fewer = [rule | {"resources": [name for name in rule["resources"] if name != resource] or ["none"]} for rule in rules]
            run.prod.api.patch(path, {"rules": fewer})
            run.controllers.restart()
            becomes(f"reports that {resource} is forbidden", lambda: run.controllers.all_logged(f"{resource}.*forbidden"), True)
            expect_no_change(run, services, addresses, index, seconds=2)
    finally:
        run.prod.kubectl("apply", "-f", ROLE)
    run.service("later").wait_until_served()


@case(25)
def silent_controller(run: Run) -> None:
    """All replicas say so while no gale-kube can follow its cluster."""
    def findings() -> list[object]:
        return [[each for each in run.gale.findings(n) if each[0] == "controller_silent"] for n in REPLICAS]

    run.expected_findings.add("controller_silent")
    service = run.service("web", LOCAL, pods=[run.pod(1)])
    address = service.wait_until_served()
    becomes("the findings before", findings, [[]] * len(REPLICAS))
    with run.controllers.configured(kubeconfig=str(run.prod.write_kubeconfig("revoked", "revoked", ""))):
        named = [[("controller_silent", "prod")]] * len(REPLICAS)
        run.measure("until all replicas name it", becomes("the findings", findings, named, seconds=90), 30)
        service.set_pods(run.pod(2))
        becomes("an answer after the pod has moved", lambda: clients.answers(address), False)
        expect("/readyz", [run.gale.api(n).status_of("GET", "/readyz") for n in REPLICAS], [200] * len(REPLICAS))
    service.wait_for_workers(2)
    service.wait_until_served()
    becomes("the findings after the repair", findings, [[]] * len(REPLICAS))


@case(25)
def takeover(run: Run) -> None:
    """Another gale-kube does the work while the one beside the leader is stopped."""
    earlier = run.service("earlier")
    earlier.wait_until_served()
    leader = run.gale.leader()
    with run.controllers.stopped([leader]):
        began = time.monotonic()
        service = run.service("web", LOCAL)
        service.wait_until_served()
        run.measure("until a new Service is served", time.monotonic() - began, 10)
        service.set_pods(run.pod(3))
        run.measure("until a pod's move is followed", service.wait_for_workers(3), 10)
        earlier.delete()
        earlier.wait_until_gone()
        expect("the leader", run.gale.leader(), leader)


@case(25)
def restart_of_all(run: Run) -> None:
    """Services keep their addresses when replicas, gale-kube and the API server are killed at once."""
    run.expected_findings.add("controller_silent")
    services = [run.service("cluster", DUAL_STACK), run.service("local", LOCAL)]
    for service in services:
        service.wait_until_served()
    before = [service.addresses() for service in services]
    index = run.gale.last_index()
    with run.prod.api_server_killed(1):
        for program in (run.controllers, run.gale):
            program.stop(by=signal.SIGKILL)
        for program in (run.controllers, run.gale):
            program.start()
    run.gale.wait_until_ready()
    require("a new Service gets an address of its own", run.service("new").wait_until_served() not in sum(before, []))
    for service in services:
        service.wait_until_served()
    expect("the addresses", [service.addresses() for service in services], before)
    expect("removals in GaleLB", run.gale.events(index, "service_removed,node_removed"), [])


@case(26, API_SERVERS)
def api_servers(run: Run) -> None:
    """The API servers are a service of the same GaleLB, also for kube-proxy and gale-kube."""
    def wait_for_servers(*numbers: int) -> None:
        becomes("the API servers in use", lambda: [set(run.gale.shares("kubernetes-api", n) or ()) for n in REPLICAS],
                [{f"control-{n}" for n in numbers}] * len(REPLICAS))

    run.prod.start_api_server(2)
    wait_for_servers(1, 2)
    api = run.prod.api_at(API_SERVICE_ADDRESS)
    run.gale.move(API_SERVICE_ADDRESS, run.gale.leader())
    began = time.monotonic()
    run.service("first").wait_until_served()
    run.measure("until a Service is served, if the leader holds the address of the API servers", time.monotonic() - began, 10)

    path = f"/api/v1/namespaces/{run.namespace}/configmaps"
    version = api.get(path)["metadata"]["resourceVersion"]
    with api.open("GET", f"{path}?watch=1&resourceVersion={version}") as watch:
        time.sleep(COPIED_AFTER)
        holder = run.gale.holder(API_SERVICE_ADDRESS) or 0
        with run.replica_unplugged(holder):
            wait_for_new_holder(run, API_SERVICE_ADDRESS, holder)
            api.send("POST", path, {"metadata": {"name": "after-the-loss"}})
            expect("what the open watch sees", json.loads(watch.readline())["object"]["metadata"]["name"], "after-the-loss")
    run.gale.wait_until_ready()

    run.prod.kill_api_server(1)
    run.prod.api = api
    wait_for_servers(2)
    run.service("second").wait_until_served()
