"""Lets the harnesses of one or two builds measure their cells in alternation. Started by run.sh."""

import argparse
import subprocess

import report
import rounds


class Harness:
    """A process of packets.c."""

    def __init__(self, label, program, *arguments):
        self.label = label
        self.child = subprocess.Popen([program, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.cells = [line.split("\t") for line in iter(self.read, "")]

    def read(self):
        if line := self.child.stdout.readline():
            return line.rstrip("\n")
        raise SystemExit(f"bench packets: the harness of {self.child.args[-1]} has ended with status {self.child.wait()}")

    def measure(self, cell):
        print(cell, file=self.child.stdin, flush=True)
        return int(self.read())


def is_floor(name):
    return name.startswith("floor_")


def measure(harnesses, count):
    """Returns nanoseconds by packet (name and flows), label and round."""
    packets = {}
    for harness in harnesses:
        for cell, name, flows, peer in harness.cells:
            contenders = packets.setdefault((name, int(flows)), {})
            contenders.setdefault("" if is_floor(name) else harness.label, (harness, cell))
            if int(peer) >= 0:
                contenders["Katran"] = harness, peer
    times = {packet: {label: {} for label in contenders} for packet, contenders in packets.items()}
    for turn in range(1, count + 1):
        for packet in packets if turn % 2 else reversed(packets):
            for label, (harness, cell) in rounds.in_turn(packets[packet].items()):
                times[packet][label][turn] = harness.measure(cell)
    return times


def show(times, path):
    peers = [peer for peer in ("Katran", "against") if any(peer in labels for labels in times.values())]
    records, rows = [], []
    for (name, flows), labels in times.items():
        floor = times[max(packet for packet in times if packet[0] == "floor_lookup" and packet[1] <= flows)][""]
        for label, values in labels.items():
            floors = rounds.compare(values, floor)
            ratios = {peer: rounds.compare(values, labels[peer]) for peer in peers if peer in labels and peer != label}
            records.append({
                "bench": "packets", "name": f"{name}, {label}" if label else name, "variant": f"{flows} flows", "unit": "ns/packet",
                **report.spread(values.values()), **floors.fields(), "rounds": values,
                **{f"to_{peer.lower()}": ratio.fields() for peer, ratio in ratios.items()}})
            if label not in peers:
                rows.append(
                    [name, f"{flows:,}", report.spread_text(records[-1]), None if values is floor else floors, *map(ratios.get, peers)])
    titles = {"Katran": "ratio to Katran", "against": "ratio to the other build"}
    report.print_table(["packet", "flows", "ns, min / median / max", "floors", *map(titles.get, peers)], rows)
    report.print_legend(row[3] for row in rows)
    if path:
        report.write_json(path, records)


def show_clients(options):
    builds = {label: build for label, build in (("now", options.now), ("against", options.against)) if build}
    for _ in range(options.rounds):
        for label, (harness, program) in rounds.in_turn(builds.items()):
            print(f"{label:8}", end="", flush=True)
            subprocess.run([harness, "-r", str(options.clients), program], check=True)


def main():
    parser = argparse.ArgumentParser(prog="bench packets", usage=argparse.SUPPRESS)
    parser.add_argument("--rounds", type=rounds.count)
    parser.add_argument("--clients", type=int)
    parser.add_argument("--ten-million", action="store_true")
    for name in ("--json", "--repeats", "--only", "--katran"):
        parser.add_argument(name)
    for name in ("--now", "--against"):
        parser.add_argument(name, nargs=2, metavar=("HARNESS", "OBJECT"))
    options = parser.parse_args()
    if options.clients:
        show_clients(options)
        return
    common = ["-n", options.repeats, "-f", options.only]
    own = (["-k", options.katran] if options.katran else []) + (["-l"] if options.ten_million else [])
    harnesses = [Harness("now" if options.against else "", options.now[0], *common, *own, options.now[1])]
    if options.against:
        harnesses.append(Harness("against", options.against[0], *common, options.against[1]))
    times = measure(harnesses, options.rounds)
    for harness in harnesses:
        harness.child.communicate()
    show(times, options.json)


main()
