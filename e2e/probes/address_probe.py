#!/usr/bin/python3
"""address_probe.py INTERFACE ADDRESS... : asks every 50 ms who has each address, and prints "ADDRESS MAC" for each answer, and an empty
line before the next question.

By ARP, or for IPv6 by neighbour solicitations. The requests have a MAC address of their own, so that this machine's kernel ignores the
answers. It would learn from them where an address is now, which it is to learn from the announcements.
"""
import select
import socket
import struct
import sys
import time

INTERVAL = 0.05
ARP, IPV6 = 0x0806, 0x86DD
MAC = bytes.fromhex("0267616c6501")
LINK_LOCAL = bytes.fromhex("fe80000000000000") + bytes(2) + MAC
ICMPV6, SOLICITATION, ADVERTISEMENT = 58, 135, 136


def checksum(data):
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


def arp_request(address):
    return b"\xff" * 6 + MAC + ARP.to_bytes(2, "big") + bytes.fromhex("0001080006040001") + MAC + bytes(4) + bytes(6) + address


def solicitation(address):
    group = bytes.fromhex("ff0200000000000000000001ff") + address[13:]
    body = struct.pack("!BBHI", SOLICITATION, 0, 0, 0) + address + b"\1\1" + MAC
    pseudo = LINK_LOCAL + group + struct.pack("!II", len(body), ICMPV6)
    body = body[:2] + checksum(pseudo + body).to_bytes(2, "big") + body[4:]
    header = struct.pack("!IHBB", 6 << 28, len(body), ICMPV6, 255) + LINK_LOCAL + group
    return b"\x33\x33" + group[12:] + MAC + IPV6.to_bytes(2, "big") + header + body


def answer(frame):
    """The address and MAC that a frame names, if it is an answer."""
    kind = int.from_bytes(frame[12:14], "big")
    if frame[:6] != MAC:
        return None, None
    if kind == ARP and frame[20:22] == b"\x00\x02":
        return socket.inet_ntoa(frame[28:32]), frame[22:28]
    if kind == IPV6 and frame[20] == ICMPV6 and frame[54] == ADVERTISEMENT:
        return socket.inet_ntop(socket.AF_INET6, frame[62:78]), frame[6:12]
    return None, None


def main(interface, addresses):
    links = []
    for kind in ARP, IPV6:
        link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(kind))
        link.bind((interface, kind))
        links.append(link)
    requests = [
        solicitation(socket.inet_pton(socket.AF_INET6, address)) if ":" in address else arp_request(socket.inet_aton(address))
        for address in addresses
    ]
    due = time.monotonic()
    while True:
        for request in requests:
            links[0].send(request)
        due = max(due + INTERVAL, time.monotonic())
        while (left := due - time.monotonic()) > 0:
            for link in select.select(links, [], [], left)[0]:
                address, owner = answer(link.recv(2048))
                if address in addresses:
                    print(address, owner.hex(":"), flush=True)
        print(flush=True)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
