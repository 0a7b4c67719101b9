"""PostgreSQL with Patroni: a switchover, and then the primary's machine dies."""

import contextlib
import glob
import time
from collections.abc import Iterator

import psycopg2
import psycopg2.errors
from balancers import Gale, HAProxy
from clients import Clients, once
from harness.checks import wait
from harness.etcd import etcd_options
from harness.processes import call
from harness.rest import request
from lab import AUXILIARY, NOBODY, SERVERS, Lab, node
from report import Report
from shared import SharedGale, compare

WRITE, READ = 5000, 5001
PATRONI = """
scope: guide
name: db-{n}
restapi: {{listen: "{address}:8008", connect_address: "{address}:8008"}}
etcd3: {{hosts: "{etcd}"}}
bootstrap:
  dcs: {{ttl: 30, loop_wait: 10, retry_timeout: 10, postgresql: {{use_pg_rewind: true}}}}
  initdb: [{{encoding: UTF8}}, {{locale: C.UTF-8}}, data-checksums]
postgresql:
  listen: "{address}:5432"
  connect_address: "{address}:5432"
  data_dir: {data}/data
  bin_dir: {programs}
  pgpass: {data}/pgpass
  pg_hba: [local all all trust, host all all 10.98.0.0/16 trust, host replication all 10.98.0.0/16 trust]
  authentication: {{superuser: {{username: postgres}}, replication: {{username: replicator}}}}
  parameters: {{unix_socket_directories: {data}}}
"""


def session(address: str, port: int, statement: str) -> Iterator[str]:
    """Has no timeout for statements: the balancer must end a connection to a dead machine."""
    with contextlib.closing(psycopg2.connect(host=address, port=port, user="postgres", connect_timeout=2)) as connection:
        connection.autocommit = True
        while True:
            with connection.cursor() as cursor:
                try:
                    cursor.execute(statement)
                    yield cursor.fetchall()[0][0]
                except psycopg2.errors.ReadOnlySqlTransaction:
                    yield "standby"


def write(address: str) -> Iterator[str]:
    return session(address, WRITE, "INSERT INTO written VALUES (now()) RETURNING 'primary'")


def read(address: str) -> Iterator[str]:
    return session(address, READ, "SELECT CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'primary' END")


def having(role: str, servers: set[int]) -> list[int]:
    return [n for n in sorted(servers) if request(node(n), 8008, f"/{role}")[0] == 200]


def wait_for_roles(servers: set[int], former: int = 0) -> int:
    """Returns the primary once all others follow it."""
    primary = wait("Patroni chooses a primary", lambda: having("primary", servers - {former}))[0]
    wait("the other servers are standbys", lambda: set(having("replica", servers)) == servers - {primary})
    return primary


def has_table(server: int) -> bool:
    return next(session(node(server), 5432, "SELECT count(*)::text FROM pg_tables WHERE tablename = 'written'")) == "1"


def start_servers(lab: Lab, members: tuple[int, ...] = SERVERS) -> int:
    """Starts etcd on the members' machines, and then Patroni. Returns the primary."""
    for n in members:
        options = etcd_options(node(n), map(node, members))
        lab.start(f"node-{n}", f"etcd-{n}", "etcd", "--data-dir", lab.data / f"etcd-{n}", "--log-level", "error", *options)
    etcd = ",".join(f"{node(n)}:2379" for n in members)
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
    for n in SERVERS:
        text = PATRONI.format(n=n, address=node(n), etcd=etcd, data=lab.directory_of_nobody(f"db-{n}"), programs=programs)
        lab.start(f"node-{n}", f"db-{n}", *NOBODY, "patroni", lab.install(f"db-{n}.yml", text))
    primary = wait_for_roles(set(SERVERS))
    next(session(node(primary), 5432, "CREATE TABLE written (at timestamptz); SELECT ''"))
    # Patroni calls a standby healthy before it has begun to stream, and promotes it with what it has.
    wait("all servers have the table", lambda: all(has_table(n) for n in SERVERS))
    return primary


def run_shared(lab: Lab, gale: SharedGale, report: Report) -> None:
    compare(gale, report, WRITE, start_servers, write)
    for n in (*gale.machines, AUXILIARY):
        Clients(gale, read, machine=f"node-{n}").wait_for("standby")


def run(lab: Lab, gale: Gale, report: Report) -> None:
    primary = start_servers(lab, members=(AUXILIARY,))
    alive = set(SERVERS)
    haproxy = HAProxy(lab, "postgresql")
    haproxy.start()
    gale.start()

    def wait_for_balancers() -> None:
        for balancer in (gale, haproxy):
            balancer.wait_for(WRITE, node(primary))
            balancer.wait_for(READ, *(node(n) for n in alive - {primary}))

    wait_for_balancers()
    gale.wait_until_healthy()
    writers = [Clients(balancer, write) for balancer in (gale, haproxy)]
    readers = [Clients(balancer, read, count=6, pause=0.2) for balancer in (gale, haproxy)]
    for clients in writers:
        clients.wait_for("primary")
    # With equal intervals, chance decides whose check comes first.
    allowance = gale.check_interval(WRITE)

    for event in ("switchover", "the primary dies"):
        began = lab.say(event)
        if event == "switchover":
            call("patronictl", "-c", lab.data / "db-1.yml", "switchover", "guide", "--force")
        else:
            lab.power_off(primary)
            alive.remove(primary)
        primary = wait_for_roles(alive, former=primary)
        wait_for_balancers()
        time.sleep(5)
        pauses = {clients.name: clients.longest_pause(["primary"], began) for clients in writers}
        report.figure(f"{event}: writers pause, s", pauses)
        report.figure(f"{event}: writers left on a standby", {each.name: sum(c.last() == "standby" for c in each) for each in writers})
        report.require(f"{event}: all connections of the write port are on the primary", writers[0].answers() == {"primary"})
        report.require(f"{event}: all connections of the read port are on standbys", readers[0].answers() == {"standby"})
        report.require(f"{event}: writers pause at most one check longer", pauses[gale.name] <= pauses[haproxy.name] + allowance)


SESSIONS = (write, once(write), read, once(read))
