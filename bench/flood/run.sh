#!/usr/bin/env bash
# bench/flood/run.sh - how many distant clients are served while SYNs arrive whose senders never answer. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--rates RATE,RATE] [--round-trips MS,MS] [CONTENDER...]
#
# Each CONTENDER has a network of its own with three nodes. The first three run by default, and the ratios are to the first:
#   haproxy         TCP mode, a thread for each processor, and the kernel's SYN cookies
#   gale            one gale-lb with L4 and default settings
#   nftables        DNAT only; the nodes route their answers through it
#   nftables-snat   DNAT and masquerading, which is what L4 does
#   gale@DIR        the programs of another build, such as gale@../old/bin
# --rates (highest,haproxy,200000): a RATE is a number of SYNs a second, or one of these:
#   highest         as many as the contender takes, with all processors full. That is a success only if the clients are served too
#   haproxy         the highest rate that HAProxy has reached in the same round
# --round-trips: the distances of the clients (100,600). 300 clients of each connect during the same flood
# --rounds: by default 6, the fewest that give ratios. One contender takes 6 to 10 s for each rate and round
# --quick: one round of gale at a low rate, to see that the benchmark works: no measurement
# Forwarding takes the time of the senders, so compare the rates that were reached before you compare the shares.
# A client is served "at once" if its answer takes two round trips and less than 0.7 s more. A repeated SYN takes a second.
# The median time shows smaller delays, such as a further round trip.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
if [[ " $* " == *" "@(-h|--help)" "* ]]; then
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0"
	exit
fi
cd "$root"
export PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1
contenders=$(python3 bench/flood/measure.py "$@") # rejects wrong options before anything starts
((EUID == 0)) || {
	echo "bench flood: needs root, for network namespaces: sudo ./build.sh bench flood" >&2
	exit 1
}
source bench/networks.sh
source bench/packages.sh
make --silent -C bench/flood
options=()
for contender in $contenders; do
	networks+=("$(network_prefix "${#networks[@]}")")
	options+=("--prefix=${networks[-1]}")
	if [[ $contender == haproxy ]]; then
		servers=$(unpack_packages servers nginx haproxy postfix) # those of the tests
		LD_LIBRARY_PATH=$(libraries_of "$servers")
		export LD_LIBRARY_PATH PATH=$servers/usr/sbin:$PATH
	fi
done
trap remove_networks EXIT
trap 'exit 130' INT TERM
remove_networks
rm -rf .build/bench/flood/run
mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
ulimit -n "$(ulimit -Hn)"
python3 bench/flood/measure.py "${options[@]}" "$@" &
trap 'kill $!; exit 130' INT TERM
wait $!
