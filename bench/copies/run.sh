#!/usr/bin/env bash
# bench/copies/run.sh - what it costs replicas to copy their connections to each other. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--rate N] [DIRECTORY...]
#
# Each round starts three replicas of each DIRECTORY (bin by default) in the namespaces of e2e/topology.sh with failover = "bgp": first without
# source_addresses, then with them, so that connections are copied. Three times, TCP connections through one follower are opened, --rate (20000)
# per second for --seconds (3), and then closed at the same rate. The processor time of both followers is measured, with what the kernel spends
# for them. There are no clients, which would need more than two processors: the packet programs get the packets by BPF_PROG_TEST_RUN.
# "Copying costs" is the difference of the minima.
# --quick: one round of a second, to see that the benchmark works: no measurement
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
prefix=${GALE_BENCH_PREFIX:-galebench-}
topology=("$root/e2e/topology.sh" -p "$prefix" -n 4) # the fourth node is where the measuring process runs

((EUID == 0)) || {
	echo "bench copies: needs root, for network namespaces: sudo ./build.sh bench copies" >&2
	exit 1
}
make --silent -C "$root/bench/copies"
data=$(mktemp -d)
trap '"${topology[@]}" down; rm -rf "$data"' EXIT
trap 'exit 130' INT TERM
"${topology[@]}" up
export GALE_CHECKS_TIMEOUT=5s GALE_FAILOVER=bgp GALE_XDP_MODE=tc GALE_ON_EXIT=detach
for n in 1 2 3; do
	"${topology[@]}" lb-config "$n" "$data" >"$data/lb-$n-off.toml"
	GALE_MOVING_SOURCES=true "${topology[@]}" lb-config "$n" "$data" >"$data/lb-$n-on.toml"
	"${topology[@]}" node-config "$n" >"$data/node-$n.toml"
done
PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1 nsenter --net="/run/netns/${prefix}node-4" \
	python3 "$root/bench/copies/measure.py" "$root" "$data" "$root/.build/bench/copies/flows" "$prefix" "$@" || {
	tail -n 20 "$data/log" >&2
	exit 1
}
