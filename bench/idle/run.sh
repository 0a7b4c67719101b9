#!/usr/bin/env bash
# bench/idle/run.sh - what gale-lb and gale-node cost while nothing happens, and how long gale-lb takes to start. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--threads] [DIRECTORY...]
#
# Each round starts three replicas and three nodes of each DIRECTORY (bin by default) in the namespaces of e2e/topology.sh, and measures
#   - processor time, wake-ups and resident memory of each process during --seconds (20) without traffic
#   - the time from the start of a stopped follower until its /readyz answers 200, three times
# Several directories take turns, so that builds can be compared. Heartbeats and health checks have their default intervals;
# GALE_CHECKS_TIMEOUT sets another checks_timeout than 5s.
# --threads: also the processor time and the wake-ups of each thread, in the first round
# --quick: one round of a few seconds, to see that the benchmark works: no measurement
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
prefix=${GALE_BENCH_PREFIX:-galebench-}
topology=("$root/e2e/topology.sh" -p "$prefix" -n 4) # the fourth node is where the measuring process runs

((EUID == 0)) || {
	echo "bench idle: needs root, for network namespaces: sudo ./build.sh bench idle" >&2
	exit 1
}
data=$(mktemp -d)
trap '"${topology[@]}" down; rm -rf "$data"' EXIT
"${topology[@]}" up
export GALE_CHECKS_TIMEOUT=${GALE_CHECKS_TIMEOUT:-5s}
for n in 1 2 3; do
	"${topology[@]}" lb-config "$n" "$data" >"$data/lb-$n.toml"
	"${topology[@]}" node-config "$n" | sed '/^interval\|^timeout/d' >"$data/node-$n.toml"
done
PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1 nsenter --net="/run/netns/${prefix}node-4" \
	python3 "$root/bench/idle/measure.py" "$root" "$prefix" "$data" "$@" || {
	tail -n 20 "$data/log" >&2
	exit 1
}
