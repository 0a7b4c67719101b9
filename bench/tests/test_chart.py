"""Tests which comparisons count as wins, and which results give no chart."""

import contextlib
import io
import pathlib
import tempfile
import unittest

from chart import comparisons
from report import report


class ChartTests(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.file = pathlib.Path(directory.name, "raft.json")

    def judge(self, unit: str, ours: list[float], theirs: list[float]) -> comparisons.Outcome:
        figures = {"gale-lb": ours, "etcd": theirs}
        lines = [(turn, name, f"writes, {unit}", value) for name, values in figures.items() for turn, value in enumerate(values)]
        with contextlib.redirect_stdout(io.StringIO()):
            report("raft", lines, "gale-lb", self.file)
        return comparisons.judge(comparisons.contest("writes", "etcd", "raft", "writes", unit), comparisons.read([self.file]))

    def test_twice_the_rate_is_a_win(self) -> None:
        outcome = self.judge("1/s", [8] * 6, [4] * 6)
        self.assertEqual((8, 4, 2, "win"), (outcome.ours, outcome.theirs, outcome.lead, outcome.verdict))

    def test_twice_the_time_is_a_loss(self) -> None:
        outcome = self.judge("us", [8] * 6, [4] * 6)
        self.assertEqual((0.5, "loss"), (outcome.lead, outcome.verdict))

    def test_a_lead_within_the_noise_is_level(self) -> None:
        self.assertEqual("level", self.judge("1/s", [8, 8, 8, 8, 8, 3], [4] * 6).verdict)

    def test_five_rounds_give_no_verdict(self) -> None:
        with self.assertRaisesRegex(SystemExit, "needs 6 rounds"):
            self.judge("1/s", [8] * 5, [4] * 5)

    def test_a_missing_product_is_named(self) -> None:
        with self.assertRaisesRegex(SystemExit, 'bench raft lack "writes" .etcd'):
            self.judge("1/s", [8] * 6, [])

    def test_two_runs_of_one_benchmark_are_refused(self) -> None:
        self.judge("1/s", [8] * 6, [4] * 6)
        with self.assertRaisesRegex(SystemExit, "second file of bench raft"):
            comparisons.read([self.file, self.file])

    def test_another_kind_of_file_is_named(self) -> None:
        for text in "", "{\"a\": 1}", "[{}]":
            self.file.write_text(text)
            with self.assertRaisesRegex(SystemExit, "raft.json: expected"):
                comparisons.read([self.file])
