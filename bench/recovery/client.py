"""client.py FILE NAME=ADDRESS:PORT...: opens connections to each service at a fixed rate, whatever became of the earlier ones.

Each connection asks for one page. After SIGTERM, the client waits for the open connections, and writes all of them to FILE as JSON.
"""

import collections
import dataclasses
import errno
import gc
import json
import pathlib
import select
import signal
import socket
import sys
import time

from recovery.figures import ANSWERED, RATE, TIMEOUT, Connection

LONGEST_RUN = 120  # in seconds, in case no signal comes
READY = "ready"


@dataclasses.dataclass
class Request:
    service: str
    socket: socket.socket
    begun: float
    connected: float | None = None
    answer: bytes = b""

    @property
    def is_open(self) -> bool:
        return self.socket.fileno() >= 0


class Client:
    def __init__(self, services: dict[str, tuple[str, int]]) -> None:
        self.services = services
        self.poll = select.epoll()
        self.open: dict[int, Request] = {}
        self.by_age: collections.deque[Request] = collections.deque()
        self.connections: dict[str, list[Connection]] = {name: [] for name in services}
        self.stall = 0.0  # the longest delay of this process; such a delay makes connections look slow
        self.end = time.monotonic() + LONGEST_RUN

    def stop(self, *_: object) -> None:
        self.end = time.monotonic()

    def run(self) -> None:
        due = time.monotonic()
        while due < self.end or self.open:
            if (late := time.monotonic() - due) >= 0:
                self.stall = max(self.stall, late)
                for name in self.services if due < self.end else ():
                    self.begin(name)
                due += 1 / RATE
            for descriptor, _ in self.poll.poll(max(0, due - time.monotonic())):
                self.advance(self.open[descriptor])
            self.expire()

    def begin(self, service: str) -> None:
        address = self.services[service]
        family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET
        request = Request(service, socket.socket(family, socket.SOCK_STREAM | socket.SOCK_NONBLOCK), time.monotonic())
        self.open[request.socket.fileno()] = request
        self.by_age.append(request)
        error = request.socket.connect_ex(address)
        if error in (0, errno.EINPROGRESS):
            self.poll.register(request.socket, select.EPOLLOUT)
            self.advance(request)  # on a veth, the handshake is mostly over by now
        else:
            self.finish(request, errno.errorcode[error])

    def advance(self, request: Request) -> None:
        try:
            if request.connected is None:
                request.socket.send(b"GET / HTTP/1.0\r\n\r\n")
                request.connected = time.monotonic()
                self.poll.modify(request.socket, select.EPOLLIN)
                return
            while part := request.socket.recv(4096):
                request.answer += part
            self.finish(request, ANSWERED if request.answer[9:12] == b"200" else "no page")
        except BlockingIOError:
            return  # epoll reports when there is more
        except OSError as error:
            if request.connected is None and isinstance(error, (ConnectionResetError, BrokenPipeError)):
                request.connected = time.monotonic()  # a refused SYN has another error
            self.finish(request, errno.errorcode[error.errno or 0])

    def expire(self) -> None:
        while self.by_age and (not self.by_age[0].is_open or time.monotonic() - self.by_age[0].begun > TIMEOUT):
            if (request := self.by_age.popleft()).is_open:
                self.finish(request, "timeout")

    def finish(self, request: Request, result: str) -> None:
        del self.open[request.socket.fileno()]
        request.socket.close()
        self.connections[request.service].append(Connection(request.begun, request.connected, time.monotonic(), result))


def main() -> None:
    services = {}
    for word in sys.argv[2:]:
        name, _, place = word.partition("=")
        address, _, port = place.rpartition(":")
        services[name] = address, int(port)
    client = Client(services)
    signal.signal(signal.SIGTERM, client.stop)
    gc.disable()  # a collection would stall the client
    print(READY, flush=True)
    client.run()
    pathlib.Path(sys.argv[1]).write_text(json.dumps({"stall": client.stall, "connections": client.connections}))


if __name__ == "__main__":
    main()
