"""BGP for the chart: BIRD on the router and on the replicas' workers, with the files of the manual."""

import itertools
import pathlib
import re
import textwrap
from collections.abc import Sequence

from harness import ROOT
from network import ROUTER, network, private_addresses, raise_priority
from workers import Worker

UNPACKED = ROOT / ".build/bird"  # by ./build.sh deps
# Processes wait for each other on a busy machine, so BFD gets more time than in the manual.
BFD = "interval 100 ms; multiplier 30;"
ROUTER_FILE = """
router id {address};
protocol device {{ }}
protocol bfd {{ interface "*" {{ {bfd} }}; }}
protocol kernel {{ merge paths on; ipv4 {{ export all; }}; }}
protocol kernel {{ merge paths on; ipv6 {{ export all; }}; }}
template bgp replica {{ local as 65000; bfd on; connect delay time 1; connect retry time 1; error wait time 1, 1; }}
"""


def block(page: str, comment: str, changes: dict[str, str]) -> str:
    """Returns the indented block of a page that begins with this comment. Each text to replace must be there."""
    lines = (ROOT / "docs" / page).read_text().splitlines(keepends=True)
    text = textwrap.dedent("".join(itertools.takewhile(lambda line: line[0].isspace(), lines[lines.index(f"    {comment}\n"):])))
    if missing := [written for written in changes if written not in text]:
        raise LookupError(f"{page} lacks {missing} after {comment!r}")
    return re.sub("|".join(map(re.escape, changes)), lambda found: changes[found[0]], text)


def chart_values(workers: Sequence[Worker]) -> str:
    replicas = ", ".join(worker.addresses[0] for worker in workers)
    changes = {"10.0.0.1, 10.0.0.2, 10.0.0.3": replicas, "10.0.0.": "10.98.2.", "fd00::": "fd98:2::"}
    return block("guides/metallb.md", "# values.yaml with BGP", changes)


def start_bird(files: pathlib.Path, machine: str, configuration: str) -> None:
    home = files / f"bird-{machine}"
    home.mkdir()
    (home / "bird.conf").write_text(f"log stderr all;\n{configuration}")
    program = UNPACKED / "bird" if (UNPACKED / "bird").exists() else "bird"
    # The path of a socket can have only 107 bytes.
    raise_priority(network.start(
        machine, home / "log", "env", "-C", home, f"LD_LIBRARY_PATH={UNPACKED}", program, "-f", "-c", "bird.conf", "-s", "control"))


def start_daemons(files: pathlib.Path, workers: Sequence[Worker]) -> None:
    four, six = private_addresses(ROUTER)
    # Policy 3 hashes addresses and ports like policy 1, but does not reuse the hash that veth passes on from the client's socket.
    hashing = [f"net.{family}.fib_multipath_hash_{setting}" for family in ("ipv4", "ipv6") for setting in ("fields=0x37", "policy=3")]
    network.sysctl(ROUTER, *hashing, "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.priv.send_redirects=0")
    sessions = [f"protocol bgp from replica {{ neighbor {address} as 65001; {family} {{ import all; export none; }}; }}\n"
                for worker in workers for family, address in zip(("ipv4", "ipv6"), worker.addresses)]
    start_bird(files, ROUTER, ROUTER_FILE.format(address=four, bfd=BFD) + "".join(sessions))
    for worker in workers:
        changes = {"203.0.113.2": worker.addresses[0], "203.0.113.1": four, "2001:db8::1": six, "interval 100 ms; multiplier 3;": BFD}
        start_bird(files, worker.machine, block("operations/bgp.md", "# /etc/bird/bird.conf", changes))


def count_paths(address: str) -> int:
    """Counts the router's next hops for a service address."""
    return network.on(ROUTER, "ip", "-6" if ":" in address else "-4", "route", "show", address).split().count("via")
