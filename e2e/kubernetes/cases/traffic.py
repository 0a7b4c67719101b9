"""Behaviours 11 to 18: what clients and pods see."""

import functools
import time
from collections.abc import Callable

import clients
from harness.checks import becomes, expect, require, stays
from network import CLIENT_IPV6, CLIENTS
from services import DUAL_STACK, KINDS, LOCAL, ports
from suite import Run, case

POLICIES = {"cluster": {}, "local": LOCAL}
BOTH_PROTOCOLS = ports(80, "TCP", "UDP")


@case(11)
def protocols(run: Run) -> None:
    """TCP and UDP work on one port, over IPv4, IPv6 and both."""
    stacks = {"ipv4": {}, "ipv6": {"ipFamilies": ["IPv6"]}, "dual": DUAL_STACK}
    specs = {f"{policy}-{stack}": POLICIES[policy] | stacks[stack] for policy in POLICIES for stack in stacks}
    services = [run.service(name, spec | BOTH_PROTOCOLS) for name, spec in specs.items()]
    pods = {run.pod(1).name, run.pod(2).name}
    for service in services:
        service.wait_until_served()
        expect(f"the number of addresses of {service.name}", len(service.addresses()), len(service.families))
        for address in service.addresses():
            becomes(f"the pods of {service.name} at {address}", lambda: set(clients.count_pods(address, 40)), pods)
            expect(f"the pods of {service.name} at {address} by UDP", {clients.get_by_udp(address).pod for _ in range(40)}, pods)


@case(12)
def local(run: Run) -> None:
    """With Local, nodes get connections in proportion to their pods, which see the client."""
    pods = [run.pod(1, 1), run.pod(1, 2), run.pod(1, 3), run.pod(2)]
    service = run.service("web", LOCAL | DUAL_STACK, pods=pods)
    service.wait_until_served()
    expect("ipMode", service.ip_modes(), {"VIP"})
    for address in service.addresses():
        becomes(f"the pods at {address}", lambda: set(clients.count_pods(address, 60)), {pod.name for pod in pods})
        counts = clients.count_pods(address, 600)
        # 53 is five standard deviations. With equal shares for both nodes, one pod would get 300.
        require(f"each pod gets about 150 requests at {address}: {dict(counts)}", all(abs(count - 150) < 53 for count in counts.values()))
        expect("the client that a pod sees", clients.get(address).client, CLIENT_IPV6 if ":" in address else CLIENTS[0])


@case(12)
def other_segment(run: Run) -> None:
    """If a node is on another segment, a Service that wants L2 is served with L4, and an event says so."""
    node = run.prod.worker(1).node()
    node["metadata"]["name"] = "remote"
    node["status"]["addresses"] = [{"type": "InternalIP", "address": "10.98.4.11"}]
    run.prod.api.send("POST", "/api/v1/nodes", node)
    try:
        service = run.service("web", {"sessionAffinity": "ClientIP"})
        address = service.wait_until_served("ServedWithL4")
        becomes("an event ServedWithL4", lambda: service.has_event("ServedWithL4"), True)
        expect("ipMode", service.ip_modes(), {"Proxy"})
    finally:
        run.prod.api.send("DELETE", "/api/v1/nodes/remote")
    stays("ipMode without that node", service.ip_modes, {"Proxy"}, seconds=2)
    run.prod.api.patch(service.path, {"metadata": {"annotations": {"galelb.io/forwarding": "l2"}}})
    expect("the address after the owner has asked for L2", service.wait_until_served(), address)
    expect("ipMode then", service.ip_modes(), {"VIP"})


@case(12)
def policy_change(run: Run) -> None:
    """A change between Local and Cluster refuses no new connection. It can end open ones."""
    service = run.service("web", LOCAL)
    address = service.wait_until_served()
    with clients.Requests(address) as stream:
        for policy, forwarding, workers in (("Cluster", "l4", (1, 2, 3, 4)), ("Local", "l2", (1, 2))) * 3:
            service.change({"externalTrafficPolicy": policy})
            becomes(f"the forwarding with {policy}", lambda: service.definitions()["80-tcp"]["forwarding"], forwarding)
            service.wait_for_workers(*workers)
            service.wait_until_served()
    require("requests are answered", stream.answered)
    expect("the refused connections", [failure for failure in stream.failures if "refused" in failure], [])


@case(13)
def affinity(run: Run) -> None:
    """With ClientIP, one client stays with one pod, and clients use different pods. It can be turned off."""
    # All pods are on one node, so that only kube-proxy can tell the clients apart.
    services = [run.service(name, spec, pods=[run.pod(1, n) for n in (1, 2, 3)]) for name, spec in POLICIES.items()]
    for service in services:
        address = service.wait_until_served()

        def pods_of_clients() -> list[set[str]]:
            return [set(clients.count_pods(address, 12, source=client)) for client in CLIENTS]

        def is_sticky() -> bool:
            pods = pods_of_clients()
            return all(len(own) == 1 for own in pods) and len(set().union(*pods)) > 1

        require("clients change pods without affinity", not is_sticky())
        service.change({"sessionAffinity": "ClientIP"})
        becomes(f"affinity of {service.name}", is_sticky, True)
        service.change({"sessionAffinity": "None", "sessionAffinityConfig": None})
        becomes(f"the end of affinity of {service.name}", lambda: all(len(own) > 1 for own in pods_of_clients()), True)


@case(14)
def source_ranges(run: Run) -> None:
    """Source ranges admit and refuse, also after a change and after their removal."""
    first, second = CLIENTS[0], CLIENTS[15]
    for name, spec in POLICIES.items():
        service = run.service(name, spec | DUAL_STACK | {"loadBalancerSourceRanges": [f" {first}/29 "]})  # with spaces and host bits
        ipv4, ipv6 = sorted(service.wait_for_address())

        def admitted() -> set[str]:
            return {client for client in (first, second, CLIENT_IPV6) if clients.answers(ipv6 if ":" in client else ipv4, source=client)}

        becomes(f"the clients of {name}", admitted, {first})
        service.change({"loadBalancerSourceRanges": [f"{second}/32", "fd98:1::/64"]})
        becomes(f"the clients of {name} after a change", admitted, {second, CLIENT_IPV6})
        service.change({"loadBalancerSourceRanges": None})
        becomes(f"the clients of {name} without ranges", admitted, {first, second, CLIENT_IPV6})


def is_refused_at_once(request: Callable[[], object]) -> bool:
    began = time.monotonic()
    try:
        request()
    except ConnectionRefusedError:
        return time.monotonic() - began < 0.9  # before a client repeats its SYN
    return False


@case(15)
def no_pods(run: Run) -> None:
    """Without pods, TCP and UDP are refused at once. The Service works again with the first pod."""
    for name, spec in POLICIES.items():
        service = run.service(name, spec | DUAL_STACK | BOTH_PROTOCOLS)
        service.wait_until_served()
        addresses = service.addresses()
        service.set_pods()
        service.wait_for_problem("NoPods")
        service.wait_for_workers()
        for address in addresses:
            require(f"TCP to {address} is reset", is_refused_at_once(functools.partial(clients.get, address)))
            require(f"UDP to {address} gets port unreachable", is_refused_at_once(functools.partial(clients.get_by_udp, address)))
        service.set_pods(run.pod(3))
        service.wait_until_served()
        for address in addresses:
            # kube-proxy changes its rules once a second at most, so it may still have the first pods.
            for ask in (functools.partial(clients.get, address), functools.partial(clients.get_by_udp, address)):
                becomes("the pods that answer", lambda: {ask().pod for _ in range(20)}, {run.pod(3).name})


@case(16)
def udp_follows_pod(run: Run) -> None:
    """A UDP client with a fixed port reaches the new pod within 2 s, also on another node."""
    for name, (spec, annotations) in KINDS.items():
        service = run.service(name, spec | BOTH_PROTOCOLS, annotations, [run.pod(1)])
        with clients.open_udp(service.wait_until_served(), timeout=0.1) as connection:
            # The seventh datagram makes it a confirmed flow.
            becomes("the first pod", lambda: {clients.exchange(connection).pod for _ in range(10)}, {run.pod(1).name})
            for place, pod in (("the same node", run.pod(1, 2)), ("another node", run.pod(2))):
                service.set_pods(pod)
                seconds = becomes(f"the pod of {name} on {place}", lambda: clients.exchange(connection).pod, pod.name, pause=0.05)
                run.measure(f"{name}, new pod on {place}", seconds, 2)


@case(17)
def callers_inside(run: Run) -> None:
    """Pods and nodes reach the service address, also with proxy-protocol."""
    services = [run.service(name, spec | DUAL_STACK) for name, spec in POLICIES.items()]
    proxied = run.service("proxied", DUAL_STACK, {"proxy-protocol": "true"})
    callers = [run.pod(1).name, run.pod(3).name, run.prod.worker(1).machine, run.prod.worker(3).machine]
    for service in (*services, proxied):
        service.wait_until_served()
        for address in service.addresses():
            for caller in callers:
                becomes(f"whether 10 requests of {caller} to {service.name} at {address} have a PROXY header",
                        lambda: {clients.get(address, machine=caller).proxied for _ in range(10)}, {service is proxied}, seconds=5)
    expect("the client in the header", clients.get(sorted(proxied.addresses())[0]).client, CLIENTS[0])


@case(18)
def no_node_ports(run: Run) -> None:
    """A Service without node ports works with L2, and is an event otherwise."""
    without = {"allocateLoadBalancerNodePorts": False}
    for name, spec in POLICIES.items():
        service = run.service(name, spec | without)
        service.wait_until_served()
        expect("ipMode", service.ip_modes(), {"VIP"})
    run.service("l4", without, {"forwarding": "l4"}).wait_for_problem("NoNodePorts")
