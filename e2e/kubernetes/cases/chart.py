"""Behaviours 80 to 89: GaleLB runs in pods on the nodes, from the Helm chart or the plain manifest."""

import contextlib
import json
import re
from collections.abc import Iterator

import clients
from cluster import ROLE
from harness import ROOT
from harness.checks import Failed, becomes, expect, require
from harness.processes import call
from harness.rest import Api, Json
from lab import CHART
from network import CLIENTS, REPLICAS, ROUTER, network
from release import API_PORT, CONFIGS, IMAGE, POOL, Release
from services import KINDS, deployment_manifest, service_manifest
from suite import Run, case
from workers import Worker

PACKET_RIGHTS = 1 << 12 | 1 << 13 | 1 << 38 | 1 << 39  # NET_ADMIN, NET_RAW, PERFMON and BPF
SOURCES = ["10.98.2.118", "10.98.2.119", "10.98.2.120"]
CUT_PODS = """
table inet cut {
    chain leaving {
        type filter hook output priority -300
        ip daddr { 10.100.0.0/16, 10.98.16.0/20 } drop
        ip6 daddr { fd98:100::/32, fd98:16::/112 } drop
    }
}
"""


def release_of(run: Run) -> Release:
    assert isinstance(run.gale, Release)
    return run.gale


@contextlib.contextmanager
def served(run: Run, *workers: int, app: str = "web") -> Iterator[dict[str, str]]:
    """Runs a pod for each of these workers, and gives the addresses of a Service of each kind."""
    for n in workers:
        manifest = deployment_manifest(app, replicas=1)
        manifest["metadata"] = {"name": f"{app}-{n}", "labels": {"app": app}}
        manifest["spec"]["template"]["spec"]["nodeSelector"] = {"kubernetes.io/hostname": f"worker-{n}"}
        run.apply(manifest)
    try:
        run.kubectl("wait", "deployments", "--all", "--for=condition=Available", "--timeout=120s")
        for kind, (spec, annotations) in KINDS.items():
            run.apply(service_manifest(f"{app}-{kind}", spec | {"selector": {"app": app}}, annotations))
        yield {f"{app}-{kind}": run.handle(f"{app}-{kind}").wait_until_served() for kind in KINDS}
    finally:
        run.kubectl("delete", "deployments", f"--selector=app={app}")


@contextlib.contextmanager
def without_loss(run: Run, addresses: dict[str, str], keep_open: bool = True) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        streams = {name: stack.enter_context(clients.Requests(address)) for name, address in addresses.items()}
        held = {name: stack.enter_context(clients.Connections(address)) for name, address in addresses.items() if keep_open}
        yield
    for name, stream in streams.items():
        run.count_failures(name, stream)
    expect("the failures of open connections", {name: kept.failures for name, kept in held.items() if kept.failures}, {})


def expect_same_addresses(run: Run, addresses: dict[str, str]) -> None:
    expect("the addresses", {name: run.handle(name).wait_until_served() for name in addresses}, addresses)


def pod_names(gale: Release) -> set[str]:
    return {pod["metadata"]["name"] for pod in gale.pods().values()}


def traces_on(worker: Worker) -> list[str]:
    """Returns the programs, pins, addresses, routes and fixed neighbours of GaleLB."""
    found = worker.run("find", "/sys/fs/bpf", "-mindepth", 2).split()
    for command in ("bpftool net show", "tc qdisc", "ip address", "ip route show table all", "ip neighbour show nud permanent"):
        lines = network.on(worker.machine, *command.split()).splitlines()
        found += [line for line in lines if re.search(r" (prog_)?id \d|clsact|10\.98\.2\.1\d\d|192\.0\.0\.8|fd67:|PERMANENT", line)]
    return found


def expect_no_traces(run: Run, addresses: dict[str, str]) -> None:
    expect("what is left on the workers", [trace for worker in run.prod.workers for trace in traces_on(worker)], [])
    network.ip(ROUTER, "neighbour flush dev priv")
    expect("the Services that answer", [name for name, address in addresses.items() if clients.answers(address)], [])


@case(80, CHART)
def chart_install(run: Run) -> None:
    """helm install needs only the addresses of three nodes and a pool."""
    gale = release_of(run)
    expect("the workers with a replica", set(gale.pods()), {f"worker-{n}" for n in REPLICAS})
    require("the pool lacks the source addresses", "10.98.2.100-10.98.2.117" in gale.galectl("pools"))
    becomes("the holders of the source addresses", lambda: [gale.holder(source) for source in SOURCES], list(REPLICAS))
    with served(run, 1, 4) as addresses:
        for name, address in addresses.items():
            for caller in ("client", *(worker.machine for worker in run.prod.workers)):
                becomes(f"the pods of {name} from {caller}", lambda: len({clients.get(address, machine=caller).pod for _ in range(20)}), 2)
        expect("the client that a pod sees", clients.get(addresses["web-local"]).client, CLIENTS[0])


@case(81, CHART)
def chart_rights(run: Run) -> None:
    """The pods have the shipped role and the least capabilities. The address of a node gives no access to a replica."""
    gale, worker = release_of(run), run.prod.worker(1)
    processes = dict(line.split()[:2] for line in worker.ctr("tasks", "list").splitlines())
    for name, user, rights in (("gale-lb", "0", PACKET_RIGHTS), ("gale-kube", "65534", 0)):
        status = dict(re.findall(r"(\w+):\t(\w+)", worker.run("cat", f"/proc/{processes[gale.container(1, name)]}/status")))
        found = [status[key] for key in ("Uid", "CapEff", "CapBnd", "NoNewPrivs", "Seccomp")]
        expect(f"the rights of {name}", found, [user, f"{rights:016x}", f"{rights:016x}", "1", "2"])
    rules = "--output=jsonpath={.rules}"
    expect("the role", gale.kubectl("get", "clusterrole/galelb-pods", rules), gale.kubectl("create", "--dry-run=client", "-f", ROLE, rules))

    authority = run.lab.files / "galelb-ca.crt"
    authority.write_text(gale.secret("ca.crt"))

    def from_node(port: int, token: str = "") -> Api:
        return network.api(run.prod.worker(2).machine, worker.addresses[0], port, token, authority)

    expect("REST without a token", from_node(API_PORT).status_of("GET", "/api/v1/status"), 401)
    expect("the same on loopback", network.api(worker.machine, "127.0.0.1", API_PORT, "").status_of("GET", "/api/v1/status"), 401)
    expect("metrics with the token for reading", from_node(API_PORT, gale.secret("read-token")).status_of("GET", "/metrics"), 200)
    for port in (API_PORT + 1, API_PORT + 2):
        with contextlib.suppress(OSError):
            raise Failed(f"port {port} answers {from_node(port).status_of('GET', '/')} without a certificate")
    refusals = r'galelb_refused_callers_total\{port="(\w+)",reason="(?:certificate|handshake)"\} [1-9]'
    becomes("the ports that have refused a caller", lambda: len(set(re.findall(refusals, gale.api().get("/metrics"))) - {"api"}), 2)


@case(82, CHART)
def chart_upgrade(run: Run) -> None:
    """A rolling upgrade to another image loses no connection."""
    gale = release_of(run)
    before = pod_names(gale)
    with served(run, 1, 2, 3, 4) as addresses, without_loss(run, addresses):
        gale.upgrade(image=f"{IMAGE}:next")
        gale.wait_until_ready()
    expect("the pods that have stayed", before & pod_names(gale), set())


@case(83, CHART)
def chart_pools(run: Run) -> None:
    """helm upgrade changes pools and other keys, keeps the source addresses, and loses no connection."""
    gale = release_of(run)
    with served(run, 1, 4) as addresses, without_loss(run, addresses):
        gale.upgrade(pool="10.98.2.100-10.98.2.130", pools=[{"name": "more", "addresses": ["10.98.2.160/30"]}],
                     kube={"without_class": True}, lb={"data_plane": {"established_flows": 100_000}})
        gale.wait_until_ready()
        require("the pool has grown", "10.98.2.100-10.98.2.117, 10.98.2.121-10.98.2.130" in gale.galectl("pools"))
        run.apply(service_manifest("new", {"selector": {"app": "web"}, "loadBalancerClass": None}, {"pool": "more"}))
        expect_same_addresses(run, addresses | {"new": "10.98.2.161"})


@case(84, CHART)
def chart_drain(run: Run) -> None:
    """kubectl drain of the node that holds the addresses loses no connection, and neither does the end of its pod."""
    gale = release_of(run)
    with served(run, 2, 4) as staying, served(run, 1, 4, app="evicted") as evicted, contextlib.ExitStack() as stack:
        for address in (staying | evicted).values():
            gale.move(address, 1)
        stack.callback(run.kubectl, "uncordon", "worker-1")
        with without_loss(run, staying), without_loss(run, evicted, keep_open=False):
            run.kubectl("drain", "worker-1", "--ignore-daemonsets", "--timeout=120s")
            gale.kubectl("delete", "pod", gale.pods()["worker-1"]["metadata"]["name"])
            gale.wait_until_ready()


@case(85, CHART)
def chart_quorum(run: Run) -> None:
    """Killed replicas find their quorum without the API server and the pod network. The cluster has no DNS."""
    gale = release_of(run)
    run.expected_findings.add("controller_silent")
    containers = {run.prod.worker(n): gale.container(n, "gale-lb") for n in REPLICAS}
    with served(run, 4) as addresses, run.prod.api_server_killed(1), contextlib.ExitStack() as stack:
        for worker, container in containers.items():
            network.on(worker.machine, "nft", "-f", "-", text=CUT_PODS)
            stack.callback(network.on, worker.machine, "nft", "delete table inet cut")
            worker.ctr("tasks", "kill", "--signal=SIGKILL", container)
        becomes("the killed containers", lambda: [c for worker, c in containers.items() if c in worker.ctr("tasks", "list")], [])
        becomes("reads that need a leader", lambda: [gale.api(n).status_of("GET", "/api/v1/pools") for n in REPLICAS], [200] * 3, 120)
        becomes("the answers of the Services", lambda: all(map(clients.answers, addresses.values())), True)


@case(86, CHART)
def chart_mistakes(run: Run) -> None:
    """Helm names a wrong value. A mistake that only a pod can find stops at the first replica, and helm rollback repairs it."""
    gale = release_of(run)
    run.expected_findings.add("controller_silent")

    def refusal(values: Json, name: str = "other") -> str:
        try:
            gale.helm("template", name, CONFIGS / "chart", "--dry-run=server", "--values=-",
                      text=json.dumps({"replicas": gale.addresses(), "pool": POOL} | values))
        except RuntimeError as error:
            return str(error)
        return "no error"

    with served(run, 4) as addresses:
        mistakes: dict[str, Json] = {
            "replicas: has 0 addresses": {"replicas": []},
            "replicas: has 2 addresses": {"replicas": gale.addresses([1, 2])},
            "replicas: has 10.98.2.17 twice": {"replicas": gale.addresses([1, 2, 1])},
            'replicas: "worker-1" is no IP address': {"replicas": ["worker-1"]},
            "replicas: no node has 10.98.2.99": {"replicas": ["10.98.2.99"]},
            "pool: is missing": {"pool": ""},
            "has the name default already": {"pools": [{"name": "default", "addresses": ["10.98.2.170"]}]},
            'pool: "10.98.2.100-120" is wrong': {"pool": "10.98.2.100-120"},
            "pool: 10.98.2.0/24 contains the replica": {"pool": "10.98.2.0/24"},
            "pool: 10.98.2.160/30 is too small": {"pool": "10.98.2.160/30"},
            "sourceAddresses: has 2 addresses": {"sourceAddresses": SOURCES[:2]},
            "from the Service chart-mistakes/web-local;": {"pool": f"10.98.2.90-{addresses['web-local']}", "replicas": gale.addresses([1])},
            "colour": {"colour": "red"},
            "digest": {"image": {"digest": "abc"}},
            "imagePullSecrets": {"imagePullSecrets": ["registry"]},
            "pool: 10.98.2.110 overlaps": {"pools": [{"name": "more", "addresses": ["10.98.2.110"]}]},
            "kube.pools: there is no pool more": {"kube": {"pools": ["more"]}},
            'pool: "fd00::zz" is no IP address': {"pool": [POOL, "fd00::zz/120"]},
            "three different ports": {"lb": {"private_interface": {"node_port": API_PORT}}},
            "all pods would be witnesses": {"lb": {"load_balancer_quorum": {"role": "witness"}}},
            "cannot keep files there": {"lb": {"load_balancer_quorum": {"data_directory": "/data"}}},
            "selects the pods": {"podLabels": {"app.kubernetes.io/name": "other"}},
            "pool: is for the chart's own replicas": {"controllerOnly": True},
            "runs the installation kube-system/galelb already": {},
        }
        for words, values in mistakes.items():
            said = refusal(values)
            require(f"one error with {words!r} in {said!r}", words in said and said.count("Error:") == 1)
        require("an upgrade keeps a majority", "at most one address" in refusal({"replicas": gale.addresses([1, 4, 5])}, "galelb"))
        require("an upgrade keeps the replicas", "controllerOnly: " in refusal({"controllerOnly": True, "pool": ""}, "galelb"))
        require("an upgrade keeps the Secret", "existingSecret: " in refusal({"existingSecret": "galelb"}, "galelb"))
        require("an upgrade keeps the name", "is called galelb" in refusal({"nameOverride": "other"}, "galelb"))
        require("an upgrade keeps the group", "kube.group: " in refusal({"kube": {"group": "other"}}, "galelb"))
        mistakes = {
            "is in use by another process": {"lb": {"private_interface": {"node_port": 10256}}},
            "is in no subnet of priv": {"sourceAddresses": ["10.98.3.1", "10.98.3.2", "10.98.3.3"]},
            ": colour: ": {"kube": {"colour": "red"}},
        }
        before = pod_names(gale)
        revision = json.loads(gale.helm("status", "galelb", "--output=json"))["version"]
        with without_loss(run, addresses):
            for words, values in mistakes.items():
                gale.upgrade(**values)
                becomes(f"{words!r} in a pod's status", lambda: words in json.dumps(gale.pods()), True, seconds=90, pause=0.5)
            gale.helm("rollback", "galelb", revision)
            gale.wait_until_ready()
        expect("the number of pods that have stayed", len(before & pod_names(gale)), 2)


@case(87, CHART)
def chart_replace(run: Run) -> None:
    """Another node takes the place of a replica, and gives it back, without a lost connection."""
    gale = release_of(run)
    with served(run, 1, 4) as addresses, without_loss(run, addresses):
        for workers in ([1, 2, 4], [1, 2, 3]):
            gale.upgrade(replicas=gale.addresses(workers))
            gale.wait_until_ready()
            expect("the voters", set(gale.members()), set(gale.addresses(workers)))
            becomes("the holders of the source addresses", lambda: [gale.holder(source) for source in SOURCES], workers)


@case(88, CHART)
def chart_uninstall(run: Run) -> None:
    """helm uninstall leaves no program, pin or address. A new installation on five nodes gives the Services their addresses."""
    gale = release_of(run)
    with served(run, 1, 4) as addresses:
        require("a running replica has traces", traces_on(run.prod.worker(1)))
        gale.uninstall()
        expect_no_traces(run, addresses)
        gale.install(range(1, 6), pool="10.98.2.90-10.98.2.150")  # new Services would get other addresses from it
        expect("the number of members", len(gale.api().get("/api/v1/cluster")["members"]), 5)
        expect_same_addresses(run, addresses)


@case(89, CHART)
def plain_manifest(run: Run) -> None:
    """galelb.yaml is what the chart gives, and installs and removes GaleLB without Helm."""
    gale = release_of(run)
    manifest = (CONFIGS / "galelb.yaml").read_text()
    require("galelb.yaml is what manifest.sh prints", manifest == call(ROOT / "eng/package/manifest.sh"))
    for n, address in zip(REPLICAS, gale.addresses()):
        manifest = manifest.replace(f'"192.0.2.{n}"', f'"{address}"')
    manifest = manifest.replace("192.0.2.", "10.98.2.")
    gale.uninstall()
    gale.kubectl("label", "node", *(f"worker-{n}" for n in REPLICAS), "galelb.io/replica=true")
    gale.kubectl("create", "-f", "-", text=call(CONFIGS / "secret.sh", *gale.addresses()))
    gale.kubectl("apply", "-f", "-", text=manifest)
    gale.wait_until_ready()
    with served(run, 1, 4) as addresses:
        gale.kubectl("delete", "-f", "-", text=manifest)
        gale.kubectl("delete", "secret/galelb")
        gale.wait_until_gone()
        expect_no_traces(run, addresses)
    gale.install()
