#!/usr/bin/env python3
"""report.py BENCH RESULTS FIRST [JSON]: the tables of a benchmark that compares contenders, in Markdown, and its records.

RESULTS has lines of round, contender, metric ("NAME, UNIT") and value, separated by tabs. The first table has minimum / median / maximum,
and the second one the ratios to the contender FIRST.
"""
import json
import pathlib
import statistics
import sys

import rounds

RATES = (", 1/s", ", k/s", ", Gbit/s")
NO_RATIO = dict.fromkeys(["ratio", "ratio_low", "ratio_high", "verdict"])


def number(value):
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def spread(values):
    return {"min": min(values), "median": statistics.median(values), "max": max(values)}


def spread_text(record):
    return " / ".join(number(record[field]) for field in ("min", "median", "max"))


def print_table(head, rows):
    """None is a cell without a figure."""
    print("|" + "".join(f" {title} |" if title else " |" for title in head))
    print("|---" * len(head) + "|")
    for row in rows:
        print("| " + " | ".join("–" if cell is None else str(cell) for cell in row) + " |")
    print()


def print_legend(ratios):
    verdicts = {ratio.verdict for ratio in ratios if ratio}
    if verdicts - {rounds.TOO_FEW}:
        print('A ratio is the median over the rounds, with its 95 % interval. "level": the interval includes 1.')
    if rounds.TOO_FEW in verdicts:
        print("A figure of fewer than 6 rounds has no ratio: these are too few rounds for a 95 % interval.")


def write_json(path, records):
    pathlib.Path(path).write_text(json.dumps(records, indent=1, allow_nan=False) + "\n")


def summarize(bench, results, first):
    """Returns the records and the ratios to the first contender, both by metric and contender.

    Each result is round, contender, metric and value. Several values of one round, as of three replicas, count as one round.
    """
    samples = {}
    for turn, contender, metric, value in results:
        samples.setdefault((metric, contender), {}).setdefault(turn, []).append(float(value))
    metrics = list(dict.fromkeys(metric for metric, _ in samples))
    contenders = sorted(dict.fromkeys(contender for _, contender in samples), key=lambda contender: contender != first)
    by_round = {key: {turn: statistics.median(values) for turn, values in turns.items()} for key, turns in samples.items()}
    records, ratios = {}, {}
    for metric, contender in [(metric, contender) for metric in metrics for contender in contenders if (metric, contender) in samples]:
        key = metric, contender
        # One short round can fall into a stall of the machine.
        idle = list(by_round[key].values()).count(0)
        if metric.endswith(RATES) and idle >= min(2, len(by_round[key])):
            raise SystemExit(f"bench {bench}: {contender} did no work in {idle} rounds of \"{metric}\", so there is no figure")
        ratio = rounds.compare(by_round[key], by_round.get((metric, first), {}))
        if contender != first:
            ratios[key] = ratio
        elif bench == "raft":
            ratio = None  # its records have null for the first contender, and those of the others have 1
        name, _, unit = metric.rpartition(", ")
        records[key] = {
            "bench": bench, "name": name, "variant": contender, "unit": unit, **spread(sum(samples[key].values(), [])),
            **(ratio.fields() if ratio else NO_RATIO), "rounds": by_round[key]}
    return records, ratios


def report(bench, results, first, path=None):
    """Prints the tables of the results that summarize() takes, and writes their records."""
    results = list(results)
    records, ratios = summarize(bench, results, first)
    metrics = list(dict.fromkeys(metric for metric, _ in records))
    contenders = sorted(dict.fromkeys(contender for _, contender, _, _ in results), key=lambda contender: contender != first)
    texts = {key: spread_text(record) for key, record in records.items()}
    print_table(["min / median / max", *contenders], [[metric, *(texts.get((metric, c)) for c in contenders)] for metric in metrics])
    compared = dict.fromkeys(metric for (metric, _), ratio in ratios.items() if ratio and ratio.verdict != rounds.TOO_FEW)
    if compared:
        print_table(["", *contenders], [
            [metric, number(records[metric, first]["median"]), *(ratios.get((metric, c)) for c in contenders[1:])] for metric in compared])
    print_legend(ratios.values())
    if path:
        write_json(path, list(records.values()))


if __name__ == "__main__":
    report(sys.argv[1], [line.split("\t") for line in pathlib.Path(sys.argv[2]).read_text().splitlines()], *sys.argv[3:])
