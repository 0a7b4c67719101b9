"""Shows the outcomes of the comparisons as a table and a chart. Started by run.sh."""

import argparse
import pathlib

import matplotlib
from matplotlib.figure import Figure

import report
from chart import comparisons

COLORS = {"win": "#2166ac", "level": "#999999", "loss": "#d6604d"}


def print_table(outcomes: list[comparisons.Outcome]) -> None:
    report.print_table(["work", "unit", "GaleLB", "other product", "GaleLB's lead", "result"], [
        [
            one.comparison.work, one.comparison.unit, report.number(one.ours), f"{one.comparison.peer}: {report.number(one.theirs)}",
            f"{one.lead:.2f} ({one.low:.2f}–{one.high:.2f})", one.verdict,
        ]
        for one in outcomes])


def draw(outcomes: list[comparisons.Outcome], file: pathlib.Path) -> None:
    """The scale is logarithmic, so a win and a loss by the same factor have bars of the same length."""
    figure = Figure(figsize=(9, 1 + 0.3 * len(outcomes)), layout="constrained")
    axes = figure.subplots()
    axes.barh(
        [f"{one.comparison.work} ({one.comparison.peer})" for one in outcomes], [one.lead - 1 for one in outcomes], left=1,
        xerr=[[max(0, one.lead - one.low) for one in outcomes], [max(0, one.high - one.lead) for one in outcomes]],
        color=[COLORS[one.verdict] for one in outcomes], error_kw={"linewidth": 0.8, "capsize": 2})
    axes.axvline(1, color="black", linewidth=0.8)
    axes.set_xscale("log", base=2)
    reach = 1.1 * max(max(2, one.high, 1 / one.low) for one in outcomes)
    axes.set_xlim(1 / reach, reach)
    axes.xaxis.set_major_formatter("{x:g}")
    axes.set_xlabel("GaleLB's lead, with its 95 % interval; above 1, GaleLB is better")
    axes.invert_yaxis()
    axes.spines[["top", "right"]].set_visible(False)
    # The same results give the same file.
    with matplotlib.rc_context({"svg.hashsalt": "galelb", "svg.fonttype": "none"}):
        figure.savefig(file, format="svg", metadata={"Date": None})


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench chart")
    parser.add_argument("--svg", type=pathlib.Path, default="docs/images/benchmarks.svg", metavar="FILE")
    parser.add_argument("results", type=pathlib.Path, nargs="+", metavar="RESULTS")
    options = parser.parse_args()
    results = comparisons.read(options.results)
    outcomes = sorted((comparisons.judge(one, results) for one in comparisons.ALL), key=lambda one: -one.lead)
    try:
        draw(outcomes, options.svg)
    except OSError as error:
        raise SystemExit(f"bench chart: {options.svg}: {error.strerror}") from error
    print_table(outcomes)


main()
