"""MariaDB with Galera: the writer dies and returns, a balancer loses its link to the writer, and a replica is cut off from the others."""

import contextlib
import itertools
import time
import uuid
from collections.abc import Iterator
from typing import Any

import pymysql
from balancers import Balancer, Gale, HAProxy
from clients import FAILED, Clients
from harness.checks import wait
from harness.processes import call
from lab import NOBODY, SERVERS, Lab, node
from report import Report
from shared import SharedGale, compare

PORT = 3306
NAMES = [f"db-{n}" for n in SERVERS]
SERVER = """
[mariadbd]
datadir = {data}/data
socket = {data}/socket
tmpdir = {data}
bind_address = {address}
innodb_log_file_size = 8M
binlog_format = ROW
# The run is short. Checks that count as errors must still get an address blocked, and only addresses with names can be.
max_connect_errors = 10
performance_schema = ON
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = gcache.size=16M
wsrep_cluster_address = gcomm://{cluster}
wsrep_node_address = {address}
wsrep_node_name = db-{n}
wsrep_sst_donor = db-3,
"""
SCHEMA = (
    "CREATE DATABASE app", "CREATE TABLE app.written (id char(32) PRIMARY KEY)", "CREATE USER app IDENTIFIED BY 'example-password'",
    "GRANT ALL ON app.* TO app", "CREATE USER 'balancer'@'10.98.2.%'")


def ask(lab: Lab, n: int, statement: str) -> Any:
    try:
        with pymysql.connect(unix_socket=f"{lab.data}/db-{n}/socket", user="root") as connection, connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall()
    except pymysql.MySQLError as error:
        raise OSError(repr(error)) from error


def write(address: str) -> Iterator[str]:
    """Has no timeout for statements: the balancer must end a connection to a dead machine."""
    with pymysql.connect(host=address, user="app", password="example-password", autocommit=True, connect_timeout=2) as connection:
        while True:
            with connection.cursor() as cursor:
                cursor.execute("INSERT INTO app.written VALUES (%s) RETURNING @@wsrep_node_name", [uuid.uuid4().hex])
                yield cursor.fetchall()[0][0]


def write_once(address: str) -> Iterator[str]:
    return itertools.islice(write(address), 1)


def start_server(lab: Lab, n: int, *options: str) -> None:
    text = SERVER.format(n=n, data=lab.directory_of_nobody(f"db-{n}"), address=node(n), cluster=",".join(map(node, SERVERS)))
    defaults = f"--defaults-file={lab.install(f'db-{n}.cnf', text)}"
    if "--wsrep-new-cluster" in options:
        call(*NOBODY, "mariadb-install-db", defaults, "--skip-test-db", "--auth-root-authentication-method=normal")
    else:
        lab.directory_of_nobody(f"db-{n}/data")
    lab.start(f"node-{n}", f"db-{n}", *NOBODY, "mariadbd", defaults, *options)
    wait(f"db-{n} is in the cluster", lambda: ask(lab, n, "SHOW STATUS LIKE 'wsrep_local_state_comment'")[0][1] == "Synced", 300)


def wait_until_routable(gale: Gale) -> None:
    wait("all servers are routable", lambda: gale.get("status")["nodes"]["routable"] == len(SERVERS))


def two_writers(groups: list[Clients], begin: float) -> float:
    """Returns for how long several servers had working connections. A connection works from its first write to its last."""
    changes: list[tuple[float, int, str]] = []
    for client in itertools.chain(*groups):
        written = (sample for sample in client.since(begin) if sample.answer != FAILED)
        for _, group in itertools.groupby(written, lambda sample: sample.connection):
            samples = list(group)
            changes += [(samples[0].at, 1, samples[0].answer), (samples[-1].at, -1, samples[0].answer)]
    connections, total, before = dict.fromkeys(NAMES, 0), 0.0, begin
    for at, change, name in sorted(changes):
        if sum(count > 0 for count in connections.values()) > 1:
            total += at - before
        connections[name] += change
        before = at
    return total


def start_servers(lab: Lab) -> int:
    """Returns the first writer."""
    start_server(lab, 1, "--wsrep-new-cluster")
    for statement in SCHEMA:
        ask(lab, 1, statement)
    start_server(lab, 2)
    start_server(lab, 3)
    return 1


def run_shared(lab: Lab, gale: SharedGale, report: Report) -> None:
    compare(gale, report, PORT, start_servers, write)


def start_clients(balancer: Balancer) -> list[Clients]:
    """Each machine has a client that keeps its connection, and one that connects for each write."""
    groups = [Clients(balancer, session, len(balancer.machines), pause) for session, pause in ((write, 0.05), (write_once, 0.3))]
    for clients in groups:
        clients.wait_for("db-1")
    return groups


def run(lab: Lab, gale: Gale, report: Report) -> None:
    start_servers(lab)
    gale.start()
    wait_until_routable(gale)
    held, renewed = start_clients(gale)

    held_since = lab.say("the writer is full")
    with pymysql.connect(unix_socket=f"{lab.data}/db-1/socket", user="root") as operator, operator.cursor() as cursor:
        cursor.execute("SET GLOBAL max_connections = 10")
        with contextlib.ExitStack() as idle:
            # For several seconds, because the clients that connect for each write occupy slots only for a moment.
            for _ in range(50):
                time.sleep(0.1)
                with contextlib.suppress(pymysql.MySQLError):
                    idle.enter_context(pymysql.connect(host=node(1), user="app", password="example-password"))
            gale.wait_for_finding("server_full", "db-1")
        cursor.execute("SET GLOBAL max_connections = 151")
    report.require("the writer is full: its sessions go on", held.answers() == {"db-1"} and not held.times([FAILED], held_since))
    renewed.wait_for("db-1")

    # HAProxy starts only now: it leaves a full writer, and the next event must hit the writers of both.
    haproxy = HAProxy(lab, "galera", machines=(4, 5))
    haproxy.start()
    sides = {gale.name: [held, renewed], haproxy.name: start_clients(haproxy)}

    def record(event: str, began: float, writer: str, names: tuple[str, ...] = (gale.name, haproxy.name)) -> None:
        used = {name: sorted(set().union(*(clients.answers() for clients in sides[name])) - {FAILED}) for name in names}
        report.figure(f"{event}: writers afterwards", {name: ", ".join(servers) for name, servers in used.items()})
        report.figure(f"{event}: two had connections for, s", {name: two_writers(sides[name], began) for name in names})
        report.require(f"{event}: all replicas use {writer}", used[gale.name] == [writer])

    began = lab.say("the writer's machine dies")
    lab.power_off(1)
    for clients in itertools.chain(*sides.values()):
        clients.wait_for("db-2", "db-3")
    report.figure("the writer dies: writers pause, s", {name: groups[0].longest_pause(NAMES, began) for name, groups in sides.items()})
    record("the writer dies", began, "db-2")

    began = lab.say("it returns")
    lab.power_on(1)
    start_server(lab, 1)
    wait_until_routable(gale)
    haproxy.wait_for(PORT, node(1))
    time.sleep(5)
    record("it returns", began, "db-2")
    report.require("no write returns to db-1", not held.times(["db-1"], began) and not renewed.times(["db-1"], began))

    began = lab.say("one machine of each balancer loses its link to the writer for 20 s")
    gale.expected_findings.add("node_unreached")
    lab.drop("node-2", f"ip saddr {{ {gale.private[-1]}, {haproxy.private[-1]} }}")
    time.sleep(20)
    record("a link is lost", began, "db-2")
    lab.repair("node-2")
    for clients in itertools.chain(*sides.values()):
        clients.wait_for(*NAMES)
    repaired = time.monotonic()
    time.sleep(5)
    record("the link is back", repaired, "db-2")
    report.require("no replica ever chose another writer", two_writers([held, renewed], began) == 0)

    began = lab.say("a replica is cut off from the others for 20 s, and the writer is drained")
    lab.drop("lb-3", "ip saddr { 10.98.2.1, 10.98.2.2 }")
    wait("the other replicas have a leader", lambda: gale.get("status")["raft"]["leader_address"] in ("10.98.2.1:9090", "10.98.2.2:9090"))
    gale.galectl("node", "drain", next(n["id"] for n in gale.get("nodes")["nodes"] if n["address"] == node(2)))
    time.sleep(max(0, began + 20 - time.monotonic()))
    for kind, clients in (("new", renewed), ("open", held)):
        last = max((sample.at for sample in clients[-1].since(began) if sample.answer == "db-2"), default=began)
        report.figure(f"a replica is cut off for 20 s: its {kind} connections reach the former writer for, s", {gale.name: last - began})
    lab.repair("lb-3")
    for clients in (held, renewed):
        clients.wait_for("db-1", "db-3")
    record("a replica was cut off", began, "db-1", (gale.name,))

    hosts = [row for n in SERVERS for row in ask(lab, n, "SELECT ip, count_host_blocked_errors FROM performance_schema.host_cache")]
    blocked = {each.name: len({ip for ip, errors in hosts if errors and ip in each.private}) for each in (gale, haproxy)}
    report.figure("blocked addresses", blocked)
    report.require("the servers know all replicas, and block none", set(gale.private) <= {ip for ip, _ in hosts} and not blocked[gale.name])


SESSIONS = (write, write_once)
