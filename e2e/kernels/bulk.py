#!/usr/bin/python3
"""Moves bulk traffic through a service and compares what comes back: by TCP up and down, and a tenth of it by UDP in datagrams
that the node sends back.

    bulk.py ADDRESS NODE BYTES [tcp]

NODE is the name of the node that has to answer: http_node.py and udp_node.py run there, on port 8080. With tcp, no datagrams are sent.
"""

import http.client
import socket
import sys
import time

PORT = 8080
SECONDS = 60
MTU = 1500
UNDER_WAY = 16
PART = 1_000_000


def upload(address, node, size):
    return all(ask(address, [("POST", f"/take/{PART}", b"u" * PART)] * (size // PART), node + b"\n"))


def download(address, node, size):
    return all(ask(address, [("GET", f"/bytes/{PART}", None)] * (size // PART), (node * PART)[:PART]))


def ask(address, requests, expected):
    """One connection for all requests: whether each answer is the expected one."""
    web = http.client.HTTPConnection(address, PORT, timeout=SECONDS)
    for method, path, body in requests:
        web.request(method, path, body=body)
        yield web.getresponse().read() == expected


def datagrams(address, node, size):
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as asking:
        asking.settimeout(SECONDS)
        asking.connect((address, PORT))
        length = MTU - (48 if ":" in address else 28) - len(node + b" ")  # The answers fill the MTU.
        for first in range(0, size // length, UNDER_WAY):
            sent = [(b"%d " % (first + number)).ljust(length, b"d") for number in range(UNDER_WAY)]
            for datagram in sent:
                asking.send(datagram)
            if {asking.recv(65535) for _ in sent} != {node + b" " + datagram for datagram in sent}:
                return False
    return True


def main(address, node, size, has_udp):
    for way, size in [(upload, size), (download, size)] + [(datagrams, size // 10)] * has_udp:
        start = time.monotonic()
        if not way(address, node, size):
            sys.exit(f"{address}: {way.__name__} of {size} bytes: another answer than expected")
        print(f"{address}: {way.__name__} of {size} bytes in {time.monotonic() - start:.1f} s", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 4 or sys.argv[4:] not in ([], ["tcp"]):
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2].encode(), int(sys.argv[3]), has_udp=not sys.argv[4:])
