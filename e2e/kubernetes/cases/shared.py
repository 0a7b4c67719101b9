"""Behaviour 28: three machines in all have the replicas, etcd, the API servers and the workers."""

import contextlib
import dataclasses
import http.client
import time

import clients
from cluster import API_SERVICE_ADDRESS, KEEPALIVED_ADDRESS
from harness import ROOT, keepalived
from harness.checks import becomes, expect, require
from harness.rest import Api
from lab import SHARED
from network import REPLICAS, ROUTER, network
from services import DUAL_STACK, KINDS
from suite import Run, case

WATCHES = 18


class Writer(clients.Background):
    """Changes an object again and again, each time on a new connection."""

    def __init__(self, api: Api, machine: str, path: str) -> None:
        super().__init__(interval=0.1)
        self.api = dataclasses.replace(api, namespace=network.namespace(machine), timeout=2)
        self.machine = machine
        self.path = path
        self.times = [self.began]
        self.in_a_row = 0
        self.longest_pause = 0.0

    def step(self) -> None:
        try:
            self.api.patch(self.path, {"metadata": {"labels": {self.machine: str(len(self.times))}}})
            self.times.append(time.monotonic())
            self.in_a_row += 1
        except OSError:
            self.in_a_row = 0

    def finish(self) -> None:
        self.longest_pause = max((later - earlier for earlier, later in zip(self.times, self.times[1:])), default=0.0)


def wait_for_api_servers(run: Run) -> None:
    becomes("the API servers in use", lambda: [len(run.gale.shares("kubernetes-api", n) or ()) for n in REPLICAS], [3, 3, 3], seconds=90)


def etcd_leader(run: Run) -> int:
    metrics = {n: network.api(ROUTER, run.prod.control_address(n), 2379, token="").get("/metrics") for n in REPLICAS}
    return [n for n in REPLICAS if "\netcd_server_is_leader 1" in metrics[n]][0]


def outcome_of(watch: http.client.HTTPResponse) -> str:
    try:
        return "continued" if b"after-the-loss" in watch.readline() else "ended"
    except TimeoutError:
        return "silent"
    except (OSError, http.client.HTTPException):
        return "ended"


def lose_machine(run: Run, api: Api, lost: int) -> list[str]:
    """Unplugs a machine under writers and watches, and returns the outcomes of the watches."""
    run.create_namespace(run.prod, run.namespace)
    path = f"/api/v1/namespaces/{run.namespace}"
    for n in REPLICAS:
        caller = dataclasses.replace(api, namespace=network.namespace(f"lb-{n}"))
        becomes(f"the API from lb-{n}", lambda: {caller.status_of("GET", path) for _ in range(20)}, {200})
    with contextlib.ExitStack() as stack:
        watcher = dataclasses.replace(api, timeout=3)
        watches = [stack.enter_context(watcher.open("GET", f"{path}/configmaps?watch=1")) for _ in range(WATCHES)]
        writers = [stack.enter_context(Writer(api, machine, path)) for machine in ("client", *(f"lb-{n}" for n in REPLICAS if n != lost))]
        time.sleep(1)
        with run.replica_unplugged(lost):
            time.sleep(10)
            becomes("20 writes in a row by each client", lambda: [writer.in_a_row >= 20 for writer in writers], [True] * 3, seconds=60)
            for writer in writers:
                writer.stop()
            api.send("POST", f"{path}/configmaps", {"metadata": {"name": "after-the-loss"}})
            outcomes = [outcome_of(watch) for watch in watches]
    run.figure("the writer outside pauses", f"{writers[0].longest_pause:.1f} s")
    run.figure("writers on the other machines pause", f"{max(writer.longest_pause for writer in writers[1:]):.1f} s")
    run.figure("watches", ", ".join(f"{outcomes.count(outcome)} {outcome}" for outcome in ("continued", "ended", "silent")))
    return outcomes


@case(28, SHARED)
def shared_workers(run: Run) -> None:
    """Replicas are the workers. Clients outside, on the machines and in pods reach Services, also after the holder is lost."""
    pods = [run.pod(n) for n in REPLICAS]
    services = [run.service(name, spec | DUAL_STACK, annotations, pods) for name, (spec, annotations) in KINDS.items()]
    for service in services:
        service.wait_until_served()
    addresses = {address: service.name for service in services for address in service.addresses()}

    def wait_for_pods(*machines: int) -> None:
        names = {run.pod(n).name for n in machines}
        for address, name in addresses.items():
            for caller in ("client", *(f"lb-{n}" for n in machines), *sorted(names)):
                becomes(f"the pods of {name} at {address}, from {caller}",
                        lambda: {clients.get(address, machine=caller).pod for _ in range(30)}, names, seconds=60)

    wait_for_api_servers(run)
    for address in (API_SERVICE_ADDRESS, *addresses):
        run.gale.move(address, 3)
    wait_for_pods(1, 2, 3)
    with run.replica_unplugged(3):
        for service in services:
            becomes("the removal of the lost pod", lambda: service.set_pods(*pods[:2]), None, seconds=60)
        wait_for_pods(1, 2)
        run.service("new").wait_until_served()


@case(28, SHARED)
def shared_api(run: Run) -> None:
    """The machine with the address of the API servers and the leader of etcd is lost."""
    wait_for_api_servers(run)
    lost = etcd_leader(run)
    run.gale.move(API_SERVICE_ADDRESS, lost)
    outcomes = lose_machine(run, run.prod.api_at(API_SERVICE_ADDRESS), lost)
    require("watches of the other API servers continue", "continued" in outcomes)
    expect("the watches that stay silent", outcomes.count("silent"), 0)
    wait_for_api_servers(run)


@case(28, SHARED)
def shared_haproxy(run: Run) -> None:
    """For comparison: the same loss with HAProxy and keepalived, while GaleLB is stopped."""
    run.expected_findings.add("controller_silent")
    wait_for_api_servers(run)
    lost = etcd_leader(run)
    haproxy: list[object] = ["haproxy", "-db", "-n", 1000, "-f", ROOT / "e2e/guides/others/kubernetes-api.cfg"]
    with run.controllers.stopped(), run.gale.stopped(), contextlib.ExitStack() as stack:
        for n in REPLICAS:
            for command in (haproxy, keepalived.command(run.lab.files / f"keepalived-{n}", "pub", KEEPALIVED_ADDRESS, n == lost)):
                process = stack.enter_context(network.start(f"lb-{n}", run.lab.files / f"{command[0]}-{n}.log", *command))
                stack.callback(process.terminate)
        becomes("the holders", lambda: [n for n in REPLICAS if KEEPALIVED_ADDRESS in network.on(f"lb-{n}", "ip", "address")], [lost])
        lose_machine(run, dataclasses.replace(run.prod.api_at(KEEPALIVED_ADDRESS), port=8443), lost)
    wait_for_api_servers(run)
    # They have had no API server, and would wait for up to a minute before they try again.
    run.prod.restart_proxies()
