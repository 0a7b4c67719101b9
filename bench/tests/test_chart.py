"""Tests which comparisons count as wins, and which results give no chart."""

import contextlib
import io
import pathlib
import tempfile
import unittest

from chart import comparisons, table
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


class TableTests(unittest.TestCase):
    @staticmethod
    def after_flood(far_served: float) -> dict[str, table.Row]:
        figures = {
            ("highest rate: reached", "1/s"): (600, 300), ("200,000 SYNs/s, 100 ms: at once", "%"): (100, 100),
            ("highest rate, 100 ms: at once", "%"): (100, 100), ("highest rate, 600 ms: at once", "%"): (far_served, 100)}
        results = {
            ("flood", name, variant, unit): dict.fromkeys("123456", float(value))
            for (name, unit), values in figures.items() for variant, value in zip(("gale", "haproxy"), values)}
        with contextlib.redirect_stderr(io.StringIO()):
            return {row.work: row for row in table.updated(table.published(), results)}

    def test_each_published_row_is_a_comparison(self) -> None:
        rows = {(row.work, row.peer, row.unit) for row in table.published()}
        self.assertTrue(rows)
        self.assertLessEqual(rows, {(one.work, one.peer, one.unit) for one in comparisons.ALL})

    def test_results_replace_only_the_rows_of_their_benchmark(self) -> None:
        rows = self.after_flood(99)
        self.assertEqual([2, 2, 2], rows["highest rate of a SYN flood"].numbers)
        self.assertEqual("100", rows["clients served at once in a SYN flood"].ours)
        self.assertIn(rows["writes of one client"], table.published())

    def test_a_rate_at_which_clients_wait_is_no_win(self) -> None:
        self.assertNotIn("highest rate of a SYN flood", self.after_flood(98))
