#!/usr/bin/python3
"""A name server for the end-to-end tests: each name has the IPv4 addresses in a file, for a second.

    name_server.py ADDRESS FILE

FILE has an address a line, and is read again for each query. SIGTERM ends it.
"""

import ipaddress
import socket
import sys

PORT = 53
A = 1
RESPONSE = 0x8180
QUESTION_REST = 5  # the end of the name, type and class
OWNER = b"\xc0\x0c"  # a pointer to the name in the question


def answer(query, addresses):
    end = 12
    while query[end]:
        end += query[end] + 1
    kind = int.from_bytes(query[end + 1:end + 3])
    records = [OWNER + bytes([0, A, 0, 1, 0, 0, 0, 1, 0, 4]) + a.packed for a in addresses if kind == A]
    header = query[:2] + RESPONSE.to_bytes(2) + bytes([0, 1, 0, len(records), 0, 0, 0, 0])
    return header + query[12:end + QUESTION_REST] + b"".join(records)


def serve(address, path):
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((address, PORT))
    while True:
        query, client = server.recvfrom(512)
        with open(path, encoding="ascii") as file:
            server.sendto(answer(query, [ipaddress.IPv4Address(line.strip()) for line in file]), client)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    serve(sys.argv[1], sys.argv[2])
