"""Tests the verdicts of bench release, with seeded and fixed figures in place of measurements."""

import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import unittest

from release import compare

# Stands for bench/packets/run.sh. With --only, each call reports the next one of the recorded rounds.
PACKETS = """#!/usr/bin/env python3
import json, pathlib, sys
records, calls = json.loads(pathlib.Path("records").read_text()), pathlib.Path("calls")
if "--only" in sys.argv:
    with calls.open("a") as file:
        print(sys.argv[sys.argv.index("--only") + 1], file=file)
    for record in records:
        values = list(record["rounds"].values())
        record["rounds"] = {0: values[len(calls.read_text().splitlines()) % len(values)]}
pathlib.Path(sys.argv[-1]).write_text(json.dumps(records))
"""


def figure(costs, name="x"):
    return compare.Figure(name, "ns/packet", dict(enumerate(costs)), dict.fromkeys(range(len(costs)), 1))


def problems(*measurements):
    remaining = iter(measurements)
    return [problem for _, _, problem in compare.decide(["packets"], lambda *_: next(remaining))[0]]


class DecisionTests(unittest.TestCase):
    def failures_of_100(self, costs):
        chance = random.Random(1)

        def measured():
            return [figure([cost * chance.lognormvariate(0, 0.15) for _ in range(31)], str(n)) for n, cost in enumerate(costs)]

        return sum(compare.SLOWER in problems(measured(), measured()) for _ in range(100))

    def test_Decide_FortyFiguresAtTheTolerance_RarelyFails(self):
        self.assertLessEqual(self.failures_of_100([1.05] * 40), 2)

    def test_Decide_OneOfFortyIsAQuarterSlower_Fails(self):
        self.assertGreaterEqual(self.failures_of_100([1] * 39 + [1.25]), 95)

    def test_Decide_SlowerOnlyOnce_Passes(self):
        self.assertEqual(problems([figure([1.3] * 9)], [figure([1] * 9)]), [None])

    def test_Decide_SeveralSuspects_NeedsMoreEvidence(self):
        one, two = ([figure([1] + [1.3] * 8, name) for name in names] for names in ("a", "ab"))
        self.assertEqual((problems(one, one), problems(two, two)), ([compare.SLOWER], [None, None]))

    def test_Decide_SuspectIsNotMeasuredAgain_DoesNotPass(self):
        self.assertEqual(problems([figure([1.3] * 9)], []), ["not confirmed"])


class CommandTests(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for program in ("bin/gale-lb", "bin/gale-node", "old/bin/gale-lb", "old/bin/gale-node"):
            self.write(program, program)
        for program in ("bin/galectl", "old/bin/galectl"):
            self.write(program, "#!/bin/sh\necho Commands:; echo '  tokens  List the tokens'\n")
        self.measures([100] * 9)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        (self.root / name).chmod(0o755)

    def measures(self, now, release=(100,) * 9):
        """Lets all three benchmarks report these figures."""
        loads = [("connections", "1/s"), ("requests", "1/s"), ("1 stream", "Gbit/s"), ("datagrams", "k/s")]
        records = []
        for values, label, suffix, replica in ((now, "now", "", "gale-lb"), (release, "against", "@old/bin", "against")):
            keys = [(f"syn, {label}", "2 flows", "ns/packet")]
            keys += [(name, f"gale-{mode}-tc{suffix}", unit) for name, unit in loads for mode in ("l4", "l3")]
            keys += [(f"{clients}, writes", replica, "1/s") for clients in ("1 client", "16 clients", "256 clients")]
            records += [dict(zip(("name", "variant", "unit"), key), rounds=dict(enumerate(values))) for key in keys if values]
        self.write("records", json.dumps(records))
        self.write("bench/packets/run.sh", PACKETS)
        for bench in ("wire", "raft"):
            self.write(f"bench/{bench}/run.sh", '#!/bin/bash\ncp records "${!#}"\n')

    def expect(self, status, text, *arguments):
        script = pathlib.Path(compare.__file__).resolve()
        result = subprocess.run(
            [sys.executable, "-B", script, "--against", "old", "--json", "out", *arguments], cwd=self.root, text=True,
            env=os.environ | {"PYTHONPATH": str(script.parents[1])}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(text, result.stdout)
        self.assertEqual(result.returncode, status, result.stdout)
        return result.stdout

    def test_Release_WithinTheTolerance_Passes(self):
        self.measures([104] * 9)
        self.expect(0, "None of 12 figures is clearly slower.")

    def test_Release_HigherFigures_FailsOnlyForTimes(self):
        self.measures([120] * 9)
        self.assertEqual(self.expect(1, "Clearly slower: packets: syn, 2 flows").count("Clearly slower"), 1)

    def test_Release_SuspectPackets_GetNewProcessesForEachRound(self):
        self.measures([120] * 9)
        self.expect(1, "Clearly slower: packets", "--only", "packets", "--rounds", "11")
        self.assertEqual((self.root / "calls").read_text(), "syn\n" * 11)

    def test_Release_LowerFigures_FailsOnlyForRates(self):
        self.measures([80] * 9)
        self.assertEqual(self.expect(1, "Clearly slower: writes: 1 client").count("Clearly slower"), 11)

    def test_Release_UselessFigures_IsNotCompared(self):
        for now, release, text in (
                ([100] * 5, [100] * 5, "too few rounds"), ([50, 200] * 6, [100] * 12, "too noisy"),
                ([0] * 9, [100] * 9, "nothing measured"), ([100] * 9, [0] * 9, "nothing measured")):
            self.measures(now, release)
            self.expect(3, f"Not compared: traffic: l4 requests: {text}", "--only", "traffic")

    def test_Release_OneBuildHasNoFigures_IsNotCompared(self):
        self.measures([100] * 9, [])
        self.expect(3, "was not measured with both builds")

    def test_Release_BenchmarkFails_StillShowsTheOthers(self):
        self.write("bench/wire/run.sh", "#!/bin/sh\nexit 7\n")
        self.assertIn("| 256 clients", self.expect(3, "Not compared: traffic: bench wire has ended with status 7"))

    def test_Release_UnoptimizedBuild_IsOnlyGoodForQuick(self):
        self.write("old/.build/publish/gale-lb-unoptimized/gale-lb", "old/bin/gale-lb")
        self.expect(3, "old/bin/gale-lb is not optimized")
        self.measures([100], [100])
        self.expect(0, "--quick compares nothing", "--quick")

    def test_Release_OnlyIfItKnowsNoKey_IsComparedWithoutOne(self):
        self.write("bench/wire/run.sh", '#!/bin/sh\nexit "7$GALE_BENCH_NO_KEY"\n')
        self.assertNotIn("status 71", self.expect(3, "status 7"))
        self.write("old/bin/galectl", "#!/bin/sh\necho Commands:\n")
        self.assertIn("without a cluster key", self.expect(3, "status 71"))

    def test_Release_UnknownPart_IsRefused(self):
        self.expect(2, "there is no part reads", "--only", "reads")
