"""HTTPS servers in place of API servers, for the commands of the page. e2e/kubernetes runs the same service with real ones."""

import contextlib
import http.client
import ssl
from collections.abc import Iterator

from clients import once
from harness.processes import call
from lab import SERVERS, Lab
from scenarios import nginx


def start_servers(lab: Lab) -> None:
    key, certificate = lab.data / "api.key", lab.data / "api.pem"
    call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api", "-keyout", key, "-out", certificate)
    server = f"listen 6443 ssl; ssl_certificate {certificate}; ssl_certificate_key {key}; location = /readyz {{ return 200 ok; }}"
    for n in SERVERS:
        nginx.start_server(lab, n, server)


def watch(address: str) -> Iterator[str]:
    tls = ssl.create_default_context()
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    with contextlib.closing(http.client.HTTPSConnection(address, 6443, timeout=10, context=tls)) as connection:
        while True:
            connection.request("GET", "/readyz")
            yield connection.getresponse().read().decode()


SESSIONS = (watch, once(watch))
