"""vsftpd: sessions fetch files while a reader of the page adds a server, drains one, and moves the address."""

import ftplib
import itertools
import pathlib
from collections.abc import Iterator

from clients import once
from harness.checks import Failed, wait
from lab import AUXILIARY, SERVERS, Lab
from pages import Reader
from report import Report

ADDRESS, CLIENTS = "10.98.2.50", 24


def start_servers(lab: Lab) -> None:
    users = pathlib.Path("/etc/passwd").read_text()
    lab.install("/etc/passwd", f"{users}anonymous-ftp:x:65533:65534::{lab.data}:/bin/false\n")
    for n in SERVERS:
        lab.on(f"node-{n}", "sysctl", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        lab.on(f"node-{n}", "ip", "address", "add", f"{ADDRESS}/32", "dev", "lo")
        files = lab.install(f"ftp-{n}/name", str(n)).parent
        settings = [
            "listen=YES", "listen_ipv6=NO", "pasv_min_port=30000", "pasv_max_port=30999", "anonymous_enable=YES", "no_anon_password=YES",
            "ftp_username=anonymous-ftp", f"anon_root={files}", f"secure_chroot_dir={lab.directory('empty')}", "seccomp_sandbox=NO",
            "isolate=NO", "isolate_network=NO", "max_per_ip=0"]
        lab.start(f"node-{n}", f"ftp-{n}", "vsftpd", lab.install(f"ftp-{n}.conf", "\n".join(settings) + "\n"))


def fetch(session: ftplib.FTP) -> int:
    """Returns the number of the session's server."""
    parts: list[bytes] = []
    try:
        session.retrbinary("RETR name", parts.append)
    except ftplib.all_errors as error:
        raise Failed(f"an open session fetches a file: {error}") from error
    return int(b"".join(parts))


class Clients:
    """Each has an address of its own, and one session."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.hosts = itertools.count(100)
        self.sessions: list[ftplib.FTP] = []

    def log_in(self) -> list[ftplib.FTP]:
        """Adds clients that fetch nothing yet, so that only the service of port 21 has seen them."""
        for host in itertools.islice(self.hosts, CLIENTS):
            self.lab.on(f"node-{AUXILIARY}", "ip", "address", "add", f"10.98.2.{host}/32", "dev", "priv")
            self.sessions.append(ftplib.FTP(ADDRESS, "anonymous", timeout=30, source_address=(f"10.98.2.{host}", 0)))
        return self.sessions[-CLIENTS:]

    def servers(self) -> set[int]:
        return set(map(fetch, self.sessions))


def follow(lab: Lab, reader: Reader, page: str, report: Report) -> None:
    def uses(*names: str) -> bool:
        rings = [lab.api(f"lb-{n}", timeout=10).get(f"/api/v1/services/{service}/ring?consistency=local")["shares"]
                 for n in (1, 2, 3) for service in ("ftp", "ftp-data")]
        return all({share["node"] for share in ring if share["slots"]} == set(names) for ring in rings)

    reader.follow(page, "Add the service")
    wait("both servers are in use", lambda: uses("ftp-1", "ftp-2"))
    reader.enter(1, f"galectl addresses move {ADDRESS} 10.98.2.1; galectl addresses | grep '^{ADDRESS} '    # → 10.98.2.1")
    clients = Clients(lab)
    clients.log_in()
    reader.follow(page, "Add a server")
    wait("three servers are in use", lambda: uses("ftp-1", "ftp-2", "ftp-3"))
    report.require("sessions stay with their servers beside a new one", clients.servers() == {1, 2})

    clients.log_in()
    reader.follow(page, "Drain a server")
    report.require("sessions continue on the drained server", clients.servers() == {1, 2, 3})
    report.require("new clients avoid it", set(map(fetch, clients.log_in())) == {2, 3})

    reader.follow(page, "Move the address")
    wait("the second replica has the address", lambda: f'galelb_service_address_held{{address="{ADDRESS}"}} 1' in reader.run(
        2, "curl -sS http://127.0.0.1:5555/metrics"))
    report.require("sessions continue after the move", clients.servers() == {1, 2, 3})
    reader.follow(page, "Bring the server back")


def download(address: str) -> Iterator[str]:
    with ftplib.FTP(address, "anonymous", timeout=30) as session:
        while True:
            yield str(fetch(session))


SESSIONS = (download, once(download))
