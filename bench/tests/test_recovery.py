"""Tests the counting, the verdicts and the options of bench recovery, with fixed figures in place of measurements."""

import contextlib
import io
import json
import pathlib
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).parents[2] / "e2e"))

from chart import comparisons  # noqa: E402
from recovery import measure, situations, verdicts  # noqa: E402
from recovery.figures import ANSWERED, UNITS, Connection, Death, count  # noqa: E402

STATIC, AGENT = verdicts.DEFAULTS
DEATH = Death(5.0, 5.01)


def answered(begun: float, took: float = 0.001) -> Connection:
    return Connection(begun, begun, begun + took, ANSWERED)


def steady(first: int, last: int) -> list[Connection]:
    """Returns a quick connection for each hundredth of a second."""
    return [answered(n / 100) for n in range(first, last + 1)]


def figures(**values: float) -> dict[str, float]:
    return dict.fromkeys(UNITS, 0.0) | values


def good_results(rounds: int = 3) -> verdicts.Results:
    """Returns figures with which GaleLB is exactly at each limit."""
    ours = {"node_silent": figures(waited=6), "server_hangs": figures(failed=120), "holder_cut_off": figures(failed=50),
            "holder_dies": figures(pause=0.57), "leader_dies": figures(pause=0.67)}
    theirs = {"node_silent": figures(waited=2), "server_hangs": figures(failed=120), "holder_cut_off": figures(failed=100),
              "holder_dies": figures(pause=0.3)}
    sides = {**dict.fromkeys(verdicts.DEFAULTS + verdicts.TUNED, ours), verdicts.PEER: theirs}
    return {(name, service): [side.get(name, figures())] * rounds for name in situations.DEFAULT for service, side in sides.items()}


class CountTests(unittest.TestCase):
    def failed_and_accepted(self, connection: Connection) -> tuple[float, float]:
        found = count([*steady(0, 1000), connection], [DEATH])
        return found["failed"], found["accepted"]

    def test_quick_answers_count_as_nothing(self) -> None:
        found = count([*steady(0, 100), answered(0.5, 0.149)], [])
        self.assertAlmostEqual(0.01, found.pop("pause"))
        self.assertEqual({0}, set(found.values()))

    def test_failed_and_slow_connections_add_their_times(self) -> None:
        found = count([*steady(0, 900), answered(1, 1), Connection(2, None, 4, "timeout"), Connection(4, None, 4, "ECONNREFUSED")], [])
        self.assertEqual((2, 1, 3, 3), (found["failed"], found["slow"], found["waited"], found["span"]))

    def test_the_pause_ends_with_the_next_answer(self) -> None:
        waiting = [answered(n / 100, 1) for n in range(101, 160)]
        self.assertAlmostEqual(0.6, count([*steady(0, 100), *waiting, *steady(160, 300)], [])["pause"])

    def test_a_pause_without_an_end_lasts_until_the_last_connection(self) -> None:
        self.assertAlmostEqual(3.999, count([*steady(0, 100), Connection(5, None, 7, "timeout")], [])["pause"])

    def test_a_request_that_the_dying_server_had_accepted_is_no_failure(self) -> None:
        self.assertEqual((0, 1), self.failed_and_accepted(Connection(4.999, 4.999, 5.005, "ECONNRESET")))
        self.assertEqual(0, count([*steady(0, 1000), Connection(4.999, 4.999, 7, "timeout")], [DEATH])["waited"])

    def test_a_refusal_during_the_death_is_a_failure(self) -> None:
        self.assertEqual((1, 0), self.failed_and_accepted(Connection(5.005, None, 5.006, "ECONNREFUSED")))

    def test_a_request_that_a_hung_server_accepts_is_a_failure(self) -> None:
        self.assertEqual((1, 0), self.failed_and_accepted(Connection(5.005, 5.02, 7, "timeout")))

    def test_a_failure_with_an_earlier_cause_counts(self) -> None:
        self.assertEqual((1, 0), self.failed_and_accepted(Connection(4.9, 4.9, 4.95, "ECONNRESET")))
        self.assertEqual((1, 0), self.failed_and_accepted(Connection(4, 4, 6, "timeout")))


class VerdictTests(unittest.TestCase):
    @staticmethod
    def failing(situation: str, service: str, figure: str, *values: float) -> list[tuple[str, str]]:
        results = good_results() | {(situation, service): [figures(**{figure: value}) for value in values]}
        return [(one.requirement.situation, one.service) for one in verdicts.judge(results) if not one.holds]

    def test_figures_at_the_limits_hold(self) -> None:
        self.assertEqual({True}, {one.holds for one in verdicts.judge(good_results())})

    def test_each_requirement_fails_just_above_its_limit(self) -> None:
        for situation, figure, value in (
                ("server_killed", "failed", 1), ("server_killed", "slow", 1), ("servers_restart", "failed", 1),
                ("servers_restart", "slow", 1), ("node_silent", "waited", 6.1), ("server_hangs", "failed", 121),
                ("holder_cut_off", "failed", 51), ("leader_dies", "pause", 0.68)):
            for service in STATIC, AGENT:
                self.assertEqual([(situation, service)], self.failing(situation, service, figure, value, value, value))

    def test_one_bad_round_fails_a_limit_of_its_own(self) -> None:
        for situation, figure, value in ("server_killed", "slow", 1), ("node_silent", "waited", 7), ("leader_dies", "pause", 1.2):
            self.assertEqual([(situation, STATIC)], self.failing(situation, STATIC, figure, 0, value, 0))

    def test_comparisons_with_the_pair_use_medians(self) -> None:
        self.assertEqual([], self.failing("server_hangs", STATIC, "failed", 100, 120, 160))
        self.assertEqual([], self.failing("holder_cut_off", verdicts.PEER, "failed", 60, 100, 110))
        self.assertEqual(2, len(self.failing("holder_cut_off", verdicts.PEER, "failed", 60, 99, 500)))

    def test_a_hung_server_is_also_judged_with_the_check_times_of_the_pair(self) -> None:
        self.assertEqual([("server_hangs", verdicts.TUNED[0])], self.failing("server_hangs", verdicts.TUNED[0], "failed", 121))

    def test_the_leader_is_compared_with_a_follower_of_the_same_service(self) -> None:
        self.assertEqual([("leader_dies", AGENT)], self.failing("holder_dies", AGENT, "pause", 0.5, 0.56, 0.9))

    def test_the_aim_is_named_when_it_is_reached(self) -> None:
        results = good_results() | {("server_hangs", STATIC): [figures(failed=60)], ("server_hangs", AGENT): [figures(failed=61)]}
        texts = [str(one) for one in verdicts.judge(results) if one.requirement.situation == "server_hangs"]
        self.assertEqual(["holds, and reaches the aim", "holds"], texts[:2])


class CommandTests(unittest.TestCase):
    def setUp(self) -> None:
        self.file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "recovery.json")

    def expect(self, status: int, text: str, results: verdicts.Results, *arguments: str, stall: float = 0) -> None:
        options = measure.parse_options(["pair", "--json", str(self.file), *arguments])
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(status, measure.conclude(options, results, {"node_silent": stall}))
        self.assertIn(text, output.getvalue())

    def test_a_run_passes_if_all_verdicts_hold(self) -> None:
        self.expect(0, "14 hold, 0 fail, 0 not measured", good_results())

    def test_one_verdict_fails_the_run_unless_it_is_quick(self) -> None:
        results = good_results() | {("server_killed", AGENT): [figures(slow=4)]}
        self.expect(1, f"| {AGENT} | 4 | 0 | – | FAILS |", results)
        failed = [(one["name"], one["variant"]) for one in json.loads(self.file.read_text()) if one.get("holds") is False]
        self.assertEqual([("server_killed: requirement", AGENT)], failed)
        self.expect(0, "--quick gives no verdicts", results, "--quick")

    def test_without_the_pair_its_comparisons_do_not_hold(self) -> None:
        self.expect(0, "8 hold, 0 fail, 6 not measured", {key: value for key, value in good_results().items() if key[1] != verdicts.PEER})

    def test_a_stall_of_the_client_is_reported(self) -> None:
        self.expect(0, "The client stalled for 0.20 s in node_silent", good_results(), stall=0.2)

    def test_the_chart_finds_its_figures(self) -> None:
        self.expect(0, "14 hold", good_results(6))
        results = comparisons.read([self.file])
        outcomes = [comparisons.judge(one, results) for one in comparisons.ALL if one.ours[0] == "recovery"]
        self.assertEqual([(0.57, 0.3, "loss")] * 2, [(one.ours, one.theirs, one.verdict) for one in outcomes])

    def test_the_leader_needs_the_follower_for_comparison(self) -> None:
        self.assertEqual(["holder_dies", "leader_dies"], measure.parse_options(["pair", "--only", "leader_dies"]).only)

    def test_wrong_arguments_are_named(self) -> None:
        for text, arguments in (
                ("no situation 'flood'", ["--only", "flood"]), ("no contender 'nginx'", ["nginx"]),
                ("--json needs a file", ["--json", str(self.file.parent)]), ("no program", ["--programs", str(self.file.parent)])):
            with contextlib.redirect_stderr(io.StringIO()) as errors, self.assertRaisesRegex(SystemExit, "2"):
                measure.parse_options(arguments)
            self.assertIn(text, errors.getvalue())
