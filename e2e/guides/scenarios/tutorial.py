"""The tutorial's web servers, which run on the machines of the replicas. Only upgrade.py uses them."""

import contextlib
import http.client
from collections.abc import Iterator

from clients import once
from harness import ROOT
from lab import Lab

PORT = 8080


def start_servers(lab: Lab) -> None:
    for n in (1, 2, 3):
        lab.start(f"lb-{n}", f"demo-{n}", ROOT / "e2e/servers/http_node.py", f"demo-{n}", "", PORT)


def browse(address: str) -> Iterator[str]:
    with contextlib.closing(http.client.HTTPConnection(address, PORT, timeout=10)) as connection:
        while True:
            connection.request("GET", "/")
            yield connection.getresponse().read().decode()


SESSIONS = (browse, once(browse))
