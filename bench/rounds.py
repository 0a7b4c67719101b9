"""How all benchmarks compare contenders. docs/reference/benchmarks.md#method describes it."""

import argparse
import dataclasses
import fractions
import math
import random
import statistics

RISK = 0.05  # that an interval misses the true median
TOO_FEW = "too few rounds"


def in_turn(contenders):
    """The order of one round. Chance decides it, so that neither a position nor a slow phase of the machine favors a contender."""
    return random.sample(list(contenders), len(contenders))


def rank(count, risk=RISK):
    """The largest k for which the kth smallest and the kth largest of count values enclose their true median; 0 if there is none.

    Each value is below the median with a probability of one half, whatever the distribution is.
    """
    k, outcomes = 0, 1
    while fractions.Fraction(2 * outcomes, 2 ** count) <= risk:
        k += 1
        outcomes += math.comb(count, k)
    return k


def quotient(value, base):
    if base:
        return value / base
    return math.inf if value else 1.0


def hundredths(value, direction):
    return direction(round(100 * value, 6)) / 100 if math.isfinite(value) else value


@dataclasses.dataclass(frozen=True)
class Ratio:
    """The median of the ratios of all rounds. The ends of its interval are rounded outward, and are None if rounds are too few."""

    median: float
    low: float | None
    high: float | None

    @property
    def verdict(self):
        if self.low is None:
            return TOO_FEW
        if self.low > 1:
            return "higher"
        return "lower" if self.high < 1 else "level"

    def __str__(self):
        if self.low is None:
            return TOO_FEW
        return f"{self.median:.2f} ({self.low:.2f}–{self.high:.2f})" + (" level" if self.verdict == "level" else "")

    def fields(self):
        """For JSON, which has no infinity."""
        numbers = {"ratio": round(self.median, 3), "ratio_low": self.low, "ratio_high": self.high}
        return {name: None if value == math.inf else value for name, value in numbers.items()} | {"verdict": self.verdict}


def compare(values, base, risk=RISK):
    """The Ratio of two dictionaries from round to figure; None if no round has both, or if the base is 0 in all of those."""
    shared = values.keys() & base.keys()
    if not any(base[turn] for turn in shared):
        return None
    ratios = sorted(quotient(values[turn], base[turn]) for turn in shared)
    if k := rank(len(ratios), risk):
        return Ratio(statistics.median(ratios), hundredths(ratios[k - 1], math.floor), hundredths(ratios[-k], math.ceil))
    return Ratio(statistics.median(ratios), None, None)


def count(text):
    """Parses --rounds."""
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text}: a whole number above 0 is expected")
    return int(text)


def seconds(text):
    """Parses --seconds."""
    if not 0.01 <= float(text) <= 600:
        raise argparse.ArgumentTypeError(f"{text}: 0.01 to 600 seconds are expected")
    return float(text)
