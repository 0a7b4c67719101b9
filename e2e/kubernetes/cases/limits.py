"""Behaviours 9 and 10: what cannot be served, and who may change a group."""

import time

import clients
from galelb import Controllers
from harness.checks import becomes, expect, require, stays
from harness.rest import Json
from network import CLIENTS
from services import DUAL_STACK, ports, service_manifest
from suite import Run, case


@case(9)
def unsupported(run: Run) -> None:
    """What cannot be served is in a condition and an event. No Service is more open than it asked for."""
    mixed = run.service("sctp", ports(80, "TCP", "SCTP"))
    mixed.wait_for_problem("UnsupportedProtocol")
    address = mixed.wait_for_address()[0]
    becomes("an answer at the TCP port beside SCTP", lambda: clients.answers(address), True)

    run.service("annotation", annotations={"forwarding": "l7"}).wait_for_problem("InvalidAnnotation")

    ranges = [f"10.97.{n}.0/25" for n in range(128)]
    service = run.service("ranges")
    address = service.wait_until_served()
    service.change({"loadBalancerSourceRanges": [*ranges, f"{CLIENTS[1]}/32"]})
    service.wait_for_problem("TooManySourceRanges")
    becomes("an answer to a client outside 129 ranges", lambda: clients.answers(address), False)
    service.change({"loadBalancerSourceRanges": [*ranges[1:], f"{CLIENTS[1]}/32"]})
    becomes("an answer to a client inside 128 ranges", lambda: clients.answers(address, source=CLIENTS[1]), True)
    require("a client outside 128 ranges gets no answer", not clients.answers(address))


@case(9)
def limit(run: Run) -> None:
    """A Service beyond the limit of 512 ports gets an event, and displaces no other."""
    earlier = run.service("small")
    address = earlier.wait_until_served()
    many = [{"name": f"port-{number}", "port": number} for number in range(1000, 1512)]
    run.service("large", {"ports": many, "allocateLoadBalancerNodePorts": False}, pods=[]).wait_for_problem("LimitReached")
    expect("the address of the earlier Service", earlier.wait_until_served(), address)


@case(9)
def odd_objects(run: Run) -> None:
    """Objects that are deeply nested or large neither stop gale-kube nor keep it busy, also after its restart."""
    fields: Json = {}
    for _ in range(500):
        fields = {"f:a": fields}
    nested = {"metadata": {"managedFields": [
        {"manager": "test", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": fields}]}}
    deep, internal, wide = run.service("deep"), run.handle("internal"), run.handle("wide")
    address = deep.wait_until_served()
    run.apply(service_manifest("internal") | {"spec": ports(80)})
    for path in (deep.path, internal.path):
        stored = run.prod.api.patch(path, nested)["metadata"]["managedFields"]
        require(f"the API server stores the nested fields of {path}", any(entry["fieldsV1"] == fields for entry in stored))

    many = [{"name": f"port-{number}", "port": number, "protocol": "UDP"} for number in range(10_000, 15_000)]
    manifest = service_manifest("wide", {"ports": many, "allocateLoadBalancerNodePorts": False})
    manifest["metadata"]["labels"] = {"service.kubernetes.io/service-proxy-name": "none"}  # spares kube-proxy
    wide.create(manifest, [])
    wide.wait_for_problem("LimitReached")
    require("the message is short", len(wide.get()["status"]["conditions"][0]["message"]) <= 1024)
    run.service("second", namespace=f"{run.namespace}-other").wait_until_served()

    run.controllers.restart()
    run.service("third", namespace=f"{run.namespace}-other").wait_until_served()
    expect("the address of the nested Service", deep.wait_until_served(), address)
    time.sleep(10)  # the other instances look for work once
    before = run.controllers.processor_seconds()
    time.sleep(5)
    run.measure("processor time of the idle instances in 5 s", run.controllers.processor_seconds() - before, 0.5)


@case(9)
def long_names(run: Run) -> None:
    """A Service and a namespace with the longest names are served."""
    run.service("s" * 63, DUAL_STACK | ports(65535, "TCP", "UDP"), namespace="n" * 63).wait_until_served()


@case(10)
def manual_change(run: Run) -> None:
    """A manual change of the group is undone."""
    service = run.service("web")
    address = service.wait_until_served()
    path = f"services/{service.prefix}80-tcp?force=true"
    node_port = service.definitions()["80-tcp"]["target_port"]
    run.gale.send("PUT", path, {"addresses": [address], "port": 80, "target_port": 9})
    becomes("the changed target port", lambda: service.definitions()["80-tcp"]["target_port"], node_port)
    run.gale.send("DELETE", path)
    becomes("the removed service", lambda: list(service.definitions()), ["80-tcp"])
    run.gale.send("DELETE", "nodes/prod.ipv4.worker-1?force=true")
    service.wait_for_workers(1, 2, 3, 4)
    expect("the address", service.wait_until_served(), address)


@case(10)
def two_clusters(run: Run) -> None:
    """Two clusters with equal names share a pool. The token of one cannot touch the other."""
    staging = run.lab.staging
    staging.start_control_plane()
    staging.start_workers()
    controllers = Controllers("staging", run.lab.files, staging.create_account())
    controllers.start()
    ours, theirs = run.service("web"), run.service("web", cluster=staging)
    address, other_address = ours.wait_until_served(), theirs.wait_until_served()
    require("both have their own address of the pool", address != other_address and other_address.startswith("10.98.9."))
    expect("the pods of prod", set(clients.count_pods(address, 40)), {run.pod(1).name, run.pod(2).name})
    expect("the pods of staging", set(clients.count_pods(other_address, 40)), {worker.pod().name for worker in staging.workers})
    run.service("wanting", ports(81), {"addresses": address}, cluster=staging).wait_for_problem("AddressUnavailable")

    before = ours.definitions()["80-tcp"]["index"]
    api = run.gale.api(caller="staging")
    requests: tuple[tuple[str, str, Json | None], ...] = (
        ("PUT", "groups/prod", {"services": []}),
        ("DELETE", "groups/prod", None),
        ("PUT", "groups/prod/addresses", {"pools": ["public"], "claims": []}),
        ("PUT", f"services/{ours.prefix}80-tcp", {"addresses": [address], "port": 80}),
        ("DELETE", f"services/{ours.prefix}80-tcp", None),
        ("POST", "nodes/prod.ipv4.worker-1/drain", None))
    for method, path, body in requests:
        expect(f"{method} {path} with the token of staging", api.status_of(method, f"/api/v1/{path}?force=true", body), 403)
    intruder = {"services": [{"name": "staging.intruder", "addresses": [address], "port": 81}]}
    answer = api.send("PUT", "/api/v1/groups/staging?force=true&dry_run=true", intruder)
    require("staging cannot use a free port at the address of prod", answer["report"]["rejected"])

    run.remove_services(staging)
    stays("an answer of prod after staging has removed its Service", lambda: clients.answers(address), True, seconds=1)
    expect("the last change of prod's service", ours.definitions()["80-tcp"]["index"], before)
    controllers.stop()
    run.gale.send("DELETE", "groups/staging?force=true")
    staging.kill()
