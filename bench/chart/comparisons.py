"""The comparisons with other products that the manual shows first, and their outcomes in the results of the benchmarks."""

import dataclasses
import json
import math
import pathlib
import statistics
from collections.abc import Iterable

import rounds

Key = tuple[str, str, str, str]  # the benchmark, name, variant and unit of a record
Results = dict[Key, dict[str, float]]  # the figure of each round

MORE_IS_BETTER = ("1/s", "Gbit/s", "%")
VERDICTS = {"higher": "win", "level": "level", "lower": "loss"}
SERVED_PERCENT = 99


@dataclasses.dataclass(frozen=True)
class Comparison:
    work: str
    peer: str
    ours: Key
    theirs: Key
    served: tuple[Key, ...] = ()  # shares of clients; dropping their packets with those of a flood would be no win

    @property
    def unit(self) -> str:
        return self.ours[3]


@dataclasses.dataclass(frozen=True)
class Outcome:
    """The medians of both products, and how many times better GaleLB is, with the ends of that interval."""

    comparison: Comparison
    ours: float
    theirs: float
    lead: float
    low: float
    high: float
    verdict: str


def packet(work: str, name: str, flows: int) -> Comparison:
    variant = f"{flows} flows"
    return Comparison(work, "Katran", ("packets", name, variant, "ns/packet"), ("packets", f"{name}, Katran", variant, "ns/packet"))


def contest(work: str, peer: str, bench: str, name: str, unit: str) -> Comparison:
    ours = {"wire": "gale-l4-tc", "flood": "gale"}.get(bench, "gale-lb")
    return Comparison(work, peer, (bench, name, ours, unit), (bench, name, peer.lower(), unit))


def pause(work: str, contender: str) -> Comparison:
    name = "holder_dies: pause"
    return Comparison(work, "keepalived", ("recovery", name, f"{contender} l4 static", "s"), ("recovery", name, "pair-tuned", "s"))


def highest_flood() -> Comparison:
    served = tuple(("flood", f"highest rate, {ms} ms: at once", "gale", "%") for ms in (100, 600))
    return dataclasses.replace(contest("highest rate of a SYN flood", "HAProxy", "flood", "highest rate: reached", "1/s"), served=served)


ALL = [
    contest("HTTP requests", "HAProxy", "wire", "requests", "1/s"),
    contest("new connections", "HAProxy", "wire", "connections", "1/s"),
    contest("new connections of two clients", "HAProxy", "wire", "connections of 2 clients", "1/s"),
    contest("p99 of requests", "HAProxy", "wire", "requests", "p99 us"),
    contest("one stream", "HAProxy", "wire", "1 stream", "Gbit/s"),
    contest("clients served at once in a SYN flood", "HAProxy", "flood", "200,000 SYNs/s, 100 ms: at once", "%"),
    highest_flood(),
    contest("eight streams", "nginx", "wire", "8 streams", "Gbit/s"),
    contest("HTTP requests", "nftables", "wire", "requests", "1/s"),
    packet("packet of an open connection", "l4 tcp4 established", 1024),
    packet("packet of one of ten million connections", "l4 tcp4 established, mixed", 10_000_000),
    packet("first packet of a connection", "l4 tcp4 new", 65536),
    packet("packet of a lasting SYN flood", "l4 tcp4 lasting flood", 2 ** 30),
    pause("pause when a machine dies", "gale"),
    pause("pause when a machine dies, both tuned", "gale-tuned"),
    contest("writes of one client", "etcd", "raft", "1 client, writes", "1/s"),
    contest("writes of 16 clients", "etcd", "raft", "16 clients, writes", "1/s"),
    contest("writes of 256 clients", "etcd", "raft", "256 clients, writes", "1/s"),
]


def read(files: Iterable[pathlib.Path]) -> Results:
    """Rounds of different runs cannot be compared, so each benchmark may have only one file."""
    results: Results = {}
    for file in files:
        try:
            found = {(one["bench"], one["name"], one["variant"], one["unit"]): one["rounds"] for one in json.loads(file.read_bytes())}
        except OSError as error:
            raise SystemExit(f"bench chart: {file}: {error.strerror}") from error
        except (ValueError, KeyError, TypeError) as error:
            raise SystemExit(f"bench chart: {file}: expected what --json of packets, wire, flood, recovery or raft writes") from error
        if repeated := {key[0] for key in found} & {key[0] for key in results}:
            raise SystemExit(f"bench chart: {file}: this is a second file of bench {min(repeated)}; give one for each benchmark")
        results |= found
    return results


def has_served_clients(comparison: Comparison, results: Results) -> bool:
    return all(statistics.median(results[key].values()) >= SERVED_PERCENT for key in comparison.served)


def judge(comparison: Comparison, results: Results) -> Outcome:
    for key in comparison.ours, comparison.theirs, *comparison.served:
        if key not in results:
            raise SystemExit('bench chart: the results of bench {} lack "{}" ({}, {})'.format(*key))
    ours, theirs = results[comparison.ours], results[comparison.theirs]
    lead = rounds.compare(ours, theirs) if comparison.unit in MORE_IS_BETTER else rounds.compare(theirs, ours)
    if lead is None or not lead.low or math.isinf(lead.high):
        raise SystemExit('bench chart: bench {} gives no interval for "{}"; that needs 6 rounds above 0'.format(*comparison.ours[:2]))
    return Outcome(
        comparison, statistics.median(ours.values()), statistics.median(theirs.values()), lead.median, lead.low, lead.high,
        VERDICTS[lead.verdict])
