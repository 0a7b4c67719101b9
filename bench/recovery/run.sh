#!/usr/bin/env bash
# bench/recovery/run.sh - what new connections notice when a server or a balancer fails, beside HAProxy with keepalived. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--only SITUATION,SITUATION|all] [--hook tc|xdp] [--ip 4|6] [--programs DIRECTORY]
#          [CONTENDER...]
#
# The CONTENDERs (all by default) run at the same time, and meet the same faults. The run first prints all settings that it changes.
#   gale, gale-tuned   three replicas with a key, and four services: L4 and L2, each with static nodes and with gale-node
#   pair, pair-tuned   two machines with HAProxy in TCP mode and keepalived. The tuned pair has a second service in HTTP mode
# Each service has three nodes, and gets 100 new connections a second. These SITUATIONs run by default:
#   server_killed      the server of one node gets SIGKILL
#   servers_restart    all three servers restart in turn: each is away for 1 s, and the next follows 1 s later
#   node_silent        the machine of one node goes silent
#   server_hangs       the server of one node is paused, and its kernel accepts connections
#   holder_cut_off     the holder of the address reaches no node, but still the clients and the other balancers
#   holder_dies        both cables of the holder are unplugged
#   leader_dies        the same, and the holder also leads the cluster. It is compared with holder_dies, which then runs too
# These have no requirement, and run with --only:
#   holder_restarts    the holder's programs stop in order, and start again
#   other_dies         both cables of a machine without the address are unplugged: of the leader, or of the pair's backup
#   cable_pulled       the holder's private cable is unplugged
# --rounds: by default 3. One round of the default situations takes about 2 minutes
# --hook: where GaleLB's packet programs run; by default tc, which xdp_mode = "auto" chooses on a veth
# --ip: the IP version of clients and nodes; by default 4
# --programs: gale-lb, gale-node and galectl of that directory; build.sh then builds nothing
# --quick: one round of server_killed and holder_dies with gale and pair-tuned, to see that the benchmark works: no verdicts
# The run ends with a verdict for each requirement of docs/reference/benchmarks.md#recovery-beside-haproxy-with-keepalived.
# Exit status: 1 if a requirement does not hold or the measurement has failed, 2 for wrong arguments.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
if [[ " $* " == *" "@(-h|--help)" "* ]]; then
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0"
	exit
fi
cd "$root"
export PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1
contenders=$(python3 -m recovery.measure "$@") # rejects wrong options before anything starts
((EUID == 0)) || {
	echo "bench recovery: needs root, for network namespaces: sudo ./build.sh bench recovery" >&2
	exit 1
}
source bench/packages.sh
packages=$(unpack_packages servers nginx haproxy postfix) # those of the tests
libraries=$(libraries_of "$packages") PATH=$packages/usr/sbin:$PATH
if [[ $contenders == *pair* ]]; then
	packages=$(unpack_packages keepalived keepalived conntrackd) # those of bench failover
	libraries+=:$(libraries_of "$packages") PATH=$packages/usr/sbin:$PATH
fi

prefix=${GALE_BENCH_PREFIX:-galebench-}
trap 'e2e/topology.sh -p "$prefix" down' EXIT
trap 'exit 130' INT TERM
rm -rf .build/bench/recovery
mkdir -p .build/bench/recovery
ulimit -n "$(ulimit -Hn)"
LD_LIBRARY_PATH=$libraries python3 -m recovery.measure --prefix "$prefix" "$@" &
trap 'kill $!; exit 130' INT TERM
wait $!
