# shellcheck shell=bash disable=SC2154 # the variables of demo.sh
# Part of demo.sh: the chapters that both demos have.

show() { # REPLICA COMMAND OUTPUT
	printf '  %slb-%s$ %s%s\n' "$dim" "$1" "$2" "$plain"
	printf '    %s\n' "${3//$'\n'/$'\n    '}"
}
ask() { output=$("$@" 2>&1); } # COMMAND...
ask_rest() { api "$1" "$2" | jq -ce "$3"; }
show_rest() { # REPLICA PATH JQ
	within 60000 ask ask_rest "$@" || fail "lb-$1 does not show $3 in $2"
	show "$1" "curl -s $(url "$1" "$2") | jq -c '$3'" "$output"
}
show_galectl() { # REPLICA ARGUMENT...
	within 60000 ask galectl "$@" || fail "galectl $2 failed: $output"
	show "$1" "$(quoted galectl "${@:2}")" "$output"
}

state_is() { # NODE STATE REPLICA...
	local n
	for n in "${@:3}"; do [[ $(api "$n" "/api/v1/nodes/node-$1" | jq -r .state) == "$2" ]] || return 1; done
}

show_status() {
	chapter "Each node sends heartbeats to one replica, and every replica knows all nodes"
	show_rest 1 /api/v1/status '(.raft | {role, term, leader_address, members_reachable}), (.nodes | {total, routable})'
	show_rest 2 /api/v1/nodes '.nodes[] | {id, state, replica, last_heartbeat_ms_ago}'
	show_galectl 3 status
	within 60000 same_table 1 2 3 || fail "the replicas do not show the same table"
	observed "all three replicas have computed the same table, digest ${digest:0:16}…"
}

is_decided() { # sets verdict, the state of node-1
	for verdict in routable blacklisted; do ! state_is 1 "$verdict" 1 2 3 || return 0; done
	return 1
}

blacklist_node() {
	local n
	chapter "The service of node-1 fails $fails_max times"
	for ((n = 1; n <= fails_max; n++)); do
		kill_hard http-1
		within 60000 routable_is $((nodes - 1)) 1 2 3 || fail "node-1 is still routable without its service"
		start_node_service 1
		within 60000 is_decided || fail "node-1 is neither routable nor blacklisted"
		[[ $verdict == routable ]] || break
		say "failure $n: node-1 was down, and is routable again"
	done
	[[ $verdict == blacklisted ]] || fail "node-1 is not blacklisted"
	within 60000 serves 1 || fail "the service of node-1 does not answer"
	observed "failure $n: node-1 is blacklisted on every replica, although its service works again"
	show_galectl 2 blacklist
}

has_no_leader() { [[ $(status_of "$1" .raft.leader_contact) == false ]]; } # REPLICA

refuse_configuration() { # of the replica old, which does not run
	local file=$work/lb-$old/lb.toml
	chapter "lb-$old returns with another checks_timeout in its file"
	sed -i.right 's/^checks_timeout = .*/checks_timeout = "9s"/' "$file"
	start_replica "$old"
	show_rest "$leader" /api/v1/cluster \
		'.refused[].differences[] | select(.key == "node_health.checks_timeout") | {key, cluster, replica}'
	within 60000 has_no_leader "$old" || fail "lb-$old does not say that it has no leader"
	observed "the cluster refuses lb-$old and names the key, because enforce_single_configuration is on"
	kill_hard "lb-$old"
	mv "$file.right" "$file"
}
