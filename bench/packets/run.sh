#!/usr/bin/env bash
# bench/packets/run.sh - what one packet costs in the replica's program, in ns, by program test-run. Needs root.
#
#   run.sh [--quick] [--json FILE] [--rounds N] [--against OBJECT|CLONE] [--only TEXT] [--katran OBJECT] [--ten-million]
#          [--clients RATE]
#     --quick           one round of few repeats over some cells, to see that the benchmark works: no measurement
#     --json FILE       write the records there as well
#     --rounds N        so many rounds over all cells (default 31)
#     --against OBJECT  another galelb.bpf.o with the same map layout in the same rounds, and the ratio to it
#     --against CLONE   the same with the sources of another clone, whose map layout may differ
#     --only TEXT       only cells whose name contains TEXT, such as "l4 tcp4", or one of several: "scheduler|not ours"
#     --katran OBJECT   Katran's balancer.bpf.o with the same packets in the same rounds, and the ratio to it.
#                       Build it as it ships. With -DMAX_CONN_RATE=4000000000U, it stores every new flow, also in a flood.
#                       The published figures are for its commit 19f08fec, built in its clone with
#                         clang-14 -O2 -g -target bpf -mcpu=v3 -D__KERNEL__ -D__x86_64__ -I. -Ikatran/lib/linux_includes
#                           -I/usr/include/x86_64-linux-gnu -c katran/lib/bpf/balancer.bpf.c -o balancer.bpf.o
#     --ten-million     also the cell "l4 tcp4 established, mixed" with ten million flows to 200 nodes; with Katran, it needs 6 GB
#     --clients RATE    instead of times: the share of clients that connect during a flood of RATE SYNs a second on their CPU; 10 s a round
#
# Every cell: the real object, maps of the default sizes, flows opened by first packets. A reset program restores the frame
# before each repeat, as the next of 1, 1,024 or 65,536 flows. "floors" is the median in units of the look-up floor (parse, one
# hash look-up, one array look-up) of the same round and number of flows: that is what compares between machines.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
usage() { sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0"; }

json='' rounds=31 against='' only='' repeats=50000 katran='' clients=0 large=()
while (($#)); do
	case $1 in
	--quick)
		rounds=1 repeats=10000 only='l4 tcp4 established|scheduler|many ports'
		shift
		continue
		;;
	--ten-million)
		large=(--ten-million)
		shift
		continue
		;;
	--json) json=${2:?--json needs a file} ;;
	--rounds) rounds=${2:?--rounds needs a number} ;;
	--against) against=${2:?--against needs an object file} ;;
	--only) only=${2:?--only needs a text} ;;
	--katran) katran=${2:?--katran needs an object file} ;;
	--clients) clients=${2:?--clients needs a number} ;;
	-h | --help)
		usage
		exit
		;;
	*)
		usage >&2
		exit 2
		;;
	esac
	shift 2
done
((EUID == 0)) || {
	echo "bench packets: needs root, to load programs" >&2
	exit 1
}
"$root/bpf/build.sh"
make --silent -C "$root/bench/packets"
echo "$(uname -r), $(sed -n 's/^model name[^:]*: //p;T;q' /proc/cpuinfo), $(nproc) CPUs, JIT $(cat /proc/sys/net/core/bpf_jit_enable)"
harness=$root/.build/bench/packets/packets
options=("--rounds=$rounds" "--repeats=$repeats" "--json=$json" "--only=$only" "--katran=$katran" "--clients=$clients" "${large[@]}")
if [[ -d $against ]]; then
	# The other program gets the same compiler and the same packets. Its own world.c fills its maps.
	other=$root/.build/bench/packets/against
	sources=$(cd "$against" && find bpf bench/packets/world.c -type f -print0 | sort -z | xargs -0 sha256sum)
	compiler=$("$root/bpf/clang.sh")
	if [[ ! -f $other/sources || $(<"$other/sources") != "$compiler $sources" ]]; then
		rm -rf "$other"
		mkdir "$other"
		cp -r "$against/bpf" "$against/bench/packets/world.c" "$other"
		find "$other/bpf" -maxdepth 1 -name '*.bpf.c' ! -name galelb.bpf.c -delete
		CLANG=$compiler "$other/bpf/build.sh" "$other"
		echo "$compiler $sources" >"$other/sources"
	fi
	make --silent -C "$root/bench/packets" "OUT=$other" "LAYOUT=$other/bpf" "WORLD=$other/world.c" || {
		echo "bench packets: the harness does not compile with the headers and world.c of $against" >&2
		exit 1
	}
	options+=(--against "$other/packets" "$other/galelb.bpf.o")
elif [[ -n $against ]]; then
	options+=(--against "$harness" "$against")
fi
PYTHONPATH=$root/bench python3 -B "$root/bench/packets/measure.py" "${options[@]}" --now "$harness" "$root/.build/bpf/galelb.bpf.o"
