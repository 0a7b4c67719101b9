"""Behaviours 95 to 97: the chart with other tools, and beside replicas from packages."""

import contextlib
import json
import shutil
from collections.abc import Iterator

from cases.chart import SOURCES, release_of, served, without_loss
from galelb import DATA
from harness import ROOT
from harness.checks import becomes, expect, require
from harness.configs import member, merged, replica_tables, toml_tables
from harness.keys import create_key
from harness.processes import call
from harness.replicas import Replica
from harness.rest import Json
from lab import CHART
from network import REPLICAS, network
from release import API_PORT, CONFIGS, POOL, Release
from suite import Run, case

NODES = [f"worker-{n}" for n in REPLICAS]


def without_cluster(gale: Release) -> Json:
    """Returns the values that Argo CD needs."""
    return {"replicas": gale.addresses(), "pool": POOL, "sourceAddresses": SOURCES, "nodeNames": NODES, "clusterKeySecret": "key"}


@contextlib.contextmanager
def uninstalled(gale: Release) -> Iterator[None]:
    gale.uninstall()
    yield
    gale.wait_until_gone()
    gale.install()


@case(95, CHART)
def chart_customs(run: Run) -> None:
    """The chart passes helm lint, and works as a subchart with the usual values."""
    gale = release_of(run)
    gale.helm("lint", "--strict", CONFIGS / "chart")
    parent = run.lab.files / "parent"
    shutil.copytree(CONFIGS / "chart", parent / "charts/galelb")
    dependency = {"name": "galelb", "version": "*", "alias": "lb", "condition": "lb.enabled"}
    (parent / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "site", "version": "1.0.0", "dependencies": [dependency]}))
    values = without_cluster(gale) | {
        "enabled": True, "nameOverride": "lb", "image": {"repository": "registry.example:5000/gale"}, "commonLabels": {"team": "net"},
        "commonAnnotations": {"note": "all"}, "podAnnotations": {"note": "pod"}, "podLabels": {"tier": "edge"},
        "podMonitor": {"enabled": True, "secret": "reader"}, "prometheusRule": {"enabled": True, "labels": {"release": "prometheus"}},
    }
    rendered = gale.helm("template", "site", parent, "--values=-", text=json.dumps({"lb": values}))
    lines = gale.kubectl("annotate", "--local", "-f", "-", "seen=true", "--output=jsonpath={@}{'\\n'}", text=rendered).splitlines()
    objects = {item["kind"]: item for item in map(json.loads, lines)}
    for kind, item in objects.items():
        meta = item["metadata"]
        found = (meta["name"].removesuffix("-pods"), meta["labels"]["team"], meta["annotations"]["note"])
        expect(f"the name, a label and an annotation of the {kind}", found, ("site-lb", "net", "all"))
    spec = objects["DaemonSet"]["spec"]
    pod = spec["template"]["metadata"]
    expect("the selector", spec["selector"]["matchLabels"], {"app.kubernetes.io/name": "galelb", "app.kubernetes.io/instance": "site"})
    expect("the selector of the monitor", objects["PodMonitor"]["spec"]["selector"], spec["selector"])
    expect("a label and an annotation of the pods", (pod["labels"]["tier"], pod["annotations"]["note"]), ("edge", "pod"))
    image = f"registry.example:5000/gale:{pod['labels']['app.kubernetes.io/version']}"
    expect("the images", {container["image"] for container in spec["template"]["spec"]["containers"]}, {image})
    require("the alerts keep their templates", "{{ $labels.code }}" in json.dumps(objects["PrometheusRule"]["spec"]["groups"]))


@case(96, CHART)
def chart_gitops(run: Run) -> None:
    """With the cluster's key in a Secret, helm template always prints the same objects, and they work."""
    gale = release_of(run)
    key, authority = run.lab.files / "gitops.key", run.lab.files / "gitops.pem"
    create_key(key)
    authority.write_text(call(ROOT / "bin/galectl", "key", "show", key))
    values = json.dumps(without_cluster(gale))
    first, second = (gale.helm("template", "galelb", CONFIGS / "chart", "--values=-", text=values) for _ in range(2))
    require("both runs print the same", first == second)
    with uninstalled(gale):
        gale.kubectl("create", "secret", "generic", "key", f"--from-file=cluster.key={key}")
        gale.kubectl("apply", "-f", "-", text=first)
        gale.wait_for_rollout()
        with served(run, 4):
            token = gale.galectl("tokens", "create", "prometheus", "reader").strip()
            monitor = network.api(run.prod.worker(4).machine, gale.addresses()[0], API_PORT, token, authority)
            expect("metrics, as the monitor reads them", monitor.status_of("GET", "/metrics"), 200)
        gale.kubectl("delete", "-f", "-", text=first)


@case(97, CHART)
def chart_controller(run: Run) -> None:
    """Replicas outside the cluster serve its API and, with controllerOnly, its Services. The whole chart names that value."""
    gale = release_of(run)
    key, machine, api = run.lab.files / "packages.key", run.prod.worker(1).machine, "10.98.2.60"
    environment = ("env", f"GALE_RUNTIME_DIRECTORY={run.lab.files}/run")
    create_key(key)
    members = [member(ip, source_addresses=[source]) for ip, source in zip(gale.addresses(), SOURCES)]
    with uninstalled(gale), contextlib.ExitStack() as stack:
        for n in REPLICAS:
            file = run.lab.files / f"package-{n}.toml"
            file.write_text(toml_tables(merged(replica_tables(members, f"{DATA}/package-{n}", network.pins, key), {
                "public_interface": {"net_interface_public": "priv", "failover": "arp"},
                "data_plane": {"shared_machines": True, "on_exit": "detach"},
                "services": [{"name": "api", "addresses": [api], "port": 6443}],
                "nodes": [{"name": "control", "ip": run.prod.control_address(1)}],
                "pools": [{"name": "public", "addresses": ["10.98.2.100-10.98.2.110"]}],
            })))
            replica = Replica(
                network, run.prod.worker(n).machine, file, file.with_suffix(".log"), wrapper=environment, start_new_session=True)
            stack.callback(replica.wait, 30)
            stack.callback(replica.terminate)
        becomes("a connection to the API's address", lambda: network.connect("client", api, 6443, timeout=1).close(), None, seconds=60)
        token = network.on(machine, *environment, ROOT / "bin/galectl", "tokens", "create", "kube", "group:kubernetes").strip()
        gale.kubectl("create", "secret", "generic", "kube-token", "--from-file=kube-token=/dev/stdin", text=token)

        gale.helm("install", "galelb", CONFIGS / "chart", "--values=-", text=json.dumps({"replicas": gale.addresses(), "pool": POOL}))
        becomes("the advice in a pod's status", lambda: "controllerOnly" in json.dumps(gale.pods()), True, seconds=90, pause=0.5)
        gale.upgrade(controllerOnly=True, pool="", existingSecret="kube-token")
        gale.wait_for_rollout()
        with served(run, 1, 4) as addresses, without_loss(run, addresses):
            gale.uninstall()
            network.connect("client", api, 6443, timeout=5).close()
