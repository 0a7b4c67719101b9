"""PostgreSQL and PgBouncer without Patroni: each kind of login, wrong checks, slow queries, and a promotion.

The replicas check db-1 and db-2. gale-node checks db-3.
"""

import contextlib
import glob
import json
import re
import signal
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import psycopg2
from balancers import Gale
from harness import ROOT
from harness.checks import wait
from harness.processes import Process, call
from lab import NOBODY, SERVERS, Lab, node
from report import Report

WRITE, DIRECT, POOLED = 5000, 5432, 6432
PASSWORD = "grüne-Wiese-17"
USERS = f"""
CREATE USER galelb PASSWORD '{PASSWORD}'; CREATE USER plain PASSWORD '{PASSWORD}'; CREATE USER trusted; CREATE USER db;
SET password_encryption = md5; CREATE USER hashed PASSWORD '{PASSWORD}'; SELECT 1
"""
ACCESS = """
host all postgres,trusted 0.0.0.0/0 trust
host all galelb 0.0.0.0/0 scram-sha-256
host all hashed 0.0.0.0/0 md5
host all plain 0.0.0.0/0 password
hostssl all db 0.0.0.0/0 cert
"""
POSTGRESQL = """
listen_addresses = '*'
unix_socket_directories = ''
dynamic_shared_memory_type = mmap
log_checkpoints = off
ssl = on
ssl_cert_file = '{keys}/db.pem'
ssl_key_file = '{keys}/db.key'
ssl_ca_file = '{keys}/db.pem'
"""
PGBOUNCER = """
[databases]
postgres = host=127.0.0.1 user=postgres
[pgbouncer]
listen_addr = 0.0.0.0
unix_socket_dir =
pool_mode = transaction
auth_type = hba
auth_hba_file = {keys}/access
auth_file = {keys}/users
client_tls_sslmode = prefer
client_tls_cert_file = {keys}/db.pem
client_tls_key_file = {keys}/db.key
log_connections = 0
log_disconnections = 0
log_stats = 0
"""
NODE = """
load_balancer.addresses = [{ ip = "10.98.2.1", port = 7070 }]
node.name = "db-3"
health_check = { interval = "2s", timeout = "10s" }
security.node_token_file = "node.token"
security.secrets_directory = "/etc/gale-lb/secrets"
"""

Check = dict[str, object]
LOGIN: Check = {"type": "postgresql", "user": "galelb", "password_file": "postgresql", "database": "postgres",
                "interval": "10s", "timeout": "10s"}
TLS: Check = {"tls": True, "host": "db", "ca_file": "db.pem"}
CERTIFICATE: Check = {**TLS, "user": "db", "password_file": None, "cert_file": "db.pem", "key_file": "db.key"}
NO_LOGIN: Check = {"login": False, "password_file": None}
SLOW: Check = {"query": "SELECT pg_sleep(3)", "interval": "500ms"}
RIGHT: list[Check] = [
    {}, {"user": "hashed"}, {**TLS, "user": "plain"}, {"user": "trusted", "password_file": None},
    {**TLS, "query": "SELECT 1", "expect": "1"},
    {"tls": True, "verify": False}, NO_LOGIN, {**NO_LOGIN, **TLS}, {**NO_LOGIN, "user": "trusted"},
]
WRONG: list[tuple[int, Check, str]] = [
    (DIRECT, {"password_file": "wrong"}, 'password authentication failed for user "galelb"'),
    (POOLED, {"password_file": "wrong"}, "SASL authentication failed"),
    (DIRECT, {"database": "shop"}, 'database "shop" does not exist'),
    (POOLED, {"database": "shop"}, "no such database: shop"),
    (DIRECT, {"password_file": None}, "asks for a password"),
    (DIRECT, {"user": "plain"}, "only with tls = true"),
    (DIRECT, {**NO_LOGIN, "user": "stranger"}, "no pg_hba.conf entry"),
    (DIRECT, {**TLS, "host": "other"}, "not valid for other"),
    (POOLED, {"query": "SELECT 1/0"}, "division by zero"),
]


def ask(address: str, statement: str, port: int = DIRECT) -> Any:
    try:
        with contextlib.closing(psycopg2.connect(host=address, port=port, user="postgres", connect_timeout=10)) as connection:
            connection.autocommit = True
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return cursor.fetchall()[0][0]
    except psycopg2.OperationalError as error:
        raise OSError(str(error)) from error


def start_servers(lab: Lab) -> Process:
    """Returns the process of the primary, db-1."""
    programs, keys, data = max(glob.glob("/usr/lib/postgresql/*/bin")), lab.directory_of_nobody("keys"), lab.directory_of_nobody("db")
    call(*NOBODY, "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=db", "-addext", "subjectAltName=DNS:db",
         "-keyout", keys / "db.key", "-out", keys / "db.pem")
    for name, text in {"postgresql": PASSWORD, "wrong": "guess", **{file.name: file.read_text() for file in keys.iterdir()}}.items():
        lab.install(f"/etc/gale-lb/secrets/{name}", text)
    lab.install("keys/access", ACCESS)
    lab.install("keys/users", "".join(f'"{user}" "{PASSWORD}"\n' for user in ("postgres", "trusted", "galelb", "hashed", "plain")))
    pooler = lab.install("pgbouncer.ini", PGBOUNCER.format(keys=keys))
    call(*NOBODY, f"{programs}/initdb", "--username=postgres", "--locale=C.UTF-8", data / "1")
    lab.install("db/1/pg_hba.conf", ACCESS + "host replication postgres 0.0.0.0/0 trust\n")
    lab.install("db/1/postgresql.conf", POSTGRESQL.format(keys=keys))

    def start(n: int) -> Process:
        process = lab.start(f"node-{n}", f"db-{n}", *NOBODY, f"{programs}/postgres", "-D", data / str(n))
        wait(f"db-{n} answers", lambda: ask(node(n), "SELECT 1"))
        lab.start(f"node-{n}", f"db-{n}", *NOBODY, "pgbouncer", pooler)
        wait(f"PgBouncer of db-{n} answers", lambda: ask(node(n), "SELECT 1", POOLED))
        return process

    primary = start(1)
    ask(node(1), USERS)
    for n in SERVERS[1:]:
        call(*NOBODY, f"{programs}/pg_basebackup", "-d", f"host={node(1)} user=postgres sslmode=disable", "--checkpoint=fast",
             "--write-recovery-conf", "-D", data / str(n))
        start(n)
    return primary


def add_service(gale: Gale, port: int, target: int, check: Check) -> None:
    body = json.dumps({"name": f"port-{port}", "port": port, "target_port": target, "nodes": ["*"], "check": {**LOGIN, **check}})
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {gale.galectl('tokens', 'local').strip()}"}
    request = urllib.request.Request("http://127.0.0.1:5555/api/v1/services", body.encode(), headers)
    with gale.lab.as_client(gale.machine(1)):
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30).close()


def wait_for_line(lab: Lab, log: str, pattern: str) -> None:
    wait(f"the log of {log} has '{pattern}'", lambda: re.search(pattern, (lab.logs / f"{log}.log").read_text()))


def run(lab: Lab, gale: Gale, report: Report) -> None:
    primary = start_servers(lab)
    sizes = {log: log.stat().st_size for log in lab.logs.glob("db-?.log")}
    # The nodes of the example list its only service. Without these lists, they also serve those that this test adds.
    gale.config = lab.install("example.toml", re.sub(r"^services = .*\n", "", gale.config.read_text(), flags=re.MULTILINE))
    gale.start()
    gale.wait_for(WRITE, node(1))

    lab.say("each kind of login passes, and so does a query that takes longer than the interval")
    right = [*((target, check) for target in (DIRECT, POOLED) for check in RIGHT), (DIRECT, CERTIFICATE), (DIRECT, SLOW)]
    for port, (target, check) in enumerate(right, 5100):
        add_service(gale, port, target, check)
    lab.install("node.token", gale.galectl("tokens", "create", "db", "node")).chmod(0o600)
    # It starts only now, because each new service would interrupt its checks, which a server may log.
    lab.start("node-3", "gale-node", ROOT / "bin/gale-node", "--config", lab.install("node.toml", NODE))
    for port in range(5100, 5100 + len(right)):
        gale.wait_for(port, *map(node, SERVERS))
    sleepers = [ask(node(n), "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") for n in (1, 3)]
    report.require("slow checks do not overlap", sleepers[0] <= len(gale.machines) and sleepers[1] <= 1)
    noise = [line for log, size in sizes.items() for line in log.read_bytes()[size:].decode().splitlines() if "streaming WAL" not in line]
    report.require("\n          ".join(["the servers log nothing of these checks", *noise[:10]]), not noise)

    lab.say("the password of the check expires on all servers")
    ask(node(1), "ALTER USER galelb VALID UNTIL '2001-01-01'; SELECT 1")
    for server in ("db-1", "db-3"):
        gale.wait_for_finding("login_refused", server)
    time.sleep(gale.time_to_notice(5100))
    report.require("all servers stay in use", gale.addresses_in_use(5100) == set(map(node, SERVERS)))
    ask(node(1), "ALTER USER galelb VALID UNTIL 'infinity'; SELECT 1")

    lab.say("wrong checks name their cause")
    for port, (target, check, cause) in enumerate(WRONG, 5200):
        add_service(gale, port, target, check)
        wait_for_line(lab, "lb-1", f"port-{port} on node db-1 fails here: .*{cause}")

    lab.say("queries are cancelled at the timeout")
    for port, target in enumerate((DIRECT, POOLED), 5300):
        add_service(gale, port, target, {**TLS, "query": f"SELECT pg_sleep({target})", "timeout": "2s"})
        wait_for_line(lab, "db-1", rf"canceling statement due to user request\n.*pg_sleep\({target}\)")

    lab.say("the primary stops behind its PgBouncer, and a standby is promoted")
    primary.send_signal(signal.SIGINT)
    primary.wait()
    ask(node(2), "SELECT pg_promote()")
    gale.wait_for(WRITE, node(2))
    with lab.as_client():
        report.require("clients reach the new primary", not ask(gale.public[0], "SELECT pg_is_in_recovery()", WRITE))


def find_primary(address: str) -> Iterator[str]:
    yield ask(address, "SELECT host(inet_server_addr())", WRITE)


SESSIONS = (find_primary,)
