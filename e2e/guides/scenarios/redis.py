"""Redis with Sentinel and a password: the primary changes under connected writers."""

import time
from collections.abc import Iterator
from typing import Any

import redis
from balancers import Gale, HAProxy
from clients import FAILED, Clients, once
from harness.checks import wait
from lab import SERVERS, Lab, node
from report import Report
from shared import SharedGale, compare

PORT, SENTINEL_PORT = 6379, 26379
PASSWORD = "example-password"
SERVER = """
bind {address}
dir {data}
save ""
requirepass {password}
masterauth {password}
repl-diskless-sync-delay 0
"""
SENTINEL = """
bind {address}
protected-mode no
dir {data}
sentinel monitor guide {primary} 6379 2
sentinel auth-pass guide {password}
sentinel down-after-milliseconds guide 5000
"""


def ask(n: int, *command: object, port: int = PORT) -> Any:
    try:
        with redis.Redis(node(n), port, password=PASSWORD if port == PORT else None, decode_responses=True, socket_timeout=10) as server:
            return server.execute_command(*command)
    except redis.RedisError as error:
        raise OSError(repr(error)) from error


def write(address: str) -> Iterator[str]:
    with redis.Redis(address, PORT, password=PASSWORD, decode_responses=True, socket_connect_timeout=2) as server:
        while True:
            try:
                # The library can connect again unnoticed, so each write asks where it went.
                yield server.pipeline(transaction=False).incr("written").config_get("bind").execute()[1]["bind"]
            except redis.ReadOnlyError:
                yield "READONLY"


def primaries() -> list[int]:
    return [n for n in SERVERS if ask(n, "ROLE")[0] == "master"]


def start_servers(lab: Lab) -> None:
    lab.install("/etc/gale-lb/secrets/redis", f"{PASSWORD}\n")
    for n in SERVERS:
        text = SERVER.format(address=node(n), data=lab.directory(f"redis-{n}"), password=PASSWORD)
        follows = f"replicaof {node(1)} {PORT}\n" if n != 1 else ""
        lab.start(f"node-{n}", f"redis-{n}", "redis-server", lab.install(f"redis-{n}.conf", text + follows))
    wait("two servers follow the first", lambda: all(ask(n, "ROLE")[3] == "connected" for n in (2, 3)))


def sentinels_are_ready() -> bool:
    views = [ask(n, "SENTINEL", "MASTER", "guide", port=SENTINEL_PORT) for n in SERVERS]
    fields = [dict(zip(view[::2], view[1::2])) for view in views]
    return all((each["num-slaves"], each["num-other-sentinels"], each["flags"]) == ("2", "2", "master") for each in fields)


def start_with_sentinels(lab: Lab) -> int:
    """Returns the primary."""
    start_servers(lab)
    for n in SERVERS:
        text = SENTINEL.format(address=node(n), data=lab.data / f"redis-{n}", primary=node(1), password=PASSWORD)
        lab.start(f"node-{n}", f"sentinel-{n}", "redis-server", lab.install(f"sentinel-{n}.conf", text), "--sentinel")
    wait("the Sentinels know each other and all servers", sentinels_are_ready)
    return 1


def start(gale: Gale) -> None:
    gale.start()
    gale.wait_for(PORT, node(1))


def run_shared(lab: Lab, gale: SharedGale, report: Report) -> None:
    compare(gale, report, PORT, start_with_sentinels, write)


def run_quickly(lab: Lab, gale: Gale, report: Report) -> None:
    start_servers(lab)
    start(gale)
    writers = Clients(gale, write)
    writers.wait_for(node(1))
    with redis.Redis(node(1), PORT, password=PASSWORD, single_connection_client=True) as operator:
        began = lab.say("the primary is full")
        operator.config_set("maxclients", 1)
        gale.wait_for_finding("server_full", "redis-1")
        report.require("its writers keep their connections", writers.answers() == {node(1)} and not writers.times([FAILED], began))
        lab.say("it hands over, and keeps its connections")
        operator.execute_command("FAILOVER", "TO", node(2), PORT)
        if gale.service(PORT)["scheduler"] != "first":
            # As in an imported file. Several servers may then be in use, so a full one stays until it answers a check.
            operator.config_set("maxclients", 100)
        writers.wait_for(node(2))
        operator.config_set("maxclients", 100)
    report.require("all writers move to the new primary", primaries() == [2])


def run(lab: Lab, gale: Gale, report: Report) -> None:
    start_with_sentinels(lab)
    start(gale)
    haproxy = HAProxy(lab, "redis")
    haproxy.start()
    haproxy.wait_for(PORT, node(1))
    writers = [Clients(balancer, write) for balancer in (gale, haproxy)]
    for clients in writers:
        clients.wait_for(node(1))

    for event in ("Sentinel fails over", "the primary dies"):
        wait("the Sentinels know each other and all servers", sentinels_are_ready)
        former = primaries()[0]
        began = lab.say(event)
        if event == "Sentinel fails over":
            wait("Sentinel accepts the command", lambda: ask(1, "SENTINEL", "FAILOVER", "guide", port=SENTINEL_PORT))
            wait("the former primary is demoted", lambda: ask(former, "ROLE")[0] == "slave")
        else:
            lab.power_off(former)
        primary = wait("there is a new primary", lambda: [n for n in SERVERS if n != former and ask(n, "ROLE")[0] == "master"])[0]
        for balancer in (gale, haproxy):
            balancer.wait_for(PORT, node(primary))
        time.sleep(5)
        refused = {clients.name: clients.times(["READONLY"], began) for clients in writers}
        spans = {name: times[-1] - times[0] if times else 0.0 for name, times in refused.items()}
        report.figure(f"{event}: READONLY for, s", spans)
        report.figure(f"{event}: writers pause, s", {each.name: each.longest_pause(map(node, SERVERS), began) for each in writers})
        report.require(f"{event}: all writers are on the new primary", writers[0].answers() == {node(primary)})
        report.require(f"{event}: READONLY only until the check notices", spans[gale.name] <= gale.time_to_notice(PORT))


SESSIONS = (write, once(write))
