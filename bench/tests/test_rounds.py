"""Tests the intervals and the tables of all benchmarks."""

import contextlib
import io
import json
import random
import tempfile
import unittest

import report
import rounds


def of(ratios):
    return rounds.compare(dict(enumerate(ratios)), dict.fromkeys(range(len(ratios)), 1))


class IntervalTests(unittest.TestCase):
    def test_Rank_KnownCounts_MatchesTheSignTest(self):
        self.assertEqual([rounds.rank(count) for count in (0, 1, 5, 6, 8, 9, 20, 31, 100, 2000)], [0, 0, 0, 1, 1, 2, 6, 10, 40, 956])

    def test_Compare_NineRounds_LeavesOutTheExtremes(self):
        self.assertEqual(of([9, 1, 8, 2, 7, 3, 6, 4, 5]), rounds.Ratio(5, 2, 8))

    def test_Compare_AnyNoise_EnclosesTheTrueRatioIn95Percent(self):
        chance = random.Random(1)
        for noise in (lambda: chance.lognormvariate(0, 0.3), lambda: chance.paretovariate(1)):
            for count in (6, 21, 31):
                found = [of([1.2 * noise() / noise() for _ in range(count)]) for _ in range(1000)]
                self.assertIn(sum(ratio.low <= 1.2 <= ratio.high for ratio in found), range(950, 995))

    def test_InTurn_FirstPlaceIsFaster_EqualContendersAreLevel(self):
        random.seed(1)
        verdicts = [of([0.8 if rounds.in_turn("ab")[0] == "a" else 1.25 for _ in range(31)]).verdict for _ in range(500)]
        self.assertGreaterEqual(verdicts.count("level"), 475)

    def test_Compare_MachineDriftsAndARoundIsMissing_PairsByRound(self):
        ratio = rounds.compare({turn: 11 * turn for turn in range(2, 9)}, {turn: 10 * turn for turn in range(1, 9)})
        self.assertEqual((str(ratio), ratio.verdict), ("1.10 (1.10–1.10)", "higher"))

    def test_Verdict_PrintedIntervalTouchesOne_IsLevel(self):
        self.assertEqual([of([ratio] * 6).verdict for ratio in (0.99, 0.991, 1.009, 1.01)], ["lower", "level", "level", "higher"])

    def test_Compare_BaseIsSometimesZero_KeepsThoseRounds(self):
        ratio = rounds.compare(dict(enumerate([0, 0, 0, 0, 1, 1])), dict(enumerate([0, 0, 0, 0, 0, 2])))
        self.assertEqual(ratio.fields(), {"ratio": 1, "ratio_low": 0.5, "ratio_high": None, "verdict": "level"})


class ReportTests(unittest.TestCase):
    def report(self, turns, bench="wire", first="a"):
        results = [(turn, name, "x, y, 1/s", value) for turn in turns for name, value in (("b", 1000), ("a", 2000), ("c", 2000))]
        with tempfile.NamedTemporaryFile() as file, contextlib.redirect_stdout(io.StringIO()) as output:
            report.report(bench, results, first, file.name)
            return output.getvalue(), json.load(file)

    def test_Report_SixRounds_PrintsIntervalsAndKeepsReleasedFields(self):
        text, records = self.report(range(6))
        self.assertIn("| x, y, 1/s | 2,000 | 0.50 (0.50–0.50) | 1.00 (1.00–1.00) level |", text)
        released = {"bench": "wire", "name": "x, y", "variant": "b", "unit": "1/s", "min": 1000, "median": 1000, "max": 1000, "ratio": 0.5}
        self.assertEqual(records[1] | released, records[1])

    def test_Report_ManyValuesInFiveRounds_PrintsNoRatio(self):
        text, records = self.report([*range(5)] * 3)
        self.assertIn("too few rounds", text)
        self.assertNotIn("0.50", text)
        self.assertEqual([record["ratio"] for record in records], [1, 0.5, 1])

    def test_Report_Raft_HasNoRatioForEtcdOrWithoutIt(self):
        self.assertEqual([record["ratio"] for record in self.report(range(6), "raft")[1]], [None, 0.5, 1])
        self.assertEqual([record["ratio"] for record in self.report(range(6), "raft", "etcd")[1]], [None] * 3)
