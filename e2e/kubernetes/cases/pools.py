"""Behaviours 70 to 73: reserved, changed and imported pools, and the plan of gale-kube."""

import contextlib
import json
import re
import tomllib
from collections.abc import Iterator

from galelb import POOLS
from harness import ROOT
from harness.checks import becomes, expect, require
from harness.configs import toml_keys, toml_tables
from harness.rest import Json
from network import network
from services import DUAL_STACK, LOCAL, Service
from suite import Run, case


@contextlib.contextmanager
def small_pool(run: Run, keys: Json) -> Iterator[None]:
    """Gives the pool "small" other keys for a while."""
    others = run.gale.configuration(1, {name: addresses for name, addresses in POOLS.items() if name != "small"})
    pool = toml_tables({"pools": [{"name": "small", "addresses": POOLS["small"]} | keys]})
    run.gale.api().send("PUT", "/api/v1/config?wait=applied", others + pool, "application/toml")
    try:
        yield
    finally:
        run.gale.set_pools(POOLS)


def publish(service: Service, address: str) -> None:
    """Writes the status as another load balancer would."""
    service.cluster.api.patch(f"{service.path}/status", {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})


def expect_plan(run: Run, *parts: str, exit_code: int = 0, **keys: Json) -> None:
    file, log = run.lab.files / "plan.toml", run.lab.files / "plan.log"
    file.write_text(toml_keys(run.controllers.keys | {"group": "prod"} | keys))
    log.unlink(missing_ok=True)
    ended = network.start("lb-2", log, ROOT / "bin/gale-kube", "--config", file, "--plan").wait(60)
    printed = log.read_text()
    expect(f"the exit code after {printed}", ended, exit_code)
    expect(f"the missing parts of {printed}", [part for part in parts if part not in printed], [])


@case(70)
def reserved_pool(run: Run) -> None:
    """A reserved pool serves only Services that name it, in its namespaces. Addresses in use stay."""
    other = f"{run.namespace}-2"
    earlier = run.service("earlier", annotations={"pool": "small"}, namespace=other)
    address = earlier.wait_until_served()
    keys = {"addresses": ["10.98.9.241-10.98.9.245"], "auto_assign": False, "namespaces": [run.namespace]}
    with small_pool(run, keys), run.controllers.configured(pools=["small"]):
        with run.controllers.stopped():
            adopted = run.service("adopted", namespace=other)
            publish(adopted, "10.98.9.245")
        expect("the adopted address", adopted.wait_until_served(), "10.98.9.245")
        run.service("database").wait_for_problem("AddressUnavailable")
        run.service("outsider", annotations={"pool": "small"}, namespace=other).wait_for_problem("AddressUnavailable")
        expect("the named address", run.service("mail", {"loadBalancerIP": "10.98.9.244"}).wait_until_served(), "10.98.9.244")
        run.service("web", annotations={"pool": "small"}).wait_until_served()
        expect("the address from before the reservation", earlier.wait_until_served(), address)


@case(71)
def changed_range(run: Run) -> None:
    """An address outside a changed range is marked, and an annotation moves its Service."""
    def marks() -> dict[str, bool]:
        return {one["address"]: one["outside"] for one in run.gale.get("pools/small")["assignments"]}

    service = run.service("web", annotations={"pool": "small"})
    address = service.wait_until_served()
    with small_pool(run, {"addresses": ["10.98.9.246"]}):
        becomes("the marks", marks, {address: True})
        run.kubectl("annotate", "service", "web", "--overwrite", "galelb.io/addresses=10.98.9.246")
        becomes("the addresses", service.addresses, ["10.98.9.246"])
        service.wait_until_served()
        becomes("the marks after the move", marks, {"10.98.9.246": False})


@case(72)
def imported_pool(run: Run) -> None:
    """A pool that galectl imports from MetalLB has the same addresses, also the ends of a prefix."""
    file = run.lab.files / "metallb.json"
    spec = {"addresses": ["10.98.9.244/30"], "autoAssign": False}
    file.write_text(json.dumps({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": {"name": "small"}, "spec": spec}))
    imported = tomllib.loads(network.on("lb-1", ROOT / "bin/galectl", "import", "--strict", file))
    with small_pool(run, imported["pools"][0]):
        expect("the last address", run.service("web", {"loadBalancerIP": "10.98.9.247"}).wait_until_served(), "10.98.9.247")
        require("the pool is reserved", not run.gale.get("pools/small")["auto_assign"])


@case(73)
def plan(run: Run) -> None:
    """gale-kube --plan changes nothing, predicts the addresses, and names a server that it cannot reach."""
    run.service("same", DUAL_STACK | {"loadBalancerSourceRanges": ["10.98.0.0/16", "fd98::/16"]}).wait_until_served()
    run.service("local", LOCAL).wait_until_served()
    run.expected_findings.add("controller_silent")
    with run.controllers.stopped():
        new = run.service("new")
        other, lost = (run.service(name, {"loadBalancerClass": None}) for name in ("other", "lost"))
        publish(other, "10.98.9.223")
        publish(lost, "10.98.8.1")

        def state() -> Json:
            groups = [(group["name"], group["index"]) for group in run.gale.get("groups")["groups"]]
            return [service.get() for service in (new, other, lost)], groups, run.gale.assigned_addresses()

        before = state()
        expect_plan(run, "/same: no change", "/local: no change", "/other: left to another", "gets 10.98.9.223 with L4 for 80/tcp",
                    "addresses: 10.98.8.1 -> none", "/new: would be added")
        predicted = re.findall(r"/new: .*\n  gets (\S+)", (run.lab.files / "plan.log").read_text())
        # The group staging stands for one that has never been written.
        expect_plan(run, "/other: would be taken over\n  gets 10.98.9.223", without_class=True, group="staging",
                    token_file=str(run.lab.files / "staging.token"))
        expect("the Services, groups and assignments after the plans", state(), before)
    expect("the address of the new Service", [new.wait_until_served()], predicted)
    expect_plan(run, "no plan: GaleLB at http://127.0.0.1:1/", exit_code=1, api="http://127.0.0.1:1")
