"""Tests how many connections bench wire opens before it measures, with a simulated clock."""

import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).parents[2] / "e2e"))

from harness.checks import Failed  # noqa: E402
from wire.ports import PortUse  # noqa: E402


class PortTests(unittest.TestCase):
    def setUp(self) -> None:
        self.now = 0.0
        self.l4, self.proxy = (PortUse("x", is_l4, lambda: self.now) for is_l4 in (True, False))

    def seconds_to_warm_up(self, use: PortUse, rate: int = 10_000) -> float:
        def load() -> None:
            self.now += 1
            use.note(rate, 1)

        began = self.now
        use.warm_up(load)
        return self.now - began

    def test_l4_uses_all_ports_of_three_nodes_once(self) -> None:
        self.assertEqual([10, 0], [self.seconds_to_warm_up(self.l4) for _ in range(2)])

    def test_l4_uses_ports_again_that_have_left_time_wait(self) -> None:
        self.seconds_to_warm_up(self.l4)
        self.now += 60
        self.assertEqual(10, self.seconds_to_warm_up(self.l4))

    def test_measured_turns_count_too(self) -> None:
        self.l4.note(40_000, 4)
        self.assertEqual(6, self.seconds_to_warm_up(self.l4))

    def test_other_contenders_need_one_warm_up(self) -> None:
        self.assertEqual(3, self.seconds_to_warm_up(self.proxy))
        self.now += 600
        self.assertEqual(0, self.seconds_to_warm_up(self.proxy))

    def test_a_contender_whose_ports_cannot_repeat_gets_no_figure(self) -> None:
        with self.assertRaisesRegex(Failed, "do not repeat"):
            self.seconds_to_warm_up(self.l4, rate=1500)
