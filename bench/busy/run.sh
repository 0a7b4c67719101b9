#!/usr/bin/env bash
# bench/busy/run.sh - whether replicas keep their addresses while PostgreSQL uses all processors and the disk. Needs root.
#
#   run.sh [--quick] [--json FILE] [--seconds N] [--clients N,N] [--failover-times TIME,TIME] [--shared] [--bin DIRECTORY] [CONTENDER...]
#
# Three replicas with failover = "arp" and source_addresses serve 500 open connections and 100 new ones a second. A follower has the
# service address. For --seconds (60, at most 600), PostgreSQL computes for --clients (35, at most 500) and writes tables for four more,
# and dd writes to the disk of /var/tmp. Each CONTENDER (both by default) runs once for each number of clients:
#   ordinary   gale-lb lacks CAP_SYS_NICE, so it has the priority of each process of PostgreSQL
#   raised     gale-lb raises its priority, to about the weight of its systemd unit
# The measured clients and their servers always have the raised priority, and gale-node never has.
# --failover-times: a cluster for each of up to four values of failover_time, such as 200ms,550ms,5s; all run at once beside the same load,
#   each with 30 open connections
# --shared: with shared_machines = true
# --bin: the programs of another build
# --quick: five seconds of "raised", to see that the benchmark works: no measurement
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$root"
source bench/packages.sh

json='' binaries=$root/bin shared=false options=() contenders=() times=('')
while (($#)); do
	case $1 in
	--quick) contenders=(raised) options+=(--seconds 5 --clients 4) ;;
	--json) json=${2:?--json needs a file} && shift ;;
	--bin) binaries=${2:?--bin needs a directory} && shift ;;
	--failover-times) IFS=, read -ra times <<<"${2:?--failover-times needs times}" && shift ;;
	--shared) shared=true ;;
	--seconds | --clients) options+=("$1" "${2:?$1 needs a value}") && shift ;;
	ordinary | raised) contenders+=("$1") ;;
	*)
		echo "bench busy: unknown argument $1; ./build.sh bench busy --help lists them" >&2
		exit 2
		;;
	esac
	shift
done
((${#contenders[@]})) || contenders=(ordinary raised)
((${#times[@]} <= 4)) || {
	echo "bench busy: --failover-times takes at most four times" >&2
	exit 2
}
((EUID == 0)) || {
	echo "bench busy: needs root, for network namespaces: sudo ./build.sh bench busy" >&2
	exit 1
}
make --silent -C bench/wire

# shellcheck source=bench/networks.sh
source bench/networks.sh
data=$root/.build/bench/busy
topology() { # CLUSTER ARGUMENT...
	e2e/topology.sh -p "$(network_prefix "$1")" -n 4 "${@:2}" # the fourth node is where the measuring process and PostgreSQL run
}
# PostgreSQL refuses to run as root, and other users may have no access to the clone.
database=$(mktemp -d /var/tmp/gale-busy.XXXXXX)
cleanup() {
	for cluster in "${!times[@]}"; do topology "$cluster" down; done
	rm -rf "$database"
}
trap cleanup EXIT
trap 'exit 130' INT TERM
chown nobody "$database"
if ! postgres=$(compgen -G '/usr/lib/postgresql/*/bin/postgres' | tail -n 1); then
	packages=$(unpack_packages postgresql postgresql)
	cp -a "$packages/usr" "$database"
	postgres=$(compgen -G "$database/usr/lib/postgresql/*/bin/postgres")
fi
rm -rf "$data"
# Health checks get the times of a real cluster, not those of tests.
export GALE_CHECKS_TIMEOUT=5s GALE_NODE_CHECK_INTERVAL=2s GALE_NODE_CHECK_TIMEOUT=1s
for cluster in "${!times[@]}"; do
	files=$data/$cluster
	mkdir -p "$files"
	topology "$cluster" up
	options+=(--cluster "$(network_prefix "$cluster")" "$files" "${times[cluster]}")
	for n in 1 2 3; do
		nsenter --net="/run/netns/$(network_prefix "$cluster")lb-$n" sysctl -qw net.ipv4.conf.all.arp_announce=2
		GALE_FAILOVER=arp GALE_MOVING_SOURCES=true GALE_FAILOVER_TIME=${times[cluster]} topology "$cluster" lb-config "$n" "$files" >"$files/lb-$n.toml"
		if $shared; then sed -i '/^\[data_plane\]$/a shared_machines = true' "$files/lb-$n.toml"; fi
		topology "$cluster" node-config "$n" >"$files/node-$n.toml"
	done
done
# It has a session of its own, which gets no Ctrl-C. In the background, it does not delay the trap.
PYTHONPATH=$root/bench:$root/e2e PYTHONDONTWRITEBYTECODE=1 LD_LIBRARY_PATH=$(libraries_of "$database") \
	nsenter --net="/run/netns/$(network_prefix 0)node-4" \
	python3 bench/busy/measure.py "$binaries" "$data" .build/bench/wire/load "${postgres%/*}" "$database" "$(network_prefix 0)" \
	"${options[@]}" "${contenders[@]}" &
wait $! || {
	tail -n 20 "$data"/*log "$data"/*/log >&2
	exit 1
}
python3 bench/report.py busy "$data/results.tsv" "${contenders[0]}" ${json:+"$json"}
