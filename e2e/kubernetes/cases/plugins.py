"""Behaviour 29: a network plugin has its own packet programs on the replicas' machines."""

import contextlib
import signal

import clients
from harness import ROOT
from harness.checks import becomes
from lab import SHARED
from network import REPLICAS, network
from services import KINDS
from suite import Run, case


@case(29, SHARED)
def program_ahead(run: Run) -> None:
    """Services are balanced beside a TCX program that ends the chain, also after it has taken the first place."""
    pods = [run.pod(n) for n in REPLICAS]
    services = [run.service(name, spec, annotations, pods) for name, (spec, annotations) in KINDS.items()]
    for service in services:
        service.wait_until_served()
    addresses = [address for service in services for address in service.addresses()]
    logs = {n: run.lab.files / f"plugin-{n}.log" for n in REPLICAS}

    def wait_for_pods(attachments: int) -> None:
        becomes("the plugins' attachments", lambda: {log.read_text().count("listening") for log in logs.values()}, {attachments})
        for address in addresses:
            for caller in ("client", *(f"lb-{n}" for n in REPLICAS)):
                becomes(f"the pods at {address}, from {caller}",
                        lambda: {clients.get(address, machine=caller).pod for _ in range(30)}, {pod.name for pod in pods}, seconds=60)

    with contextlib.ExitStack() as stack:
        command = ["/usr/bin/python3", ROOT / "e2e/topology/tcx_plugin.py", "accept", "pub", "priv"]
        plugins = [stack.enter_context(network.start(f"lb-{n}", log, *command)) for n, log in logs.items()]
        for plugin in plugins:
            stack.callback(plugin.terminate)
        wait_for_pods(1)
        for plugin in plugins:
            plugin.send_signal(signal.SIGUSR1)
        wait_for_pods(2)
    wait_for_pods(2)
