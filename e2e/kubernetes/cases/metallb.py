"""Behaviours 50 to 54: no address changes unasked, and Services come from MetalLB and return to it."""

import re
import shlex

import clients
from harness import ROOT
from harness.checks import becomes, expect, require
from harness.rest import Json
from services import LOCAL, Service, ports, service_manifest
from suite import Run, case

NO_CLASS: Json = {"loadBalancerClass": None}
ADDRESSES = "metallb.io/loadBalancerIPs"


def annotate(service: Service, key: str, value: str) -> None:
    service.cluster.api.patch(service.path, {"metadata": {"annotations": {key: value}}})


def create(run: Run, name: str, spec: Json, annotations: dict[str, str], address: str = "", namespace: str = "") -> Service:
    """The annotations have their prefixes. With an address, the Service has the status that MetalLB leaves."""
    service = run.handle(name, namespace=namespace)
    manifest = service_manifest(name, spec)
    manifest["metadata"]["annotations"] = annotations
    service.create(manifest, [run.pod(1)])
    if address:
        run.prod.api.patch(f"{service.path}/status", {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
    return service


def commands(heading: str, address: str) -> list[list[str]]:
    """Returns the arguments of each kubectl in a section of the guide."""
    section = (ROOT / "docs/guides/metallb.md").read_text().partition(f"## {heading}\n")[2].partition("\n## ")[0]
    found = re.findall(r"^ +kubectl ((?:[^'\n]|'[^']*')+)", section.replace("203.0.113.10", address), re.MULTILINE)
    require(f"the section {heading} has commands", found)
    return [shlex.split(command) for command in found]


@case(50)
def wrong_annotation(run: Run) -> None:
    """A wrong annotation keeps its last good meaning, also for a new process."""
    first = run.service("first", annotations={"share-address": "front"})
    second = run.service("second", ports(22), {"share-address": "front", "proxy-protocol": "true"})
    address = second.wait_until_served()
    with run.controllers.stopped():
        annotate(second, "galelb.io/share-address", "team/front")
        annotate(second, "galelb.io/proxy-protocol", "v2")
    second.wait_for_problem("InvalidAnnotation")
    expect("the addresses", (first.wait_until_served(), second.addresses()), (address, [address]))
    require("the pods still get the header", clients.get(address, 22).proxied)


@case(51)
def take_over(run: Run) -> None:
    """Services of MetalLB keep their shared addresses, and new ones follow its annotations."""
    pinned = NO_CLASS | LOCAL | {"loadBalancerIP": "10.98.9.210"}
    dns, git = {"metallb.universe.tf/allow-shared-ip": "dns"}, {"metallb.io/allow-shared-ip": "key to share/git"}
    tcp = create(run, "dns-tcp", pinned | ports(53), dns, "10.98.9.210")
    udp = create(run, "dns-udp", pinned | ports(53, "UDP"), dns, "10.98.9.210")
    web = create(run, "web", NO_CLASS, git, "10.98.9.211")
    ssh = create(run, "ssh", NO_CLASS | ports(22), git, "10.98.9.211", f"{run.namespace}-2")
    new = create(run, "new", NO_CLASS, {"metallb.universe.tf/address-pool": "small"})
    with run.controllers.configured(without_class=True):
        expect("the addresses", [one.wait_until_served() for one in (tcp, web, ssh)], ["10.98.9.210", "10.98.9.211", "10.98.9.211"])
        becomes("the pod behind UDP", lambda: clients.get_by_udp("10.98.9.210", 53).pod, run.pod(1).name)
        expect("the address of UDP", udp.addresses(), ["10.98.9.210"])
        require("the new Service is in its pool", new.wait_until_served() in ("10.98.9.241", "10.98.9.242"))
        with run.controllers.stopped():
            for command in commands("Move all back", ""):
                run.kubectl(*command)
            expect("what is left for MetalLB", (web.addresses(), web.finalizers(), web.get()["status"].get("conditions")),
                   (["10.98.9.211"], [], None))
        run.remove_services(run.prod)


@case(52)
def older_annotation(run: Run) -> None:
    """An annotation of MetalLB from before an upgrade gives an event, and only its change moves the Service."""
    service = run.service("web")
    address = service.wait_until_served()
    with run.controllers.stopped():
        annotate(service, ADDRESSES, "10.98.9.212")
        run.prod.api.patch(f"{service.path}/status", {"status": {"conditions": service.get()["status"]["conditions"][:1]}})
    expect("the address after the upgrade", service.wait_until_served("AddressKept"), address)
    becomes("the event", lambda: service.has_event("AddressKept"), True)
    annotate(service, ADDRESSES, "10.98.9.213")
    becomes("the address after the change", service.addresses, ["10.98.9.213"])
    service.wait_until_served()


@case(53)
def one_at_a_time(run: Run) -> None:
    """The commands of the guide move one Service from MetalLB and back. The others keep their addresses."""
    address = "10.98.9.214"
    web, other = create(run, "web", NO_CLASS | LOCAL, {}, address), create(run, "other", NO_CLASS, {}, "10.98.9.215")
    untouched = other.get()

    def identity() -> list[object]:
        service = web.get()
        return [service["metadata"]["uid"], *(service["spec"][key] for key in ("clusterIP", "ports", "externalTrafficPolicy"))]

    before = identity()
    rival = create(run, "rival", {}, {ADDRESSES: address})
    rival.wait_for_problem("AddressUnavailable")
    for step, command in enumerate(commands("Move one Service", address)):
        run.kubectl(*command)
        # The answer to a later Service shows that gale-kube has seen this step.
        create(run, f"later-{step}", {}, {ADDRESSES: "10.98.9.215"}).wait_for_problem("AddressUnavailable")
    expect("the address with GaleLB", web.wait_until_served(), address)
    expect("the Service that stays, and the holder of its address", (other.get(), run.gale.holder("10.98.9.215")), (untouched, None))
    *leave, arrive = commands("Move one Service back", address)
    for command in leave:
        run.kubectl(*command)
    becomes("the holder of the address", lambda: run.gale.holder(address), None)
    run.kubectl(*arrive)
    becomes("what is left of GaleLB", lambda: (web.finalizers(), web.get()["status"].get("conditions"), web.definitions()), ([], None, {}))
    expect("the Service after both moves", (identity(), web.get()["spec"].get("loadBalancerClass")), (before, None))
    expect("the addresses of the Service that has waited", rival.addresses(), [])


@case(54)
def two_namespaces(run: Run) -> None:
    """Services of two namespaces share an address once both agree."""
    web = run.service("web", annotations={"share-address": "front"})
    address = web.wait_until_served()
    wishes = {"share-address": "front", "share-namespaces": run.namespace, "addresses": address}
    git = run.service("git", ports(22), wishes, namespace=f"{run.namespace}-2")
    git.wait_for_problem("AddressUnavailable")
    annotate(web, "galelb.io/share-namespaces", git.namespace)
    expect("the addresses", (web.wait_until_served(), git.wait_until_served()), (address, address))
    web.delete()
    web.wait_until_gone()
    expect("the address after the first Service has gone", git.wait_until_served(), address)
