"""Behaviours 5 to 8: which address a Service gets, and that it keeps it."""

import clients
from galelb import POOLS
from harness.checks import becomes, expect, require
from services import DUAL_STACK, LOCAL, ports
from suite import Run, case


@case(5)
def recreation(run: Run) -> None:
    """A Service that is created again gets its address back. Freed addresses are reused last."""
    first = run.service("web")
    address = first.wait_until_served()
    first.delete()
    first.wait_until_gone()
    require("a new Service gets another address", run.service("new").wait_until_served() != address)
    expect("the address of the recreated Service", run.service("web").wait_until_served(), address)


@case(6)
def stable_addresses(run: Run) -> None:
    """No address changes through a restart, a new leader, a changed pool or another Service's removal."""
    earlier = run.service("earlier")
    earlier.wait_until_served()
    service = run.service("web", DUAL_STACK)
    service.wait_until_served()
    addresses = service.addresses()

    def expect_same(event: str) -> str:
        """A new Service proves that gale-kube has worked since the event. Returns its address."""
        address = run.service(f"after-{event}").wait_until_served()
        service.wait_until_served()
        expect(f"the addresses after the {event}", service.addresses(), addresses)
        return address

    run.controllers.restart()
    expect_same("restart")
    leader = run.gale.leader()
    run.gale.send("POST", "cluster/transfer-leadership")
    becomes("another leader", lambda: run.gale.leader() != leader, True)
    expect_same("election")
    run.gale.set_pools(POOLS | {"public": ["10.98.9.231-10.98.9.232"]})
    try:
        require("the changed pool is in use", expect_same("change") in ("10.98.9.231", "10.98.9.232"))
    finally:
        run.gale.set_pools(POOLS)
    earlier.delete()
    earlier.wait_until_gone()
    expect_same("removal")


@case(6)
def adoption(run: Run) -> None:
    """A valid address in the status is adopted, and one outside the pools is replaced only on request."""
    with run.controllers.stopped():
        valid, invalid = run.service("valid"), run.service("invalid")
        for service, address in ((valid, "10.98.9.222"), (invalid, "10.98.8.1")):
            run.prod.api.patch(f"{service.path}/status", {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
    expect("the adopted address", valid.wait_until_served(), "10.98.9.222")
    invalid.wait_for_problem("AddressUnavailable")
    expect("the address outside the pools", (invalid.addresses(), invalid.definitions()), (["10.98.8.1"], {}))
    run.kubectl("annotate", "service", "invalid", "galelb.io/pool=public")
    require("the other address is of the pool", invalid.wait_until_served().startswith("10.98.9."))


@case(7)
def empty_pool(run: Run) -> None:
    """With an empty pool, a Service waits with an event, and gets the next free address."""
    first, second = (run.service(name, annotations={"pool": "small"}) for name in ("first", "second"))
    freed = first.wait_until_served()
    expect("the addresses of the small pool", {freed, second.wait_until_served()}, {"10.98.9.241", "10.98.9.242"})
    third = run.service("third", annotations={"pool": "small"})
    third.wait_for_problem("AddressUnavailable")
    expect("the addresses of the waiting Service", third.addresses(), [])
    first.delete()
    expect("the address of the Service that has waited", third.wait_until_served(), freed)


@case(7)
def wanted_address(run: Run) -> None:
    """A wanted address that is taken or in no pool is an event, not another address."""
    owner = run.service("owner", DUAL_STACK, {"addresses": "10.98.9.220, fd98:9::1f0"})
    owner.wait_until_served()
    expect("the addresses of the annotation", sorted(owner.addresses()), ["10.98.9.220", "fd98:9::1f0"])
    expect("the address of loadBalancerIP", run.service("field", {"loadBalancerIP": "10.98.9.221"}).wait_until_served(), "10.98.9.221")
    for name, address in (("taken", "10.98.9.220"), ("no-pool", "10.98.8.1"), ("foreign", "10.98.9.250"), ("replica", "10.98.1.2")):
        service = run.service(name, ports(81), {"addresses": address})
        service.wait_for_problem("AddressUnavailable")
        expect(f"the addresses and services of {name}", (service.addresses(), service.definitions()), ([], {}))


@case(8)
def shared_address(run: Run) -> None:
    """Services with one key share an address, also with Local and different pods."""
    key = {"share-address": "front"}
    web = run.service("web", LOCAL, key, [run.pod(1)])
    address = web.wait_until_served()
    mail = run.service("mail", LOCAL | ports(25), key, [run.pod(2)])
    expect("the address of the second Service", mail.wait_until_served(), address)
    run.service("same-port", LOCAL, key, [run.pod(3)]).wait_for_problem("PortInUse")
    expect("the pods at port 80", set(clients.count_pods(address, 20)), {run.pod(1).name})
    expect("the pods at port 25", set(clients.count_pods(address, 20, port=25)), {run.pod(2).name})
    elsewhere = run.service("web", ports(81), key, namespace=f"{run.namespace}-2")
    require("the key counts only within its namespace", elsewhere.wait_until_served() != address)
    web.delete()
    web.wait_until_gone()
    expect("the address after the first Service has gone", mail.wait_until_served(), address)
