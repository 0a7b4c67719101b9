"""Behaviour 27: 200 Services on 20 nodes."""

import time

import clients
from harness.checks import becomes, expect, stays
from harness.rest import Json
from lab import LARGE
from network import REPLICAS, raise_priority
from services import LOCAL, Service, addresses_in
from suite import Run, case
from workers import Pod

SERVICES = 200
IDLE_SECONDS = 15


def time_to_kernels(service: Service, pods: list[Pod]) -> float:
    """Returns the time from a change of pods until each kernel has the shares that follow from it."""
    workers = [pod.worker for pod in pods]
    expected = {worker: workers.count(worker) / len(pods) for worker in workers}

    def has_shares(replica: int) -> bool:
        shares = service.shares(replica) or {}
        return shares.keys() == expected.keys() and all(abs(shares[worker] - expected[worker]) < 0.02 for worker in expected)

    began = time.monotonic()
    service.set_pods(*pods)
    for n in REPLICAS:
        becomes(f"the shares {expected} of {service.name} on lb-{n}", lambda: has_shares(n), True, pause=0.03)
    return time.monotonic() - began


@case(27, LARGE)
def many_services(run: Run) -> None:
    """With 200 Services on 20 nodes, changes of pods take a second, and idling writes nothing."""
    # The kube-proxies with the lowest priority get their rules late. Until then, their nodes refuse node ports.
    run.expected_findings.add("port_closed")
    # These kube-proxies can take over 16 s per update. Meanwhile, their nodes drop L2 packets for a new address.
    late = "|".join(worker.name for worker in run.prod.workers if worker.low_priority)
    run.expected_findings.add(rf"service_address_silent, service \S+, node prod\.ipv4\.({late})")
    pods = [worker.pod() for worker in run.prod.workers]
    began = time.monotonic()
    # Every second Service is Local. Each has pods on two nodes.
    services = [run.service(f"web-{n}", LOCAL if n % 2 else {}, pods=[pods[n % 20], pods[(n + 7) % 20]]) for n in range(SERVICES)]

    def listed() -> list[Json]:
        return list(run.prod.api.get(services[0].collection)["items"])

    def count_served() -> int:
        return sum(condition["reason"] == "Served" for item in listed() for condition in item["status"].get("conditions", []))

    becomes("the number of served Services", count_served, SERVICES, seconds=180, pause=1)
    run.figure("from the first Service until all are served", f"{time.monotonic() - began:.0f} s")
    addresses = {address for item in listed() for address in addresses_in(item)}
    expect("the number of addresses", len(addresses), SERVICES)
    for address in addresses:
        becomes(f"an answer at {address}", lambda: clients.answers(address), True)
    services[0].wait_for_workers(*range(1, 21))

    def count_new_entries() -> int:
        first = run.gale.last_index()
        time.sleep(5)
        return run.gale.last_index() - first

    # The end of a finding is an entry too.
    becomes("the findings", lambda: [found for n in REPLICAS for found in run.gale.findings(n)], [], seconds=120, pause=1)
    becomes("the log entries in 5 s, once all kube-proxies have caught up", count_new_entries, 0, seconds=90)
    run.reject_unexpected_findings()
    run.expected_findings = {"port_closed"}
    # A node gets connections only after its kube-proxy has answered, which would not compete with three replicas on a real machine.
    prompt = [worker.proxy for worker in run.prod.workers if worker.proxy and not worker.low_priority]
    for process in (*run.gale.processes.values(), *run.controllers.processes.values(), *prompt):
        raise_priority(process)

    times: dict[str, list[float]] = {"a node gets a further pod": [], "a node loses its pods": [], "a node gets its first pod": []}
    for n in (9, 111, 189):  # Local ones whose third worker is one of the PROMPT_WORKERS
        first, second, third = pods[n % 20], pods[(n + 7) % 20], pods[(n + 11) % 20]
        beside_first = run.pod(n % 20 + 1, 2)
        for samples, changed in zip(times.values(), ([first, beside_first, second], [first], [first, third])):
            time.sleep(1)  # kube-proxy takes one change a second
            samples.append(time_to_kernels(services[n], changed))
    for change, samples in times.items():
        run.measure(f"until all kernels know that {change}, slowest of {len(samples)}", max(samples), 1)

    def versions() -> list[object]:
        return [item["metadata"]["resourceVersion"] for item in listed()]

    time.sleep(2)
    before = versions()
    stays("the last log index of the idle cluster", run.gale.last_index, run.gale.last_index(), IDLE_SECONDS)
    expect("the versions of the Services", versions(), before)
    run.figure(f"log entries in {IDLE_SECONDS} idle seconds", "0")
    run.measure("peak memory of gale-kube", run.controllers.peak_megabytes(), 100, "MB")
