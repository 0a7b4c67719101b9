"""Behaviours 100 to 103: the chart with failover = "bgp", behind a router that spreads clients over all replicas."""

import contextlib

import clients
from cases.chart import pod_names, release_of, served, without_loss
from harness.checks import Failed, becomes, expect
from lab import ROUTED
from network import CLIENT_IPV6, CLIENTS, REPLICAS, network
from release import IMAGE
from routing import count_paths
from services import DUAL_STACK, KINDS, service_manifest
from suite import Run, case

CALLING_POD = 200  # far from the addresses that the kubelets give out
# kube-proxy's health, the replica's REST API, and the routing daemon
MACHINE_PORTS = (10256, 7561, 179)


def wait_for_paths(addresses: dict[str, str], paths: int) -> None:
    becomes("the router's paths", lambda: {name: count_paths(a) for name, a in addresses.items()}, dict.fromkeys(addresses, paths), 90)


def with_ipv6(run: Run, addresses: dict[str, str]) -> dict[str, str]:
    """Adds the IPv6 address of a further Service of each kind."""
    for kind, (spec, annotations) in KINDS.items():
        run.apply(service_manifest(f"dual-{kind}", spec | DUAL_STACK | {"selector": {"app": "web"}}, annotations))
    for kind in KINDS:
        run.handle(f"dual-{kind}").wait_until_served()
    return addresses | {f"dual-{kind}": run.handle(f"dual-{kind}").addresses()[1] for kind in KINDS}


def expect_refused(address: str, port: int) -> None:
    with contextlib.suppress(ConnectionRefusedError):
        network.connect("client", address, port, timeout=5).close()
        raise Failed(f"port {port} of {address} is open")


@case(100, ROUTED)
def bgp_clients(run: Run) -> None:
    """Outside clients, nodes and pods reach Services of each kind. Their addresses offer no other port, and health is OK."""
    with served(run, 1, 4) as ipv4:
        addresses = with_ipv6(run, ipv4)
        wait_for_paths(addresses, len(REPLICAS))
        # Of the workers with a replica, the first has a pod of the Services, and the second has none.
        inside = [name for n in (1, 2, 4) for name in (run.prod.worker(n).machine, run.pod(n, CALLING_POD).name)]
        for name, address in addresses.items():
            for caller in ("client", *inside):
                becomes(f"the pods of {name} from {caller}", lambda: len({clients.get(address, machine=caller).pod for _ in range(20)}), 2)
            for port in MACHINE_PORTS:
                expect_refused(address, port)
        for port in MACHINE_PORTS:
            network.connect("client", run.prod.worker(1).addresses[0], port, timeout=5).close()
        expect("the clients that a pod sees", [clients.get(addresses[name]).client for name in ("web-local", "dual-local")],
               [CLIENTS[0], CLIENT_IPV6])
        becomes("the findings", lambda: [release_of(run).findings(n) for n in REPLICAS], [[]] * len(REPLICAS))


@case(101, ROUTED)
def bgp_proxy_header(run: Run) -> None:
    """A PROXY header comes with outside clients, all nodes, and the pods of nodes without a replica. Other pods are refused."""
    with served(run, 1, 4):
        run.apply(service_manifest("header", {"selector": {"app": "web"}}, {"proxy-protocol": "true"}))
        address = run.handle("header").wait_until_served()
        wait_for_paths({"header": address}, len(REPLICAS))
        for caller in ("client", run.prod.worker(1).machine, run.prod.worker(4).machine, run.pod(4, CALLING_POD).name):
            expect(f"the headers from {caller}", {clients.get(address, machine=caller).proxied for _ in range(20)}, {True})
        with contextlib.suppress(ConnectionRefusedError):
            raise Failed(f"the pod of a replica's node gets {clients.get(address, machine=run.pod(1, CALLING_POD).name)}")


@case(102, ROUTED)
def bgp_upgrade(run: Run) -> None:
    """A rolling upgrade loses no connection, although the router spreads all of them anew with each pod."""
    gale = release_of(run)
    before = pod_names(gale)
    with served(run, 1, 2, 3, 4) as addresses:
        wait_for_paths(addresses, len(REPLICAS))
        with without_loss(run, addresses):
            gale.upgrade(image=f"{IMAGE}:next")
            gale.wait_until_ready()
            wait_for_paths(addresses, len(REPLICAS))
    expect("the pods that have stayed", before & pod_names(gale), set())


@case(103, ROUTED)
def bgp_lost_machine(run: Run) -> None:
    """A replica's machine fails and returns. The others take its clients, and connections to pods of other nodes go on with Local."""
    run.expected_findings.add("controller_silent")
    with served(run, 2, 4) as addresses:
        wait_for_paths(addresses, len(REPLICAS))
        # With Cluster, the lost machine is a node of the Service too, and its connections end.
        with contextlib.ExitStack() as stack:
            held = {name: stack.enter_context(clients.Connections(addresses[name])) for name in ("web-local", "web-local-l4")}
            with network.unplugged(run.prod.worker(3).machine):
                wait_for_paths(addresses, len(REPLICAS) - 1)
                for name, address in addresses.items():
                    becomes(f"the answers of {name}", lambda: all(clients.answers(address) for _ in range(40)), True, seconds=60)
            wait_for_paths(addresses, len(REPLICAS))
        expect("the failures of open connections", {name: kept.failures for name, kept in held.items() if kept.failures}, {})
        becomes("the findings", lambda: release_of(run).findings(1), [], seconds=90)
