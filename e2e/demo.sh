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
# The demo's programs have no native code. They run too briefly to gain from a second compilation, and W^X slows the first one.
export DOTNET_TC_CallCountThreshold=4000 DOTNET_EnableWriteXorExecute=0
unset LANGUAGE {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

replicas=3 nodes=3
pause=0.2 # seconds between two looks at the cluster
api_seconds=2
declare -A pids # by "lb-1", "node-1", "http-1"
bold='' dim='' green='' red='' plain=''
[[ ! -t 1 ]] || bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' plain=$'\e[0m'

title() { printf '\n%s%s%s\n' "$bold" "$*" "$plain"; }
chapters=0
chapter() { title "$((++chapters)). $*"; }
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

# Each demo defines url, on_replica, start_replica, start_node_service, serves and start_agent.
api() { on_replica "$1" curl -fsS --max-time "$api_seconds" "$(url "$1" "$2")" 2>/dev/null; } # REPLICA PATH
galectl() { on_replica "$1" "$root/bin/galectl" --api "$(url "$1")" "${@:2}"; }               # REPLICA ARGUMENT...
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
promptly() { pause=0.02 within "$@"; } # for a time that the demo reports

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

security() { printf '[security]\n%s = %s\n' "$1" "$(jq -n --arg path "$work/$2" '$path')"; } # KEY FILE : a table of a configuration

create_key() {
	export GALE_RUNTIME_DIRECTORY=$work/run # for the tokens that galectl uses on a replica
	bin/galectl key create "$work/cluster.key" >"$work/galectl.log" 2>&1 || fail "no cluster key was created: $(<"$work/galectl.log")"
}
create_token() { # ROLE
	within 60000 try_token "$1" || fail "no token was created: $(<"$work/galectl.log")"
}
# Each attempt has another name, because a request that has failed during an election may still take effect.
tokens=0
try_token() { # ROLE
	tokens=$((tokens + 1))
	(umask 077 && galectl "$leader" tokens create "demo-$tokens" "$1" >"$work/$1.token" 2>"$work/galectl.log")
}

start_node() { # N : the service first, because a failed check would count towards the blacklist
	start_node_service "$1"
	within 60000 serves "$1" || fail "the service of node-$1 does not answer: $(tail -n 1 "$work/node-$1/http.log")"
	start_agent "$1"
}

# complete_cluster ADDRESSES : waits for the replicas at these addresses, and starts the nodes with a token from them
complete_cluster() {
	local n
	within 60000 all_ready 1 2 3 || fail "not every replica became ready within 60 s"
	within 60000 find_leader 1 2 3 || fail "no replica leads after 60 s"
	observed "replicas $1 are ready; lb-$leader leads (term $(status_of "$leader" .raft.term))"
	create_token node
	say "the replicas share a cluster key, and have issued a token for the nodes"
	for ((n = 1; n <= nodes; n++)); do start_node "$n"; done
	within 60000 routable_is "$nodes" 1 2 3 || fail "not every node became routable within 60 s"
	observed "all $nodes nodes passed their checks and are routable on every replica"
}

start_dashboard() { # REPLICA... : as api_relay.py takes them
	: >"$work/dashboard" # the relay may start later than this reads it
	python3 "$root/e2e/demo/api_relay.py" "${GALE_DEMO_LISTEN:-127.0.0.1:5555}" "$@" >"$work/dashboard" 2>"$work/relay.log" </dev/null &
	pids[relay]=$!
	disown
	within 60000 dashboard_answers || fail "the dashboard does not answer"
	observed "the dashboard, for a browser on this machine: $bold$dashboard$plain"
}
dashboard_answers() {
	! has_ended relay || fail "the dashboard does not answer: $(tail -n 1 "$work/relay.log")"
	dashboard=$(<"$work/dashboard")
	[[ -n $dashboard && $(curl -fsS --max-time 2 "$dashboard" 2>/dev/null) == *'<title>GaleLB'* ]] &&
		curl -fs --max-time 2 "${dashboard}api/v1/status" >/dev/null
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
	promptly "$1" find_leader "${others[@]}" || fail "no new leader within $(($1 / 1000)) s"
	say "lb-$leader leads now, $(($(now_ms) - killed)) ms after the kill (term $(status_of "$leader" .raft.term))"
}

quoted() { # WORD... : as a command that can be pasted
	local words
	printf -v words '%q ' "$@"
	echo "${words% }"
}
hint() { printf '  %-22s %s\n' "$1" "$2"; } # PURPOSE COMMAND
wait_for_ctrl_c() {
	hint "the status" "$(quoted "$root/bin/galectl" --api "${dashboard%/}" status)"
	hint "by REST" "curl -s ${dashboard}api/v1/nodes | jq"
	hint "logs" "tail -f $(quoted "$work")/*/log"
	hint "the dashboard" "$bold$dashboard$plain  (from another machine: ssh -L 5555:${dashboard:7:-1} THIS_MACHINE)"
	hint "its token for changes" "${SUDO_USER:+sudo }cat $(quoted "$work/operator.token")"
	while :; do sleep 1; done
}

# shellcheck source=e2e/demo/chapters.sh
source e2e/demo/chapters.sh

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
