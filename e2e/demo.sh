#!/usr/bin/env bash
# demo.sh [--once] - GaleLB at work in network namespaces: called by `./build.sh demo`, which builds first.
# demo.sh --loopback [--once] - the part that needs no privilege: the replicas decide, but forward no packets.
# demo.sh --no-faults - only starts the cluster, with failover, and leaves it running: for the pictures of the dashboard.
# demo.sh kill|start N - ends the processes of node N with SIGKILL, or starts them again, in the full demo that runs.
#
# What is said to have happened was observed: the first thing that did not ends the demo with 1. Without --once all is left running
# until Ctrl-C. GALE_DEMO_LISTEN is the address at which a browser finds the dashboard (127.0.0.1:5555, or a free port).
# Files and logs are in the directory "demo" below GALE_DEMO_DIRECTORY (.build). --loopback uses a temporary directory and free ports.
# shellcheck disable=SC2317 # the parts in demo/ call these functions
set -euo pipefail
export LC_ALL=C.UTF-8             # for the numbers and messages that the demo reads
export DOTNET_EnableDiagnostics=0 # a killed process would leave its sockets in /tmp
unset LANGUAGE {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

replicas=3 nodes=3
pause=0.02 # seconds between two looks at the cluster
declare -A pids # by "lb-1", "node-1", "http-1"
bold='' dim='' green='' red='' plain=''
[[ ! -t 1 ]] || bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' plain=$'\e[0m'

title() { printf '\n%s%s%s\n' "$bold" "$*" "$plain"; }
say() { printf '  %s\n' "$*"; }
observed() { printf '  %s✓%s %s\n' "$green" "$plain" "$*"; }
fail() {
	printf '  %s✗ %s%s\n' "$red" "$*" "$plain" >&2
	local name
	for name in lb-1 lb-2 lb-3; do
		[[ -s $work/$name/log ]] && printf '%s--- %s, its last lines (%s)%s\n' "$dim" "$name" "${work#"$root"/}/$name/log" "$plain" &&
			tail -n 5 "$work/$name/log"
	done >&2
	exit 1
}
now_ms() { echo $((${EPOCHREALTIME//[!0-9]/} / 1000)); }

start() { # KEY LOG COMMAND...
	"${@:3}" >>"$2" 2>&1 </dev/null &
	pids[$1]=$!
	disown
}
# has_ended KEY : asks for the parent, because another process can get the id of one that has ended.
has_ended() { ! grep -qsx "PPid:[[:space:]]*$$" "/proc/${pids[$1]}/status"; }
# kill_hard KEY... : the processes, without a chance to say goodbye. Returns when their sockets are closed.
kill_hard() {
	local key
	for key; do
		has_ended "$key" || kill -KILL "${pids[$key]}" 2>/dev/null || has_ended "$key"
		until has_ended "$key"; do sleep 0.01; done
		unset "pids[$key]"
	done
}

# Each part defines api REPLICA PATH.
status_of() { api "$1" /api/v1/status | jq -r "$2"; } # REPLICA JQ

# within MILLISECONDS COMMAND... : waits until the command succeeds
within() {
	local deadline=$(($(now_ms) + $1))
	shift
	until "$@"; do
		(($(now_ms) < deadline)) || return 1
		sleep "$pause"
	done
}

all_ready() {
	local n
	for n; do ! has_ended "lb-$n" || fail "lb-$n has ended"; done
	for n; do api "$n" /readyz >/dev/null || return 1; done
}
routable_is() { # COUNT REPLICA... : on each of the replicas
	local count=$1 n
	shift
	for n; do [[ $(status_of "$n" .nodes.routable) == "$count" ]] || return 1; done
}
find_leader() { # REPLICA... : sets leader
	local n
	for n; do
		if [[ $(status_of "$n" '.raft.role | ascii_downcase') == leader ]]; then
			leader=$n
			return
		fi
	done
	return 1
}
same_table() { # REPLICA... : equal digests at equal index
	local n seen='' this
	for n; do
		this=$(status_of "$n" '"\(.data_plane.applied_index) \(.data_plane.table_digest)"') || return 1
		[[ $this != *null* ]] || return 1
		[[ -z $seen || $seen == "$this" ]] || return 1
		seen=$this
	done
	digest=${seen#* }
}

await_cluster() { # ADDRESSES : of the replicas, for the message
	within 60000 all_ready 1 2 3 || fail "not every replica became ready within 60 s"
	within 60000 find_leader 1 2 3 || fail "no replica leads after 60 s"
	observed "replicas $1 are ready; lb-$leader leads (term $(status_of "$leader" .raft.term))"
	within 60000 routable_is "$nodes" 1 2 3 || fail "not every node became routable within 60 s"
	observed "all $nodes nodes passed their checks and are routable on every replica"
}

start_dashboard() { # REPLICA... : as api_relay.py takes them
	: >"$work/dashboard" # the relay may start later than this reads it
	python3 "$root/e2e/api_relay.py" "${GALE_DEMO_LISTEN:-127.0.0.1:5555}" "$@" >"$work/dashboard" 2>"$work/relay.log" </dev/null &
	pids[relay]=$!
	disown
	within 60000 dashboard_answers || fail "the dashboard does not answer"
	observed "the dashboard, for a browser on this machine: $bold$dashboard$plain"
}
dashboard_answers() {
	! has_ended relay || fail "the dashboard does not answer: $(tail -n 1 "$work/relay.log")"
	dashboard=$(<"$work/dashboard")
	[[ -n $dashboard && $(curl -fsS --max-time 2 "$dashboard" 2>/dev/null) == *'<title>GaleLB'* ]]
}

choose_leader() { # sets old and others
	local n
	within 60000 find_leader 1 2 3 || fail "no replica leads"
	old=$leader others=()
	for ((n = 1; n <= replicas; n++)); do ((n == old)) || others+=("$n"); done
}
replace_leader() { # MILLISECONDS : kills old, and sets killed
	killed=$(now_ms)
	kill_hard "lb-$old"
	within "$1" find_leader "${others[@]}" || fail "no new leader within $(($1 / 1000)) s"
	say "lb-$leader leads now, $(($(now_ms) - killed)) ms after the kill (term $(status_of "$leader" .raft.term))"
}

quoted() { # WORD... : as a command that can be pasted
	local words
	printf -v words '%q ' "$@"
	echo "${words% }"
}
hint() { printf '  %-20s %s\n' "$1" "$2"; } # PURPOSE COMMAND
wait_for_ctrl_c() {
	hint "the status" "$(quoted "$root/bin/galectl" --api "${dashboard%/}" status)"
	hint "by REST" "curl -s ${dashboard}api/v1/nodes | jq"
	hint "logs" "tail -f $(quoted "$work")/*/log"
	hint "the dashboard" "$bold$dashboard$plain  (from another machine: ssh -L 5555:${dashboard:7:-1} THIS_MACHINE)"
	while :; do sleep 1; done
}

trap 'exit 130' INT TERM # until all was observed
case $* in
--loopback | '--loopback --once' | '--once --loopback')
	# shellcheck source=e2e/demo/loopback.sh
	source e2e/demo/loopback.sh
	;;
'' | --once | --no-faults | kill | kill\ * | start | start\ *)
	# shellcheck source=e2e/demo/namespaces.sh
	source e2e/demo/namespaces.sh
	;;
*)
	echo "demo: unknown arguments $*; --once, --loopback, --no-faults, kill and start are known" >&2
	exit 2
	;;
esac
