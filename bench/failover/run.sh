#!/usr/bin/env bash
# bench/failover/run.sh - whether connections survive a failed balancer, with gale-lb and with keepalived and conntrackd. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--seconds N] [--replicas N] [--failover-time TIME] [--only FAULT,FAULT] [CONTENDER...]
#
# A CONTENDER (both by default) has one service address in the namespaces of e2e/topology.sh:
#   keepalived     two machines with keepalived (advert_int 0.1), DNAT by nftables, and conntrackd (NOTRACK)
#   gale-lb        three replicas, or --replicas N, with failover = "arp" and source_addresses
# Under 500 open connections that ask every 200 ms, 4 downloads and 100 new connections a second, each FAULT hits the holder of the address:
#   machine_dies   both cables of its machine are unplugged
#   machine_returns  they are plugged in again
#   leader_dies    as machine_dies, and the machine also leads the cluster
#   killed         gale-lb, or keepalived, gets SIGKILL
#   paused         all its processes are paused for 10 s
#   partition      it and the other balancers do not reach each other; clients and nodes reach all
#   stopped        gale-lb, or keepalived, gets SIGTERM
# The load goes on for --seconds (6) after the fault.
# "Holders" are machines that answer ARP requests for the address. "New connections fail" while they are not answered within 0.4 s.
# For machine_dies, leader_dies and stopped, bench recovery has the figures of new connections.
# --failover-time: failover_time of gale-lb, such as 200ms or 5s; --seconds should be at least 4 more than that
# --quick: one fault of gale-lb, to see that the benchmark works: no measurement
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root"
source bench/packages.sh

json='' replicas=3 options=() contenders=()
while (($#)); do
	case $1 in
	--quick) contenders=(gale-lb) options+=(--rounds 1 --seconds 5 --only machine_dies) ;;
	--json) json=${2:?--json needs a file} && shift ;;
	--replicas) replicas=${2:?--replicas needs a number} && shift ;;
	--failover-time) export GALE_FAILOVER_TIME=${2:?--failover-time needs a time} && shift ;;
	--rounds | --seconds | --only) options+=("$1" "${2:?$1 needs a value}") && shift ;;
	keepalived | gale-lb) contenders+=("$1") ;;
	*)
		echo "bench failover: unknown argument $1; ./build.sh bench failover --help lists them" >&2
		exit 2
		;;
	esac
	shift
done
((${#contenders[@]})) || contenders=(keepalived gale-lb)
((EUID == 0)) || {
	echo "bench failover: needs root, for network namespaces: sudo ./build.sh bench failover" >&2
	exit 1
}

packages='' libraries='' machines=$replicas
if [[ " ${contenders[*]} " == *" keepalived "* ]]; then
	machines=$((replicas + 2)) # the last two are for keepalived
	packages=$(unpack_packages keepalived keepalived conntrackd)
	libraries=$(libraries_of "$packages")
fi
make --silent -C bench/wire

prefix=${GALE_BENCH_PREFIX:-galebench-} data=$root/.build/bench/failover
topology=(e2e/topology.sh -p "$prefix" -n 4) # the fourth node is where the measuring process runs
cleanup() { "${topology[@]}" down; }
trap cleanup EXIT
trap 'exit 130' INT TERM
rm -rf "$data"
mkdir -p "$data"
"${topology[@]}" -l "$machines" up
for ((n = 1; n <= machines; n++)); do nsenter --net="/run/netns/${prefix}lb-$n" sysctl -qw net.ipv4.conf.all.arp_announce=2; done
for ((n = 1; n <= replicas; n++)); do
	GALE_FAILOVER=arp GALE_MOVING_SOURCES=true "${topology[@]}" -l "$replicas" lb-config "$n" "$data" >"$data/lb-$n.toml"
done
for n in 1 2 3; do "${topology[@]}" -l "$replicas" node-config "$n" >"$data/node-$n.toml"; done
PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1 LD_LIBRARY_PATH=$libraries nsenter --net="/run/netns/${prefix}node-4" \
	python3 bench/failover/measure.py "$root" "$data" .build/bench/wire/load "$packages/usr/sbin" "$prefix" --replicas "$replicas" "${options[@]}" "${contenders[@]}" || {
	tail -n 20 "$data/log" >&2
	exit 1
}
python3 bench/report.py failover "$data/results.tsv" "${contenders[0]}" ${json:+"$json"}
