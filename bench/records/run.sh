#!/usr/bin/env bash
# bench/records/run.sh - what the log of connections costs, beside HAProxy with its log. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--rate N] [CONTENDER...]
#
# The contenders are gale, gale-text, gale-json, haproxy and haproxy-log (all by default). Those with a log write it to standard output,
# which is a file. Each has its own copy of e2e/topology.sh. In each of --rounds (21), each load takes --seconds (0.5):
#   real    HTTP over a new connection for each request, 32 at a time. Times are for one connection: of the balancer's process, and of the
#           whole machine with client, nodes and packet programs.
#   paced   GaleLB only: --rate (20000) connections per second are opened, and then closed, by BPF_PROG_TEST_RUN. Times are for one second
#           of both: of gale-lb, and of the process that runs the packet programs. The log costs the differences to the contender gale.
# "logged" is the share of the connections that have a line in the file. It can exceed 100, by those that were open when the load ended.
# --quick: one second of gale-text, to see that the benchmark works: no measurement
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source bench/networks.sh
copies=1

((EUID == 0)) || {
	echo "bench records: needs root, for network namespaces: sudo ./build.sh bench records" >&2
	exit 1
}
if [[ " $* " != *" --quick "* ]]; then
	copies=5
	source bench/packages.sh
	proxies=$(unpack_packages proxies haproxy nginx libnginx-mod-stream)
	HAPROXY_LIBRARIES=$(libraries_of "$proxies")
	export HAPROXY=$proxies/usr/sbin/haproxy HAPROXY_LIBRARIES
fi
make --silent -C bench/copies
make --silent -C bench/wire
data=$(mktemp -d)
trap 'remove_networks; rm -rf "$data"' EXIT
trap 'exit 130' INT TERM
for ((copy = 0; copy < copies; copy++)); do add_network -o; done
PYTHONPATH=bench:e2e python3 -B bench/records/measure.py "$data" "${networks[*]}" "$@" || {
	find "$data" -name log -exec tail -v -n 10 {} + >&2
	exit 1
}
