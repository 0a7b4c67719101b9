#!/usr/bin/env bash
# bench/records/run.sh - what the log of connections costs, beside HAProxy with its log. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--rate N] [CONTENDER...]
#
# The contenders are gale, gale-text, gale-json, haproxy and haproxy-log (all by default). Those with a log write it to standard output,
# which is a file. They take turns on the replica lb-1 of e2e/topology.sh, and each load takes --seconds (3):
#   real    HTTP over a new connection for each request, 32 at a time. Times are for one connection: of the balancer's process, and of the
#           whole machine with client, nodes and packet programs.
#   paced   GaleLB only: --rate (20000) connections per second are opened, and then closed, by BPF_PROG_TEST_RUN. Times are for one second
#           of both: of gale-lb, and of the process that runs the packet programs. The log costs the differences to the contender gale.
# "logged" is the share of the connections that have a line in the file.
# --quick: one second of gale-text, to see that the benchmark works: no measurement
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
prefix=${GALE_BENCH_PREFIX:-galebench-}
topology=(e2e/topology.sh -p "$prefix" -l 1 -n 4 -w -o) # the fourth node is where the measuring process runs

((EUID == 0)) || {
	echo "bench records: needs root, for network namespaces: sudo ./build.sh bench records" >&2
	exit 1
}
if [[ " $* " != *" --quick "* ]]; then
	source bench/packages.sh
	proxies=$(unpack_packages proxies haproxy nginx libnginx-mod-stream)
	HAPROXY_LIBRARIES=$(libraries_of "$proxies")
	export HAPROXY=$proxies/usr/sbin/haproxy HAPROXY_LIBRARIES
fi
make --silent -C bench/copies
make --silent -C bench/wire
data=$(mktemp -d)
trap '"${topology[@]}" down; rm -rf "$data"' EXIT
trap 'exit 130' INT TERM
"${topology[@]}" up
nsenter --net="/run/netns/${prefix}client" sysctl -qw net.ipv4.ip_local_port_range='1024 65535'
# Contenders use the same ports towards the nodes. None should meet the TIME_WAIT of the one before.
for n in 1 2 3; do nsenter --net="/run/netns/${prefix}node-$n" sysctl -qw net.ipv4.tcp_max_tw_buckets=0; done
PYTHONPATH=bench PYTHONDONTWRITEBYTECODE=1 nsenter --net="/run/netns/${prefix}node-4" \
	python3 bench/records/measure.py "$data" "$prefix" "$@" || {
	tail -n 20 "$data/log" >&2
	exit 1
}
