"""Services from Consul: 100 instances come and go. An instance is a port of nginx on one of three machines."""

import json
import signal
import time

from balancers import Balancer, Endpoint, Gale, HAProxy
from harness.checks import Failed, wait
from harness.rest import request
from lab import AUXILIARY, SERVERS, Lab, node
from report import Report
from scenarios import nginx

PORT, QUIET = 80, 30


def endpoint(instance: int) -> Endpoint:
    return node(1 + instance % 3), 20000 + instance


def server(n: int, instances: set[int]) -> str:
    ports = [port for address, port in map(endpoint, instances) if address == node(n)]
    return "".join(f"listen {port}; " for port in ports) + "return 200 $server_addr:$server_port;"


def consul(path: str, method: str = "GET", body: object = None) -> str:
    status, text = request(node(AUXILIARY), 8500, f"/v1/{path}", method, None if body is None else json.dumps(body))
    if status != 200:
        raise OSError(f"{path}: {status} {text}")
    return text


def register(instance: int) -> None:
    address, port = endpoint(instance)
    consul("agent/service/register", "PUT", {
        "ID": f"web-{instance}", "Name": "web", "Address": address, "Port": port, "Check": {"TCP": f"{address}:{port}", "Interval": "2s"}})


def in_use(balancer: Balancer, healthy: set[Endpoint]) -> bool:
    return all(balancer.in_use(PORT, n) == healthy for n in balancer.machines)


def reached(balancer: Balancer, healthy: set[Endpoint]) -> set[str]:
    """Sends requests until all instances have answered, at most 3,000."""
    answers: set[str] = set()
    with balancer.lab.as_client():
        for n in range(3000):
            answers.add(request(balancer.public[n % len(balancer.public)], PORT, "/")[1])
            if len(answers) >= len(healthy):
                break
    return answers


def start_consul(lab: Lab) -> None:
    config = lab.install("consul.json", '{"disable_update_check": true}')
    lab.start(f"node-{AUXILIARY}", "consul", "consul", "agent", "-dev", "-node", "guide", "-bind", "127.0.0.1", "-client", node(AUXILIARY),
              "-log-level", "warn", "-config-file", config)
    wait("Consul has a leader", lambda: json.loads(consul("status/leader")))


def start_servers(lab: Lab) -> None:
    """Starts and registers one instance on each machine."""
    start_consul(lab)
    for n in SERVERS:
        nginx.start_server(lab, n, server(n, {n - 1}))
        register(n - 1)


def run(lab: Lab, gale: Gale, report: Report) -> None:
    start_consul(lab)
    running = set(range(100))
    servers = {n: nginx.start_server(lab, n, server(n, running)) for n in SERVERS}
    haproxy = HAProxy(lab, "consul")
    haproxy.start()
    gale.start()

    def change(event: str, come: range, leave: range = range(0), fail: range = range(0)) -> None:
        began = lab.say(event)
        for instance in leave:
            consul(f"agent/service/deregister/web-{instance}", "PUT")
        running.update(come)
        running.difference_update(leave, fail)
        for n, process in servers.items():
            nginx.configure(lab, n, server(n, running))
            process.send_signal(signal.SIGHUP)
        for instance in come:
            register(instance)
        healthy = set(map(endpoint, running))
        took: dict[str, float | str] = {}
        while len(took) < 2 and time.monotonic() < began + 90:
            time.sleep(0.5)
            took |= {each.name: time.monotonic() - began for each in (gale, haproxy) if each.name not in took and in_use(each, healthy)}
        report.figure(f"{event}: exactly the healthy ones are in use after, s", {gale.name: "never", haproxy.name: "never"} | took)
        if gale.name not in took:
            raise Failed(f"{event}: the ring has exactly the healthy instances, within 90 s")
        report.require(f"{event}: all healthy instances answer", reached(gale, healthy) == {f"{ip}:{port}" for ip, port in healthy})

    change("100 come", come=range(100))
    change("30 leave and 30 come", come=range(100, 130), leave=range(30))
    change("10 fail", come=range(0), fail=range(30, 40))
    change("they recover", come=range(30, 40))

    wait("the instances that have left are removed", lambda: len(gale.get("nodes")["nodes"]) == len(running), 300)
    time.sleep(2)

    def written() -> tuple[int, int, int]:
        def lines(*logs: str) -> int:
            return sum(len((lab.logs / f"{log}.log").read_text().splitlines()) for log in logs)

        return gale.get("status")["raft"]["commit_index"], lines("lb-1", "lb-2", "lb-3"), lines("haproxy-4")

    lab.say(f"nothing changes for {QUIET} s")
    before = written()
    time.sleep(QUIET)
    entries, own, other = (after - earlier for after, earlier in zip(written(), before))
    report.figure(f"{QUIET} s without a change: entries in the replicated log", {gale.name: entries})
    report.figure(f"{QUIET} s without a change: lines logged", {gale.name: own, haproxy.name: other})
    report.require("the log is quiet while nothing changes", entries == 0 and own == 0)
    report.require("every healthy instance stays in the ring", in_use(gale, set(map(endpoint, running))))


SESSIONS = (nginx.fetch,)
