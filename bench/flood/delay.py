"""delay.py NAMESPACE MS...: a slow cable between the TUN devices "near" here and "far" there. Not every kernel has netem.

Clients in 10.0.0.0/16 have the first round trip, those in 10.1.0.0/16 the second one, and so on.
"""

import fcntl
import heapq
import os
import select
import struct
import sys
import time

from harness import namespaces

TUNSETIFF, TUN_WITHOUT_HEADER = 0x400454ca, 0x1001
SOURCE_AT, DESTINATION_AT = 12, 16


def attach(name):
    end = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH22x", name, TUN_WITHOUT_HEADER))
    return end


def main():
    delays = [int(ms) / 2000 for ms in sys.argv[2:]]
    near = attach(b"near")
    namespaces.enter(sys.argv[1])
    far = attach(b"far")
    queue = []
    while True:
        pause = max(0, queue[0][0] - time.monotonic()) if queue else None
        for end in select.select([near, far], [], [], pause)[0]:
            packet = os.read(end, 2048)
            other, client_at = (near, SOURCE_AT) if end == far else (far, DESTINATION_AT)
            if packet[0] >> 4 == 4:
                heapq.heappush(queue, (time.monotonic() + delays[packet[client_at + 1]], other, packet))
        while queue and queue[0][0] <= time.monotonic():
            _, end, packet = heapq.heappop(queue)
            os.write(end, packet)


main()
