#!/usr/bin/env bash
# run.sh [--quick] [--json FILE] [--nodes N] [--seconds N] [--idle SECONDS] [--elections N] [--checks N] [--services N] [--defined N]
#   [--connections N] - a cluster with many nodes.
#
# Three replicas with their programs in the kernel, in the network namespaces of e2e/topology.sh, and in one more a process that is
# N nodes, each with a stream of its own and a heartbeat a second. The default is 2,500 for each core, and at most 10,000.
# Needs root. ./build.sh bench cluster.
# --elections N: instead of all that, N elections while other processes take most of the processors.
# --checks N: instead of all that, N nodes without gale-node, which each replica checks every second by TCP, and then by HTTP;
#   N / 10 by HTTPS, at most 50.
# --services N, --defined N: instead of all that, the cost of a write and of a status with so many services and nodes in the replicas' files.
#   Each service has at least two nodes of its own.
# --connections N: instead of all that, N nodes with their own connections and the code of gale-node. The run fails unless they return
#   within 15 s when their only replica restarts, and none is removed when one of three replicas is lost. --quick leaves out the losses.
# --quick: a few seconds, to see that the benchmark works. These figures are no measurement.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root"
prefix=${GALE_BENCH_PREFIX:-galebench-}
data=$root/.build/bench/cluster

((EUID == 0)) || {
	echo "bench cluster: needs root, for network namespaces: sudo ./build.sh bench cluster" >&2
	exit 1
}

cleanup() { e2e/topology.sh -p "$prefix" -n 1 down; }
trap cleanup EXIT
rm -rf "$data"
mkdir -p "$data"
[[ ${GALE_BENCH_BUILT:-} ]] || dotnet build bench/cluster -c Release -v quiet --nologo >&2
e2e/topology.sh -p "$prefix" -n 1 up
# Nodes have machines of their own: what is late should be late at the replicas.
nsenter --net="/run/netns/${prefix}node-1" nice -n -10 dotnet bench/cluster/bin/Release/net10.0/cluster-bench.dll "$prefix" "$data" "$@"
rm -rf "$data"
