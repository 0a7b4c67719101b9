"""Behaviours 60 and 61: a group knows its cluster, and gale-kube copes with credentials and an overloaded API server."""

import http.server
import json
import re
import threading
import time

import clients
from cluster import Cluster
from galelb import Controllers
from harness import ROOT
from harness.checks import becomes, expect, require, stays
from harness.configs import toml_keys
from harness.keys import write_secret
from network import network
from services import service_manifest
from suite import Run, case

API_SERVICE = "/api/v1/namespaces/default/services/kubernetes"


def identity(cluster: Cluster) -> str:
    return f"{cluster.api.get(API_SERVICE)['metadata']['uid']}:galelb.io/lb"


def bound(run: Run) -> str:
    return str(run.gale.get("groups/prod")["controller"])


def hand_over(run: Run, controller: str) -> None:
    network.on("lb-1", ROOT / "bin/galectl", "--token-file", run.lab.files / "admin.token", "groups", "bind", "prod", controller)


@case(60)
def another_cluster(run: Run) -> None:
    """Another cluster changes nothing. It takes over once it has every Service, and a command hands the group back."""
    run.expected_findings.add("controller_silent")
    service = run.service("web")
    address = service.wait_until_served()
    other = Cluster("rebuilt", run.lab.files, (4,), (), "")
    try:
        other.start_control_plane()
        for worker in run.prod.workers:
            other.api.send("POST", "/api/v1/nodes", worker.node())
        index = run.gale.last_index()
        with run.controllers.configured(kubeconfig=str(other.create_account())):
            command = f"galectl groups bind prod {identity(other)}"
            becomes("the command in the finding", lambda: command in str(run.gale.api().get("/api/v1/status")["findings"]), True, 60)
            require("the command is in the logs", run.controllers.all_logged(re.escape(command)))
            require("the Service answers", clients.answers(address))
            expect("changes in GaleLB", run.gale.events(index, "service_*,node_*,address_released,settings_changed"), [])

            twin = run.handle("web", other)
            twin.create(service_manifest("web", {"ports": service.get()["spec"]["ports"]}), [run.pod(1)])
            becomes("the controller of the group", lambda: bound(run), identity(other), 60)
            expect("the address in the rebuilt cluster", twin.wait_until_served(), address)
            hand_over(run, identity(run.prod))
            becomes("the controller after the command", lambda: bound(run), identity(run.prod))
    finally:
        other.kill()
    run.service("later").wait_until_served()


@case(60)
def another_class(run: Run) -> None:
    """Instances with another class and the same group write nothing, and say so on their Services."""
    service = run.service("web")
    address = service.wait_until_served()
    index, version = run.gale.get("groups/prod")["index"], service.get()["metadata"]["resourceVersion"]
    others = Controllers("other-class", run.lab.files, run.prod.files / "galelb.kubeconfig")
    others.file.write_text(toml_keys(run.controllers.keys | {"group": "prod", "class": "example.com/other"}))
    others.start()
    try:
        run.service("foreign", {"loadBalancerClass": "example.com/other"}).wait_for_problem("Rejected")
        stays("an answer", lambda: clients.answers(address), True, seconds=1)
    finally:
        others.stop()
    expect("the last change of the group", run.gale.get("groups/prod")["index"], index)
    expect("the version of the served Service", service.get()["metadata"]["resourceVersion"], version)


@case(60)
def new_identity(run: Run) -> None:
    """A cluster keeps its group when default/kubernetes is created again."""
    run.expected_findings.add("controller_silent")
    run.service("web").wait_until_served()
    index = run.gale.last_index()
    run.prod.api.send("DELETE", API_SERVICE)
    becomes("a binding to the new identity", lambda: bound(run) == identity(run.prod), True, 90)
    run.service("later").wait_until_served()
    expect("removals in GaleLB", run.gale.events(index, "service_removed,node_removed,address_released"), [])


@case(61)
def renewed_tokens(run: Run) -> None:
    """A wrong token is shown on the Service. New tokens for the API server and for GaleLB need no restart."""
    run.expected_findings.add("controller_silent")
    token = run.lab.files / "renewed.token"
    write_secret(token, "unknown")
    kubeconfig = run.prod.write_kubeconfig("renewed", "expired")
    with run.controllers.configured(kubeconfig=str(kubeconfig), token_file=str(token)):
        service = run.service("web")
        stays("the condition without the API server", service.condition, None, seconds=4)
        kubeconfig.write_text((run.prod.files / "galelb.kubeconfig").read_text())
        service.wait_for_problem("Rejected")
        write_secret(token, run.gale.tokens["prod"])
        service.wait_until_served()


@case(61)
def refused_watch(run: Run) -> None:
    """A watch that an overloaded API server refuses is repeated after its Retry-After, without a new list."""
    lists: list[str] = []
    watches: list[float] = []

    class Overloaded(http.server.BaseHTTPRequestHandler):
        """Passes lists on to the API server, which itself refuses requests only under real load."""

        def do_GET(self) -> None:
            is_watch = "watch=true" in self.path
            if not is_watch:
                lists.append(self.path)
            elif "/nodes?" in self.path:
                watches.append(time.monotonic())
            self.send_response_only(429 if is_watch else 200)
            self.send_header("Retry-After", "3")
            self.end_headers()
            self.wfile.write(b"" if is_watch else json.dumps(run.prod.api.get(self.path)).encode())

    with network.inside("lb-1"):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Overloaded)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    kubeconfig = run.prod.write_kubeconfig("overloaded", "unused")
    kubeconfig.write_text(re.sub("https://.*", f"http://127.0.0.1:{server.server_port}", kubeconfig.read_text()))
    instances = Controllers("staging", run.lab.files, kubeconfig)
    process = network.start("lb-1", run.lab.files / "gale-kube-overloaded.log", *instances.command())
    try:
        becomes("three attempts to watch Nodes", lambda: len(watches) >= 3, True)
    finally:
        process.terminate()
        process.wait(30)
        server.shutdown()
        server.server_close()
    expect("the number of lists", len(lists), 3)
    require("the attempts wait for Retry-After", watches[2] - watches[0] > 5.9)
