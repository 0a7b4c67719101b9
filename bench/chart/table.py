"""The first table of the manual's page of benchmarks. It keeps the rows of the benchmarks that are not measured again."""

import dataclasses
import pathlib
import re
import sys

import report
from chart import comparisons

PAGE = pathlib.Path(__file__).parents[2] / "docs/reference/benchmarks.md"
HEAD = ["work", "unit", "GaleLB", "other product", "GaleLB's lead", "result"]
LEAD = re.compile(r"([\d.]+) \(([\d.]+)–([\d.]+)\)")


@dataclasses.dataclass(frozen=True)
class Row:
    work: str
    unit: str
    ours: str
    theirs: str
    lead: str
    verdict: str

    @property
    def peer(self) -> str:
        return self.theirs.partition(":")[0]

    @property
    def numbers(self) -> list[float]:
        """The lead, and the ends of its interval."""
        found = LEAD.fullmatch(self.lead)
        if not found:
            raise SystemExit(f'bench chart: {PAGE}: "{self.lead}" is no lead with an interval')
        return [float(number) for number in found.groups()]


def row_of(outcome: comparisons.Outcome) -> Row:
    comparison = outcome.comparison
    return Row(
        comparison.work, comparison.unit, report.number(outcome.ours), f"{comparison.peer}: {report.number(outcome.theirs)}",
        f"{outcome.lead:.2f} ({outcome.low:.2f}–{outcome.high:.2f})", outcome.verdict)


def published() -> list[Row]:
    table = next(part for part in PAGE.read_text(encoding="utf-8").split("\n\n") if part.startswith("|"))
    return [Row(*(cell.strip() for cell in line.strip("|").split("|"))) for line in table.splitlines()[2:]]


def updated(rows: list[Row], results: comparisons.Results) -> list[Row]:
    """Replaces the rows of each benchmark that has results. The largest lead comes first."""
    measured = [one for one in comparisons.ALL if one.ours[0] in {key[0] for key in results}]
    rows = [row for row in rows if (row.work, row.peer) not in {(one.work, one.peer) for one in measured}]
    for one in measured:
        outcome = comparisons.judge(one, results)
        if comparisons.has_served_clients(one, results):
            rows.append(row_of(outcome))
        else:
            print(f'bench chart: "{one.work}" is left out, because clients had to wait', file=sys.stderr)
    return sorted(rows, key=lambda row: -row.numbers[0])
