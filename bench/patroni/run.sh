#!/usr/bin/env bash
# bench/patroni/run.sh - repeats the guide to PostgreSQL, and shows for how long writers pause with gale-lb and with HAProxy. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N]
#
# Each round is one "./build.sh guides postgresql": a switchover, and then the primary's machine dies.
# --quick: one round, to see that the benchmark works: no measurement
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

json='' rounds=6
while (($#)); do
	case $1 in
	--quick) rounds=1 ;;
	--json) json=${2:?--json needs a file} && shift ;;
	--rounds) rounds=${2:?--rounds needs a number} && shift ;;
	*)
		echo "bench patroni: unknown argument $1; ./build.sh bench patroni --help lists them" >&2
		exit 2
		;;
	esac
	shift
done

data=$(mktemp -d)
trap 'rm -rf "$data"' EXIT
trap 'exit 130' INT TERM
for ((round = 0; round < rounds; round++)); do
	GALE_GUIDES_PREFIX=${GALE_BENCH_PREFIX:-galebench-} e2e/guides/run.sh postgresql --json "$data/round.json" >&2
	jq -r --arg round "$round" '
		{"no write for, s": .["switchover: writers pause, s"], "no write after a death for, s": .["the primary dies: writers pause, s"]}
		| to_entries[] | [$round, "haproxy", .key, .value.HAProxy], [$round, "gale-lb", .key, .value.GaleLB] | @tsv
	' "$data/round.json" >>"$data/results.tsv"
done
python3 bench/report.py patroni "$data/results.tsv" haproxy ${json:+"$json"}
