#!/usr/bin/python3
"""Makes the REST API of replicas reachable outside their network namespaces, for a browser.

    api_relay.py ADDRESS:PORT REPLICA...

A replica is the name of its namespace, or the port of its API on this loopback interface.
Prints the URL on which it listens: another port if this one is in use. A connection goes to the replica that took the one
before. If that replica does not answer, the next one gets it. Replicas see a caller on loopback, so whoever reaches the URL
may read everything, and without a cluster key also change it. SIGTERM ends it.
"""

import asyncio
import errno
import pathlib
import socket
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from harness.namespaces import inside  # noqa: E402

API = ("127.0.0.1", 5555)


def socket_in(namespace):
    with inside(namespace):
        made = socket.socket()
    made.setblocking(False)
    return made


async def connect_to(replica):
    if replica.isdigit():
        return await asyncio.open_connection(API[0], int(replica))
    made = socket_in(replica)
    await asyncio.get_running_loop().sock_connect(made, API)
    return await asyncio.open_connection(sock=made)


async def connect(replicas):
    """Connects to a replica, and moves those that do not answer to the end of the list."""
    for replica in list(replicas):
        try:
            return await asyncio.wait_for(connect_to(replica), 1)
        except (OSError, asyncio.TimeoutError):
            if replicas[0] == replica:  # another connection may have moved it
                replicas.append(replicas.pop(0))
    return None


async def copy(reader, writer):
    try:
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    writer.close()


async def serve(address, port, replicas):
    async def relay(reader, writer):
        replica = await connect(replicas)
        if replica is None:
            writer.close()
            return
        await asyncio.gather(copy(reader, replica[1]), copy(replica[0], writer))

    try:
        server = await asyncio.start_server(relay, address, port)
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        server = await asyncio.start_server(relay, address, 0)
    print(f"http://{address}:{server.sockets[0].getsockname()[1]}/", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    if len(sys.argv) < 3 or ":" not in sys.argv[1]:
        sys.exit(__doc__)
    host, _, number = sys.argv[1].rpartition(":")
    asyncio.run(serve(host, int(number), sys.argv[2:]))
