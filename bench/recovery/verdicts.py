"""What GaleLB must achieve with L4, and whether the figures of a run show that."""

import dataclasses
import statistics
from collections.abc import Callable, Iterator

Results = dict[tuple[str, str], list[dict[str, float]]]  # for a situation and a service, the figures of each round

PEER = "pair-tuned"
DEFAULTS = ("gale l4 static", "gale l4 gale-node")
TUNED = ("gale-tuned l4 static", "gale-tuned l4 gale-node")
NOT_MEASURED = "not measured"


@dataclasses.dataclass(frozen=True)
class Limit:
    """A constant plus a share of another median: that of a service in the same situation, or of the same service in a situation."""

    constant: float = 0
    share: float = 0
    service: str = ""
    situation: str = ""


@dataclasses.dataclass(frozen=True)
class Requirement:
    situation: str
    text: str
    figures: tuple[str, ...]  # their sum counts
    limit: Limit
    aim: Limit | None = None
    over_rounds: Callable[[list[float]], float] = max
    services: tuple[str, ...] = DEFAULTS


# The time that a check needs to find a fault depends on when it last ran. So the comparisons with the pair use medians.
REQUIREMENTS = [
    Requirement("server_killed", "none fails or is slow", ("failed", "slow"), Limit(0)),
    Requirement("servers_restart", "none fails or is slow", ("failed", "slow"), Limit(0)),
    Requirement("node_silent", "all waits add up to at most 6 s", ("waited",), Limit(6), aim=Limit(share=0.5, service=PEER)),
    Requirement("server_hangs", "no more fail than with the tuned pair", ("failed",), Limit(share=1, service=PEER),
                aim=Limit(share=0.5, service=PEER), over_rounds=statistics.median, services=DEFAULTS + TUNED),
    Requirement("holder_cut_off", "at most half as many fail as with the tuned pair", ("failed",), Limit(share=0.5, service=PEER),
                aim=Limit(0), over_rounds=statistics.median),
    Requirement("leader_dies", "the pause is at most 0.1 s longer than in holder_dies", ("pause",),
                Limit(0.1, share=1, situation="holder_dies")),
]


@dataclasses.dataclass(frozen=True)
class Verdict:
    """None stands for a figure that the run has not measured."""

    requirement: Requirement
    service: str
    rounds: list[float]
    limit: float | None
    aim: float | None

    @property
    def value(self) -> float | None:
        return self.requirement.over_rounds(self.rounds) if self.rounds else None

    def is_within(self, limit: float | None) -> bool | None:
        return None if self.value is None or limit is None else round(self.value - limit, 6) <= 0

    @property
    def holds(self) -> bool | None:
        return self.is_within(self.limit)

    def __str__(self) -> str:
        if self.holds is None:
            return NOT_MEASURED
        if not self.holds:
            return "FAILS"
        return "holds, and reaches the aim" if self.is_within(self.aim) else "holds"


def judge(results: Results) -> Iterator[Verdict]:
    def rounds_of(requirement: Requirement, situation: str, service: str) -> list[float]:
        return [sum(figures[name] for name in requirement.figures) for figures in results.get((situation, service), [])]

    def value_of(limit: Limit | None, requirement: Requirement, service: str) -> float | None:
        if limit is None:
            return None
        if not limit.share:
            return limit.constant
        other = rounds_of(requirement, limit.situation or requirement.situation, limit.service or service)
        return limit.constant + limit.share * statistics.median(other) if other else None

    for requirement in REQUIREMENTS:
        for service in requirement.services:
            limit, aim = (value_of(each, requirement, service) for each in (requirement.limit, requirement.aim))
            yield Verdict(requirement, service, rounds_of(requirement, requirement.situation, service), limit, aim)
