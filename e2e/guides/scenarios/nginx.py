"""nginx with a maintenance page: a rolling graceful restart under downloads of a minute, and then all servers fail."""

import concurrent.futures
import http.client
import random
import signal
import time
from collections.abc import Iterator

from balancers import Balancer, Gale, HAProxy
from clients import FAILED, Clients
from harness.checks import Failed, wait
from harness.processes import Process
from harness.rest import request
from lab import AUXILIARY, SERVERS, Lab, node
from report import Report

PORT = 80
FILE = random.Random(1).randbytes(60 * 20_000)  # a minute at limit_rate
NGINX = """
daemon off;
pid {data}/pid;
error_log stderr;
events {{ }}
http {{
    access_log off;
    client_body_temp_path {data}; proxy_temp_path {data}; fastcgi_temp_path {data}; uwsgi_temp_path {data}; scgi_temp_path {data};
    server {{ {server} }}
}}
"""
WEB = """
listen 80;
add_header X-Server web-{n};
location = /health {{ if (-f {data}/drain) {{ return 404; }} return 200; }}
location = /file {{ root {root}; limit_rate 20000; }}
location / {{ return 200 web-{n}; }}
"""
MAINTENANCE = "listen 80; location = /health { return 200; } location / { return 503 maintenance; }"


def configure(lab: Lab, n: int, server: str) -> str:
    return str(lab.install(f"web-{n}.conf", NGINX.format(data=lab.directory(f"web-{n}"), server=server)))


def start_server(lab: Lab, n: int, server: str) -> Process:
    return lab.start(f"node-{n}", f"web-{n}", "nginx", "-e", "stderr", "-c", configure(lab, n, server))


def start_web_server(lab: Lab, n: int) -> Process:
    return start_server(lab, n, WEB.format(n=n, data=lab.data / f"web-{n}", root=lab.data))


def fetch(address: str) -> Iterator[str]:
    yield request(address, PORT, "/")[1]


def begin_download(lab: Lab, address: str, n: int) -> http.client.HTTPResponse:
    """Connects until it reaches the server n."""
    with lab.as_client():
        for _ in range(100):
            connection = http.client.HTTPConnection(address, PORT, timeout=30)
            connection.request("GET", "/file", headers={"Connection": "close"})
            response = connection.getresponse()
            if response.getheader("X-Server") == f"web-{n}":
                return response
            response.close()
    raise Failed(f"one of 100 connections to {address} reaches web-{n}")


def completes(response: http.client.HTTPResponse) -> bool:
    try:
        with response:
            return response.read() == FILE
    except (OSError, http.client.HTTPException):
        return False


def start_servers(lab: Lab) -> dict[int, Process]:
    (lab.data / "file").write_bytes(FILE)
    servers = {n: start_web_server(lab, n) for n in SERVERS}
    start_server(lab, AUXILIARY, MAINTENANCE)
    return servers


def run(lab: Lab, gale: Gale, report: Report) -> None:
    servers = start_servers(lab)
    haproxy = HAProxy(lab, "nginx")
    haproxy.start()
    gale.start()
    balancers: list[Balancer] = [gale, haproxy]

    def wait_for(*numbers: int) -> None:
        for balancer in balancers:
            balancer.wait_for(PORT, *map(node, numbers))

    wait_for(*SERVERS)
    visitors = [Clients(balancer, fetch, pause=0.1) for balancer in balancers]
    downloads: dict[str, list[concurrent.futures.Future[bool]]] = {balancer.name: [] for balancer in balancers}
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        for n in SERVERS:
            for balancer in balancers:
                for address in (balancer.public * 3)[:3]:
                    downloads[balancer.name].append(pool.submit(completes, begin_download(lab, address, n)))
            lab.say(f"web-{n} asks for a drain, closes its port, finishes its downloads and starts again")
            drain = lab.install(f"web-{n}/drain", "")
            wait_for(*(other for other in SERVERS if other != n))
            time.sleep(1)  # for requests that are on their way
            servers[n].send_signal(signal.SIGQUIT)
            wait(f"web-{n} ends", lambda: servers[n].poll() is not None)
            drain.unlink()
            servers[n] = start_web_server(lab, n)
            wait_for(*SERVERS)
    names = [f"web-{n}" for n in SERVERS]
    failed = {clients.name: len(clients.times([FAILED, "maintenance"], began)) for clients in visitors}
    complete = {name: sum(download.result() for download in each) for name, each in downloads.items()}
    report.figure("restart: requests answered", {clients.name: len(clients.times(names, began)) for clients in visitors})
    report.figure("restart: requests failed", failed)
    report.figure("restart: downloads complete, of 9", complete)
    report.require("no request fails during the restart", failed[gale.name] == 0 and visitors[0].answers() <= set(names))
    report.require("all downloads complete", complete[gale.name] == 9)

    began = lab.say("all servers fail")
    for server in servers.values():
        server.terminate()
    for clients in visitors:
        clients.wait_for("maintenance")
    time.sleep(5)
    pauses = {clients.name: clients.longest_pause([*names, "maintenance"], began) for clients in visitors}
    report.figure("all fail: the page appears after, s", pauses)
    report.require("the maintenance page appears", visitors[0].answers() == {"maintenance"})


SESSIONS = (fetch,)
