#!/usr/bin/env bash
# bench/overload/run.sh - whether too much work inside gale-lb harms the clients of an unrelated service, and what nodes cost. Needs root.
#
#   run.sh [--quick] [--json FILE] [--bin DIRECTORY] [--failover-time TIME] [LOAD...]
#   run.sh [--json FILE] [--bin DIRECTORY] --reloads N
#
# Each LOAD (all by default) gets three new replicas with failover = "arp" and default times, and a client with 100 connections a second.
# The run fails if one of these loads costs a connection, a lease or an election:
#   readers   64 clients read the leader's /metrics on its loopback
#   checks    300 services with an HTTP check are added to 20 nodes
#   tls       200 nodes with an HTTPS check are added
#   silence   4,000 servers with a TCP check fall silent
# It fails if the cluster does not recover from these:
#   streams   6,000 nodes connect at once, and send heartbeats; this cluster has no key
#   crowd     the same with 10,000; only on request, because their heartbeats alone fill two cores
#   apply     a file of 6 MB is applied
#   reload    all replicas reload a file with 10,000 new nodes
# And without a client:
#   idle      the processor time of the leader and of HAProxy, at the same time and with the same nodes
# --failover-time: the failover_time during the loads, such as 1s
# --reloads: instead of the loads, compares a cluster after N reloads of 22 kB with a new one. It fails if a start takes more than twice
#   the processor time, or if a replica has more than 1.5 times the memory.
# --bin: the programs of another build
# --quick: only readers, to see that the benchmark works
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root"
source bench/packages.sh
((EUID == 0)) || {
	echo "bench overload: needs root, for network namespaces: sudo ./build.sh bench overload" >&2
	exit 1
}
make --silent -C bench/wire
servers=$(unpack_packages servers nginx haproxy postfix) # those of the tests
prefix=${GALE_BENCH_PREFIX:-galebench-}
data=$root/.build/bench/overload
topology=(e2e/topology.sh -p "$prefix" -n 3 -o) # the third node stands for all servers of the loads, and measures
trap '"${topology[@]}" down' EXIT
trap 'exit 130' INT TERM
rm -rf "$data"
mkdir -p "$data"
"${topology[@]}" up
for host in lb-1 lb-2 lb-3 node-1; do ip -n "$prefix$host" route add 10.98.64.0/18 via 10.98.2.13; done
ulimit -n "$(ulimit -Hn)"
PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1 LD_LIBRARY_PATH=$(libraries_of "$servers") PATH=$servers/usr/sbin:$PATH \
	nsenter --net="/run/netns/${prefix}node-3" python3 bench/overload/measure.py "$prefix" "$data" "$@"
