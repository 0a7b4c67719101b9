"""Behaviours 90 to 94: the chart's replicas while nodes are installed anew, change their address, are off, or are added."""

import contextlib

from cases.chart import expect_same_addresses, pod_names, release_of, served, without_loss
from harness.checks import becomes, expect, require, stays
from lab import CHART
from network import REPLICAS, network
from release import POOL, Release
from services import service_manifest
from suite import Run, case


def containers(gale: Release) -> set[str]:
    return {status["containerID"] for pod in gale.pods().values() for status in pod["status"]["containerStatuses"]}


@case(90, CHART)
def chart_reinstalled(run: Run) -> None:
    """Two replicas lose their data, one after the other. They join again, and no connection is lost."""
    gale = release_of(run)
    with served(run, 1, 4) as addresses, without_loss(run, addresses):
        for n in (3, 2):
            worker = run.prod.worker(n)
            former = gale.members()[worker.addresses[0]]
            # The running pod keeps the directory that this covers.
            worker.run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/var/lib/gale-lb-pods")
            gale.kubectl("delete", "pod", gale.pods()[worker.name]["metadata"]["name"])
            becomes("a new voter", lambda: gale.members().get(worker.addresses[0], former) != former, True, seconds=90)
            gale.wait_until_ready()
    expect("the voters", set(gale.members()), set(gale.addresses()))


@case(91, CHART)
def chart_pool_node_off(run: Run) -> None:
    """A changed pool restarts nothing, and takes effect while a node is off. That node does not undo it."""
    gale = release_of(run)
    run.expected_findings.add("controller_silent")
    before = containers(gale)
    with served(run, 1, 4) as addresses:
        with network.unplugged(run.prod.worker(3).machine):
            gale.upgrade(pools=[{"name": "late", "addresses": ["10.98.2.170"]}])
            run.apply(service_manifest("new", {"selector": {"app": "web"}}, {"pool": "late"}))
            expect_same_addresses(run, addresses | {"new": "10.98.2.170"})
        becomes("the pool on the third node", lambda: "late" in str(gale.get("pools", 3)), True, seconds=60)
        stays("the pool", lambda: gale.get("pools/late")["addresses"], ["10.98.2.170"], seconds=8)
    expect("the containers", containers(gale), before)


@case(92, CHART)
def chart_ipvs(run: Run) -> None:
    """A node that answers ARP for a Service, as IPVS does without strictARP, is named in the condition."""
    machine = run.prod.worker(5).machine
    with served(run, 4) as addresses, contextlib.ExitStack() as stack:
        stack.callback(network.ip, machine, "link delete kube-ipvs0")
        network.ip(machine, "link add kube-ipvs0 arp off type bridge", f"address add {addresses['web-local']}/32 dev kube-ipvs0")
        service = run.handle("web-local")
        becomes("the condition", service.condition, ("False", "Outage"), seconds=90)
        require(f"the node and the setting in {service.message()!r}", "worker-5" in service.message() and "strictARP" in service.message())


@case(93, CHART)
def chart_new_address(run: Run) -> None:
    """A replica gets another address on its node by helm upgrade alone."""
    gale = release_of(run)
    replicas = [*gale.addresses([1, 2]), "10.98.2.77"]
    worker = run.prod.worker(3)
    network.ip(worker.machine, f"address add {replicas[2]}/24 dev priv")
    with served(run, 1, 4) as addresses, without_loss(run, addresses):
        gale.upgrade(replicas=replicas, nodeNames=[f"worker-{n}" for n in REPLICAS])
        gale.wait_until_ready()
    expect("the voters", set(gale.members()), set(replicas))


@case(94, CHART)
def chart_one_replica(run: Run) -> None:
    """With one replica, a pool grows without loss. Two added replicas wait while the first is off, and then join it."""
    gale = release_of(run)
    run.expected_findings.add("controller_silent")
    gale.uninstall()
    gale.install([1])
    cluster, first = gale.api().get("/api/v1/status")["replica"]["cluster_id"], pod_names(gale)
    with served(run, 4) as addresses:
        with without_loss(run, addresses):
            gale.upgrade(pool=[POOL, "10.98.2.130"])
            becomes("the larger pool", lambda: "10.98.2.130" in str(gale.get("pools")), True)
        expect("the pod", pod_names(gale), first)

        def waiting() -> list[bool]:
            return ["join_only" in (gale.api(n).get("/api/v1/status").get("waiting") or "") for n in (2, 3)]

        with network.unplugged(run.prod.worker(1).machine):
            gale.upgrade(replicas=gale.addresses())
            becomes("whether the added replicas wait", waiting, [True, True], seconds=90)
            stays("whether the added replicas wait", waiting, [True, True], seconds=12)
        gale.wait_until_ready()
        expect("the voters", set(gale.members()), set(gale.addresses()))
        expect("the clusters", {gale.api(n).get("/api/v1/status")["replica"]["cluster_id"] for n in REPLICAS}, {cluster})
        expect_same_addresses(run, addresses)
