"""Behaviours 40 to 47: kube-proxy is away or hidden, nodes are distant or broken, and the choice of forwarding."""

import contextlib
import dataclasses
from collections.abc import Iterator

import clients
from cases.nodes import changed
from harness.checks import becomes, expect, require, stays
from lab import Layout
from network import REPLICAS, network
from services import LOCAL, Service, ports
from suite import Run, case

UDP = ports(80, "UDP")


@contextlib.contextmanager
def without_proxies(run: Run) -> Iterator[None]:
    for worker in run.prod.workers:
        worker.stop_proxy()
    try:
        yield
    finally:
        run.prod.restart_proxies()


def forwarding(service: Service) -> str:
    return str(service.definitions()["80-tcp"]["forwarding"])


def count_nodes(*services: Service) -> list[int]:
    return [definition["nodes"] for service in services for definition in service.definitions().values()]


def wait_for_udp(service: Service, pod: str) -> None:
    becomes(f"the condition of {service.name}", service.condition, ("True", "Served"))
    address = service.addresses()[0]
    becomes(f"the pods of {service.name}", lambda: {clients.get_by_udp(address).pod for _ in range(20)}, {pod})


@case(40)
def proxy_restart(run: Run) -> None:
    """Services go on without kube-proxy, also with a new leader and with restarted replicas."""
    local, cluster = run.service("local", LOCAL, pods=[run.pod(1)]), run.service("cluster")
    udp = run.service("udp", LOCAL | UDP, pods=[run.pod(1)])
    addresses = [local.wait_until_served(), cluster.wait_until_served()]
    wait_for_udp(udp, run.pod(1).name)
    cluster.wait_for_workers(1, 2, 3, 4)
    with without_proxies(run):
        with contextlib.ExitStack() as stack:
            streams = [stack.enter_context(clients.Requests(address)) for address in addresses]
            held = [stack.enter_context(clients.Connections(address)) for address in addresses]
            run.gale.send("POST", "cluster/transfer-leadership")
            stays("the numbers of nodes", lambda: count_nodes(local, cluster, udp), [1, 4, 1], seconds=6)
        for service, stream, connections in zip((local, cluster), streams, held):
            run.count_failures(service.name, stream)
            expect(f"the failures of open connections of {service.name}", connections.failures, [])
        for n in REPLICAS[1:]:
            run.gale.stop([n])
            run.gale.start()
            run.gale.wait_until_ready()
        stays("the numbers of nodes after the restarts", lambda: count_nodes(local, cluster, udp), [1, 4, 1], seconds=6)
        wait_for_udp(udp, run.pod(1).name)
        local.set_pods()
        local.wait_for_problem("NoPods")


@case(41)
def hidden_health_port(run: Run) -> None:
    """With port 10256 on loopback, as in k3s, TCP and UDP work without a setting, and a dead worker leaves."""
    with without_proxies(run):
        for worker in run.prod.workers:
            worker.start_proxy(worker.files / "worker.kubeconfig", health_address="127.0.0.1")
        tcp, udp = run.service("tcp"), run.service("udp", UDP, pods=[run.pod(1)])
        tcp.wait_until_served()
        wait_for_udp(udp, run.pod(1).name)
        tcp.wait_for_workers(1, 2, 3, 4)
        with network.unplugged(run.prod.worker(4).machine):
            becomes("the numbers of nodes without a worker", lambda: count_nodes(tcp, udp), [3, 3])
        becomes("the numbers of nodes", lambda: count_nodes(tcp, udp), [4, 4], seconds=60)


@case(41)
def closed_health_port(run: Run) -> None:
    """Firewalls that close port 10256 stop no Service, and a dead worker still leaves."""
    tcp, udp = run.service("tcp"), run.service("udp", UDP, pods=[run.pod(1)])
    address = tcp.wait_until_served()
    becomes("the numbers of nodes", lambda: count_nodes(tcp, udp), [4, 4])
    with contextlib.ExitStack() as stack:
        with clients.Requests(address) as stream:
            for worker, verdict in zip(run.prod.workers, ["reject with icmpx admin-prohibited", "drop", "drop", "drop"]):
                stack.enter_context(network.firewall(worker.machine, f"tcp dport 10256 {verdict}"))
            run.service("new").wait_until_served()
            stays("the numbers of nodes behind firewalls", lambda: count_nodes(tcp, udp), [4, 4], seconds=8)
        run.count_failures("meanwhile", stream)
        # Worker 4 has failed in earlier cases, and its fifth failure would blacklist it.
        with network.unplugged(run.prod.worker(3).machine):
            becomes("the numbers of nodes without a worker", lambda: count_nodes(tcp, udp), [3, 3])
        becomes("the numbers of nodes", lambda: count_nodes(tcp, udp), [4, 4], seconds=60)


@case(41)
def closed_node_port(run: Run) -> None:
    """A worker whose kube-proxy is healthy but lacks a node port fails once, and returns when the port opens."""
    run.expected_findings.add("node_failed")
    service = run.service("web")
    address = service.wait_until_served()
    service.wait_for_workers(1, 2, 3, 4)
    index = run.gale.last_index()
    rule = f"tcp dport {service.definitions()['80-tcp']['target_port']} reject with tcp reset"
    with network.firewall(run.prod.worker(2).machine, rule), clients.Requests(address):
        service.wait_for_workers(1, 3, 4)
        stays("the number of failures", lambda: len(run.gale.events(index, "node_down,node_blacklisted")), 1, seconds=8)
    service.wait_for_workers(1, 2, 3, 4)


@case(42)
def distant_pod(run: Run) -> None:
    """A node on another segment changes a Local Service only when it gets a pod. The Service then keeps L4."""
    service = run.service("web", LOCAL, pods=[run.pod(1)])
    service.wait_until_served()
    node = {"metadata": {"name": "distant"}, "status": {"addresses": [{"type": "InternalIP", "address": "10.98.4.12"}]}}
    run.prod.api.send("POST", "/api/v1/nodes", node)
    try:
        stays("the forwarding beside that node", lambda: forwarding(service), "l2", seconds=2)
        service.set_pods(run.pod(1), dataclasses.replace(run.pod(2), worker="distant"))
        service.wait_until_served("ServedWithL4")
        service.set_pods(run.pod(1))
    finally:
        run.prod.api.send("DELETE", "/api/v1/nodes/distant")
    run.controllers.restart()
    service.set_pods(run.pod(2))
    service.wait_for_workers(2)
    stays("the forwarding without that node", lambda: forwarding(service), "l4", seconds=2)


@case(43)
def broken_pod_network(run: Run) -> None:
    """A node with NetworkUnavailable gets connections only while no other can."""
    cluster, local = run.service("cluster"), run.service("local", LOCAL)
    cluster.wait_until_served()
    local.wait_until_served()
    ready, broken = ({"type": name, "status": "True"} for name in ("Ready", "NetworkUnavailable"))
    change, undo = ({"status": {"conditions": [ready, broken | {"status": status}]}} for status in ("True", "False"))
    with changed(run, 1, change, undo, "/status"):
        cluster.wait_for_workers(2, 3, 4)
        local.wait_for_workers(2)
        local.set_pods(run.pod(1))
        local.wait_for_workers(1)
    cluster.wait_for_workers(1, 2, 3, 4)


@case(44)
def default_forwarding(run: Run) -> None:
    """A key sets the forwarding of the Services without the annotation."""
    with run.controllers.configured(forwarding="l4"):
        services = [run.service("plain", LOCAL), run.service("annotated", LOCAL, {"forwarding": "l2"})]
        for service in services:
            service.wait_until_served()
        expect("the forwarding", [forwarding(service) for service in services], ["l4", "l2"])


@case(45, Layout("without-ip-mode", workers=2))
def without_ip_mode(run: Run) -> None:
    """L4 and L2 work with an API server that drops ipMode."""
    run.expected_findings.add("controller_silent")
    run.prod.kill_api_server(1)
    run.prod.start_api_server(1, "--emulated-version=1.31", "--feature-gates=LoadBalancerIPMode=false")
    run.prod.restart_proxies()
    for service, mode in ((run.service("cluster"), "l4"), (run.service("local", LOCAL), "l2")):
        address = service.wait_until_served()
        expect(f"the status of {service.name}", service.get()["status"]["loadBalancer"]["ingress"], [{"ip": address}])
        expect(f"the forwarding of {service.name}", forwarding(service), mode)


@case(46)
def outage_in_condition(run: Run) -> None:
    """A Service whose clients fail says why, and keeps its address. Others stay ready."""
    run.expected_findings |= {"source_blocked", "node_silent", "node_bypassed"}
    dead, working = run.service("dead"), run.service("working", LOCAL)
    address = dead.wait_until_served()
    working.wait_until_served()
    with contextlib.ExitStack() as stack:
        for worker in run.prod.workers:
            stack.enter_context(network.firewall(worker.machine, "ip saddr 10.98.2.201-10.98.2.203 tcp dport != 80 drop"))
        becomes("the condition", dead.condition, ("False", "Outage"), seconds=60)
        dead.wait_for_problem("Outage")
        require(f"a remedy in {dead.message()!r}", "firewall" in dead.message())
        expect("the other Service, and the address", (working.condition(), dead.addresses()), (("True", "Served"), [address]))
    dead.wait_until_served()


@case(47)
def outage_without_quorum(run: Run) -> None:
    """Services say that they are down when the replicas have no quorum."""
    run.expected_findings.add("controller_silent")
    service = run.service("web", LOCAL)
    service.wait_until_served()
    with run.gale.stopped([2, 3]):
        becomes("the condition", service.condition, ("False", "Outage"), seconds=60)
        require(f"a remedy in {service.message()!r}", "quorum" in service.message())
    service.wait_until_served()
    expect("the forwarding", forwarding(service), "l2")
