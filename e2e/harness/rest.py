"""A client of HTTP APIs, such as those of GaleLB and Kubernetes. It can call from another network namespace."""

import contextlib
import dataclasses
import http.client
import json
import pathlib
import ssl
from collections.abc import Iterator
from typing import Any

from harness import namespaces

Json = Any
JSON = "application/json"


class Refused(OSError):
    """The response has the status of an error."""

    def __init__(self, request: str, status: int, body: str) -> None:
        super().__init__(f"{request}: {status} {body[:400]}")
        self.status, self.body = status, body


@dataclasses.dataclass(frozen=True)
class Api:
    namespace: str | None  # of the caller; None stands for that of the calling thread
    address: str
    port: int
    token: str | None = None
    authority: pathlib.Path | None = None  # the certificate to trust; without one, the client uses no TLS
    timeout: float = 30

    @contextlib.contextmanager
    def open(self, method: str, path: str, body: Json = None, content_type: str = JSON) -> Iterator[http.client.HTTPResponse]:
        headers = {"Content-Type": content_type}
        if self.token is not None:
            headers["Authorization"] = f"Bearer {self.token}"
        with contextlib.closing(Connection(self)) as connection:
            try:
                connection.request(method, path, body if body is None or isinstance(body, str) else json.dumps(body), headers)
                response = connection.getresponse()
                if response.status >= 400:
                    raise Refused(f"{method} {path}", response.status, response.read().decode())
                yield response
            except http.client.HTTPException as error:
                raise OSError(f"{method} {path}: {error!r}") from error

    def send(self, method: str, path: str, body: Json = None, content_type: str = JSON) -> Json:
        with self.open(method, path, body, content_type) as response:
            text = response.read().decode()
            return json.loads(text) if "json" in response.getheader("Content-Type", "") else text

    def get(self, path: str) -> Json:
        return self.send("GET", path)

    def patch(self, path: str, change: Json) -> Json:
        return self.send("PATCH", path, change, "application/merge-patch+json")

    def status_of(self, method: str, path: str, body: Json = None) -> int:
        try:
            with self.open(method, path, body) as response:
                return response.status
        except Refused as refusal:
            return refusal.status


class Connection(http.client.HTTPConnection):
    """A connection to an API, which can serve many requests. It opens with the first one."""

    def __init__(self, api: Api) -> None:
        super().__init__(api.address, api.port, timeout=api.timeout)
        self.api = api

    def connect(self) -> None:
        with namespaces.inside(self.api.namespace) if self.api.namespace else contextlib.nullcontext():
            super().connect()
        if self.api.authority:
            self.sock = ssl.create_default_context(cafile=self.api.authority).wrap_socket(self.sock, server_hostname=self.api.address)


def request(address: str, port: int, path: str, method: str = "GET", body: str | None = None) -> tuple[int, str]:
    """Calls a server from the namespace of this thread. Returns the status and the body, also those of an error."""
    try:
        with Api(None, address, port, timeout=10).open(method, path, body) as response:
            return response.status, response.read().decode()
    except Refused as refusal:
        return refusal.status, refusal.body
