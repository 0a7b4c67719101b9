#!/usr/bin/python3
"""A name server for the end-to-end tests: each name has the IPv4 addresses in a file, for a second.

    name_server.py ADDRESS FILE [NAME]

FILE has an address a line, and is read again for each query. With NAME, no other name has addresses. SIGTERM ends it.
"""

import ipaddress
import socket
import sys

PORT = 53
A = 1
RESPONSE = 0x8180
QUESTION_REST = 5  # the end of the name, type and class
OWNER = b"\xc0\x0c"  # a pointer to the name in the question


def answer(query, addresses, name):
    end = 12
    labels = []
    while query[end]:
        labels.append(query[end + 1:end + 1 + query[end]].decode())
        end += query[end] + 1
    if name not in (None, ".".join(labels)):
        addresses = []
    kind = int.from_bytes(query[end + 1:end + 3])
    records = [OWNER + bytes([0, A, 0, 1, 0, 0, 0, 1, 0, 4]) + a.packed for a in addresses if kind == A]
    header = query[:2] + RESPONSE.to_bytes(2) + bytes([0, 1, 0, len(records), 0, 0, 0, 0])
    return header + query[12:end + QUESTION_REST] + b"".join(records)


def serve(address, path, name=None):
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((address, PORT))
    while True:
        query, client = server.recvfrom(512)
        with open(path, encoding="ascii") as file:
            server.sendto(answer(query, [ipaddress.IPv4Address(line.strip()) for line in file], name), client)


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    serve(*sys.argv[1:])
