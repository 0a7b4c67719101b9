#!/usr/bin/python3
"""Stands in for a tunnel device on a node without gale-node, because some kernels have no ipip module.

It receives IPv4 in IPv4, and delivers the inner packets for ADDRESS to this host.

    decapsulate.py ADDRESS
"""

import socket
import sys

SO_RCVBUFFORCE = 33


def serve(address):
    outer = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_IPIP)
    # A flood must not displace the packets of clients here.
    outer.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    inner = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
    print("ready", flush=True)
    while True:
        packet = outer.recv(65535)
        packet = packet[4 * (packet[0] & 15):]
        if packet[16:20] == socket.inet_aton(address):
            inner.sendto(packet, (address, 0))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    serve(sys.argv[1])
