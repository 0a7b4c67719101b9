"""Behaviours 1 to 4: Services come, change and go."""

import ipaddress
import time

import clients
from harness.checks import becomes, expect, require, stays
from lab import KUBELETS
from services import DUAL_STACK, FINALIZER, LOCAL, Service, deployment_manifest, ports, service_manifest
from suite import Run, case

POOL_NETWORKS = {"IPv4": ipaddress.ip_network("10.98.9.0/24"), "IPv6": ipaddress.ip_network("fd98:9::100/120")}


@case(1)
def families(run: Run) -> None:
    """A Service gets an address for each family, and the first request to it succeeds."""
    for wanted in (["IPv4"], ["IPv6"], ["IPv4", "IPv6"], ["IPv6", "IPv4"]):
        service = run.service("-".join(wanted).lower(), {"ipFamilies": wanted} | (DUAL_STACK if len(wanted) == 2 else {}))
        addresses = service.wait_for_address()
        for address in addresses:
            clients.get(address)
        found = [family for address in addresses for family, pool in POOL_NETWORKS.items() if ipaddress.ip_address(address) in pool]
        expect(f"the families of {addresses}", sorted(found), sorted(wanted))
        expect("ipMode", service.ip_modes(), {"Proxy"})
        service.wait_until_served()


@case(1, KUBELETS)
def first_answer(run: Run) -> None:
    """A Service answers within 3 s of kubectl apply."""
    run.apply(deployment_manifest("web", replicas=2))
    run.kubectl("rollout", "status", "deployment/web", "--timeout=120s")
    for name, spec in (("first", {}), ("second", {}), ("local", LOCAL)):
        service = run.handle(name)
        began = time.monotonic()
        run.apply(service_manifest(name, spec | {"selector": {"app": "web"}}))
        address = service.wait_for_address()[0]
        if spec == LOCAL:
            becomes("an answer with L2", lambda: clients.answers(address, timeout=0.1), True, pause=0.02)
        else:
            clients.get(address)
        run.measure(f"from kubectl apply to the first answer, {name} Service", time.monotonic() - began, 3)
    run.kubectl("delete", "deployment/web")


def traces(service: Service) -> tuple[object, ...]:
    version = service.get()["metadata"]["resourceVersion"]
    return version, service.finalizers(), service.addresses(), service.condition(), service.definitions()


@case(2)
def classes(run: Run) -> None:
    """Services of another class are never touched; those without one only with without_class."""
    other = run.service("other", {"loadBalancerClass": "example.com/other"})
    run.prod.api.patch(f"{other.path}/status", {"status": {"loadBalancer": {"ingress": [{"ip": "10.98.8.1"}]}}})
    before = traces(other)
    unnamed = run.service("unnamed", {"loadBalancerClass": None})
    run.service("own").wait_until_served()
    expect("what the Service without a class has of GaleLB", traces(unnamed)[1:], ([], [], None, {}))
    with run.controllers.configured(without_class=True):
        unnamed.wait_until_served()
        unnamed.delete()
        unnamed.wait_until_gone()
    expect("the Service of another class", traces(other), before)


@case(3)
def changes(run: Run) -> None:
    """Changes of port, node port, policy, affinity and source ranges keep the address."""
    service = run.service("web")
    address = service.wait_until_served()
    for change, key, value in (
            (ports(81), "port", 81),
            ({"ports": [ports(81)["ports"][0] | {"nodePort": 30001}]}, "target_port", 30001),
            (LOCAL, "forwarding", "l2"),
            ({"externalTrafficPolicy": "Cluster"}, "forwarding", "l4"),
            ({"sessionAffinity": "ClientIP"}, "hash", "source"),
            ({}, "forwarding", "l2"),
            ({"loadBalancerSourceRanges": ["10.98.1.96/28"]}, "allow", ["10.98.1.96/28"])):
        service.change(change)

        def values() -> list[object]:
            expect(f"the address during {change}", service.addresses(), [address])
            return [definition[key] for definition in service.definitions().values()]

        becomes(f"{key} after {change}", values, [value])
        expect(f"the address after {change}", service.wait_until_served(), address)
        require("the old port is closed", not clients.answers(address, 80))


@case(3)
def second_family(run: Run) -> None:
    """Open connections continue when a Service gains or loses an IP version."""
    for name, spec in (("cluster", {}), ("local", LOCAL)):
        service = run.service(name, spec)
        with clients.Connections(service.wait_until_served()) as held:
            for policy, families in (("RequireDualStack", ["IPv4", "IPv6"]), ("SingleStack", ["IPv4"])):
                service.families = families
                service.change({"ipFamilyPolicy": policy})
                service.set_pods(run.pod(1), run.pod(2))
                becomes(f"the number of addresses of {name}", lambda: len(service.addresses()), len(families))
                service.wait_until_served()
                stays(f"the failures of open connections of {name}", lambda: held.failures, [], seconds=3)
        expect(f"the failures of open connections of {name}", held.failures, [])


def become_internal(service: Service) -> None:
    service.change({"type": "ClusterIP"})


def delete_by_force(service: Service) -> None:
    service.cluster.api.patch(service.path, {"metadata": {"finalizers": None}})
    service.delete()


def wait_for_removal(run: Run, service: Service, address: str) -> None:
    if service.name.startswith("internal"):
        becomes(f"what {service.name} has of GaleLB", lambda: traces(service)[1:], ([], [], None, {}))
    else:
        service.wait_until_gone()
    becomes(f"an assignment of {address}", lambda: address in run.gale.assigned_addresses(), False)
    require(f"{address} is closed", not clients.answers(address))


@case(4)
def removal(run: Run) -> None:
    """Deletion or another type removes everything, also while gale-kube is stopped."""
    services = {name: run.service(name) for name in ("deleted", "internal", "held", "deleted-later", "internal-later", "forced")}
    addresses = {name: service.wait_until_served() for name, service in services.items()}
    expect("the finalizers", services["deleted"].finalizers(), [FINALIZER])
    require("all addresses are assigned", set(addresses.values()) <= run.gale.assigned_addresses())

    held = services.pop("held")
    run.prod.api.patch(held.path, {"metadata": {"finalizers": [FINALIZER, "example.com/hold"]}})
    try:
        held.delete()
        becomes("the finalizers of a Service that another one holds", held.finalizers, ["example.com/hold"])
        expect("its services in GaleLB", held.definitions(), {})
    finally:
        run.prod.api.patch(held.path, {"metadata": {"finalizers": None}})

    services["deleted"].delete()
    become_internal(services["internal"])
    for name in ("deleted", "internal"):
        wait_for_removal(run, services.pop(name), addresses[name])
    with run.controllers.stopped():
        services["deleted-later"].delete()
        become_internal(services["internal-later"])
        delete_by_force(services["forced"])
        stays("the existence of a Service with the finalizer", services["deleted-later"].exists, True, seconds=0.5)
    for name, service in services.items():
        wait_for_removal(run, service, addresses[name])
