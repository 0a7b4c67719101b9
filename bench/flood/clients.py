"""Clients of the kernel's TCP. Each has an address of its own, connects once, and waits for the answer to one request."""

import asyncio
import itertools
import math
import time

from network import ADDRESS, PORT

PER_SECOND, PATIENCE = 100, 5
hosts = itertools.cycle(range(2, 65000))


async def request(source):
    reader, writer = await asyncio.open_connection(ADDRESS, PORT, local_addr=(source, 0))
    try:
        writer.write(b"GET / HTTP/1.1\r\nHost: bench\r\n\r\n")
        await reader.readuntil(b"node-")
    finally:
        writer.close()


async def client(group, pause):
    await asyncio.sleep(pause)
    host, start = next(hosts), time.monotonic()
    try:
        await asyncio.wait_for(request(f"10.{group}.{host // 256}.{host % 256}"), PATIENCE)
    except asyncio.TimeoutError:
        return math.inf
    except (ConnectionError, asyncio.IncompleteReadError):
        return None
    return time.monotonic() - start


async def all_clients(groups, count):
    return await asyncio.gather(*(asyncio.gather(*(client(group, n / PER_SECOND) for n in range(count))) for group in range(groups)))


def run(network, count):
    """Returns for each round trip the seconds of each client: infinite if it has given up, and None if it was reset."""
    with network.inside("far"):
        return dict(zip(network.round_trips, asyncio.run(all_clients(len(network.round_trips), count))))
