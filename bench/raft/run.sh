#!/usr/bin/env bash
# bench/raft/run.sh - gale-lb's replicated log beside etcd's.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--kills N] [--entries N] [--only PART,PART] [--against DIRECTORY]
#
# Three processes each on one disk, in the network namespaces of e2e/topology.sh, with fsync. gale-lb gets its writes by
# REST, and etcd by gRPC. Needs root. It unpacks the package etcd-server if etcd is not installed. The parts (all by default):
#   orders     writes of 1, 16 and 256 clients, for --seconds (0.5) in each of --rounds (31)
#   failover   the leader is killed, --kills (20) times with each of two election timeouts
#   memory     resident memory with 10,000 records, measured once
#   restart    a follower is restarted in each of --rounds, after --entries (1000000) writes
# In orders and memory, gale-lb has a cluster key and etcd has TLS. In the other parts, neither has TLS.
# --against: the gale-lb in DIRECTORY takes the place of etcd.
# --quick: gale-lb without etcd for a few seconds, to see that the benchmark works. These figures are no measurement.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root"
prefix=${GALE_BENCH_PREFIX:-galebench-}
data=$root/.build/bench/raft

((EUID == 0)) || {
	echo "bench raft: needs root, for network namespaces: sudo ./build.sh bench raft" >&2
	exit 1
}
if [[ " $* " != *" --"@(quick|against)" "* ]] && ! command -v etcd >/dev/null; then
	source bench/packages.sh
	PATH=$PATH:$(unpack_packages etcd etcd-server)/usr/bin
fi

cleanup() { e2e/topology.sh -p "$prefix" -n 1 down; }
trap cleanup EXIT
rm -rf "$data"
mkdir -p "$data"
[[ ${GALE_BENCH_BUILT:-} ]] || dotnet build bench/raft -c Release -v quiet --nologo >&2
e2e/topology.sh -p "$prefix" -n 1 up
nsenter --net="/run/netns/${prefix}node-1" dotnet bench/raft/bin/Release/net10.0/raft-bench.dll "$prefix" "$data" "$@"
rm -rf "$data"
