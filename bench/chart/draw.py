"""Shows the outcomes of the comparisons as a table and a chart. Started by run.sh."""

import argparse
import dataclasses
import pathlib

import matplotlib
from matplotlib.figure import Figure

import report
from chart import comparisons, table

COLORS = {"win": "#2166ac", "level": "#999999", "loss": "#d6604d"}


def draw(rows: list[table.Row], file: pathlib.Path) -> None:
    """The scale is logarithmic, so a win and a loss by the same factor have bars of the same length."""
    numbers = [row.numbers for row in rows]
    figure = Figure(figsize=(9, 1 + 0.3 * len(rows)), layout="constrained")
    axes = figure.subplots()
    axes.barh(
        [f"{row.work} ({row.peer})" for row in rows], [lead - 1 for lead, _, _ in numbers], left=1,
        xerr=[[lead - low for lead, low, _ in numbers], [high - lead for lead, _, high in numbers]],
        color=[COLORS[row.verdict] for row in rows], error_kw={"linewidth": 0.8, "capsize": 2})
    axes.axvline(1, color="black", linewidth=0.8)
    axes.set_xscale("log", base=2)
    reach = 1.1 * max(max(2, high, 1 / low) for _, low, high in numbers)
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
    parser.add_argument("results", type=pathlib.Path, nargs="*", metavar="RESULTS")
    options = parser.parse_args()
    rows = table.updated(table.published(), comparisons.read(options.results))
    try:
        draw(rows, options.svg)
    except OSError as error:
        raise SystemExit(f"bench chart: {options.svg}: {error.strerror}") from error
    report.print_table(table.HEAD, map(dataclasses.astuple, rows))


main()
