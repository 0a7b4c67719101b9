"""Tests what report.py makes of measurements that have failed."""

import contextlib
import io
import unittest

from report import report


def printed(metric, values):
    with contextlib.redirect_stdout(io.StringIO()) as output:
        report("wire", [(turn, "peer", metric, value) for turn, value in enumerate(values)], "peer")
    return output.getvalue()


class ReportTests(unittest.TestCase):
    def test_a_contender_that_has_stopped_working_gets_no_figure(self):
        with self.assertRaisesRegex(SystemExit, "peer did no work"):
            printed("1 stream, Gbit/s", [5, 5, 5, 0, 0])

    def test_one_stalled_round_is_shown(self):
        self.assertIn("0 / 4 / 5", printed("1 stream, Gbit/s", [5, 0, 4]))

    def test_a_count_can_be_zero(self):
        self.assertIn("0 / 0 / 0", printed("requests, errors", [0, 0, 0]))
