# shellcheck shell=bash disable=SC2154 # the caller sets root
# lib.sh - what the scripts share that run.sh has a booted kernel run: results, and a replica with two nodes and a client around it. Each result is a
# line "PASSED FAILED SKIPPED NAME" on the second serial port. The caller has set root.
set -uo pipefail
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8
# The SDK may be in the clone or in a home directory.
[[ ! -e $root/.build/kernels/sdk ]] || PATH=$(realpath "$root/.build/kernels/sdk"):$PATH
export TMPDIR=/run DOTNET_EnableDiagnostics=0 DOTNET_TieredPGO=0 DOTNET_CLI_TELEMETRY_OPTOUT=1
results=/dev/ttyS1 prefix=gale- work=/run/gale
topology=("$root/e2e/topology.sh" -p "$prefix" -l 1 -n 2 -w)
# Heartbeats come late in an emulated machine.
export GALE_SERVICES=wide GALE_CHECKS_TIMEOUT=30s

agents=()

say() { echo "$*" >>"$results"; }
# Each script calls this in its last line. Without it, run.sh reports that the script has died.
finish() { say "done"; }
# The shell continues after a file that it cannot read, without the checks of that file.
command_not_found_handle() {
	say "0 1 0 there is no command $1"
	return 127
}
trap 'echo o >/proc/sysrq-trigger; sleep 60' EXIT

check() { # NAME COMMAND... : all it says goes to the console
	local name=$1
	shift
	if "$@" >"$work/check" 2>&1; then
		say "1 0 0 $name"
	else
		say "0 1 0 $name: $(tail -n 3 "$work/check" | tr '\r\n' '  ')"
	fi
	cat "$work/check"
}

in_ns() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
# daemon NAMESPACE LOG COMMAND... : nsenter replaces itself, so that $! is the command's own.
daemon() { nsenter --net="/run/netns/$prefix$1" "${@:3}" >>"$work/$2.log" 2>&1 </dev/null & }

within() { # SECONDS COMMAND... : waits until the command succeeds
	local deadline=$((SECONDS + $1))
	shift
	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 0.2
	done
}

status() { in_ns lb-1 curl -fsS --max-time 10 http://127.0.0.1:5555/api/v1/status; }
both_routable() { status | jq -e '.nodes.routable == 2 and .data_plane.applied_index >= .raft.applied_index' >/dev/null; }

start_machine() {
	ln -sfn /proc/self/fd /dev/fd
	mount -t tmpfs run /run
	mkdir -p "$work/lb-1/data"
	mount -t bpf bpf /sys/fs/bpf
	ip link set lo up
	# 5.10.0-32 is a name; the version behind it is in the banner.
	local version
	version=$(uname -v | sed -nE 's/.*Debian ([0-9.]+[0-9]).*/\1/p')
	say "kernel ${version:-$(uname -r)}"
}

start_replica() {
	"${topology[@]}" lb-config 1 "$work" >"$work/lb.toml"
	daemon lb-1 lb-1 "$root/bin/gale-lb" --config "$work/lb.toml"
	# shellcheck disable=SC2034 # for the scripts that source this one
	lb=$!
}

# node-1 serves IPv4, node-2 IPv6; both have their services' addresses of modes l2 and l3 from gale-node.
start_nodes() {
	local n family any
	for n in 1 2; do
		family=$((n == 1 ? 4 : 6))
		any=$([[ $family == 4 ]] && echo 0.0.0.0 || echo ::)
		node_config "$n" "$family" >"$work/node-$n.toml"
		daemon "node-$n" "http-$n" "$root/e2e/servers/http_node.py" "node-$n" "$any" 8080
		daemon "node-$n" "udp-$n" "$root/e2e/servers/udp_node.py" "node-$n" 8080 "$(own "$n" "$family")" "$(service 2 "$family")"
		daemon "node-$n" "node-$n" "$root/bin/gale-node" --config "$work/node-$n.toml"
		agents+=($!)
	done
}

node_config() { # NODE FAMILY : a node's own check may be late as well, and a family has one node here
	GALE_FAMILY=$2 "${topology[@]}" node-config "$1" | sed 's/^interval = .*/interval = "10s"/; s/^timeout = .*/timeout = "10s"/'
}

# Shows whether a failure is in the cables.
show_links() {
	local machine
	for machine in lb-1 switch-priv; do
		in_ns "$machine" ip -details -statistics link
		in_ns "$machine" ip neighbour
		in_ns "$machine" tc -statistics qdisc
	done
	dmesg | tail -n 40
}

await_nodes() {
	within 400 both_routable || {
		show_links
		tail -n 5 "$work"/*.log
		return 1
	}
}

own() { if [[ $2 == 4 ]]; then echo "10.98.2.1$1"; else echo "fd98:2::1$1"; fi; }      # NODE FAMILY
service() { if [[ $2 == 4 ]]; then echo "10.98.9.$1"; else echo "fd98:9::$1"; fi; } # HOST FAMILY

# A warning of the kernel sets bit 9. Its title is in capitals, unlike the "Warning:" of a bond whose partner is not up yet.
is_unharmed() {
	local taint
	taint=$(</proc/sys/kernel/tainted)
	(((taint & 512) == 0)) && ! dmesg | grep -E 'hw csum failure|WARNING:|BUG:'
}
