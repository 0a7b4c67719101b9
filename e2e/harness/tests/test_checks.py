"""Tests the waits. None of them depends on the clock: a negative limit allows exactly one attempt."""

import unittest
from unittest import mock

from harness.checks import Failed, becomes, wait


class CheckTests(unittest.TestCase):
    def test_Wait_ServerAnswersLater_ReturnsItsValue(self) -> None:
        condition = mock.Mock(side_effect=[ConnectionRefusedError(), [], ["lb-2"]])
        self.assertEqual(wait("a replica leads", condition, pause=0), ["lb-2"])

    def test_Wait_TimeIsOver_NamesTheConditionAndTheLastError(self) -> None:
        with self.assertRaisesRegex(Failed, r"^a replica leads, within -1 s \(no route\)$"):
            wait("a replica leads", mock.Mock(side_effect=[OSError("no route")]), seconds=-1)

    def test_Becomes_FalseValueIsExpected_WaitsForIt(self) -> None:
        observe = mock.Mock(side_effect=[OSError(), ["web"], []])
        becomes("the services", observe, [], pause=0)
        self.assertEqual(observe.call_count, 3)

    def test_Becomes_TimeIsOver_NamesBothValues(self) -> None:
        with self.assertRaisesRegex(Failed, "^the holder: expected 2 within -1 s, found 3$"):
            becomes("the holder", lambda: 3, 2, seconds=-1)

    def test_WaitAndBecomes_ConditionFails_EndAtOnce(self) -> None:
        with self.assertRaisesRegex(Failed, "^ended$"):
            wait("it is ready", mock.Mock(side_effect=[Failed("ended")]))
        with self.assertRaisesRegex(Failed, "^ended$"):
            becomes("its status", mock.Mock(side_effect=[Failed("ended")]), 200)
