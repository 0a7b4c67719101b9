# shellcheck shell=bash
# Each contender gets a copy of the network of e2e/topology.sh, so that all of them keep running between their turns.
networks=() # the prefixes of the copies

network_prefix() { # NUMBER : prints the prefix of that copy
	local common=${GALE_BENCH_PREFIX:-galebench-}
	# A prefix has room for one number. If it has one, that becomes longer.
	if [[ $common =~ -[0-9]+-$ ]]; then common=${common%-}; fi
	printf '%s%03d-' "$common" "$1"
}

# add_network OPTION... : makes a copy with one replica and three nodes, and sets prefix to that of its namespaces
add_network() {
	local machine defaults
	prefix=$(network_prefix "${#networks[@]}")
	networks+=("$prefix")
	e2e/topology.sh -p "$prefix" -l 1 -n 3 -w "$@" up
	# topology.sh changes these settings for the tests. A new namespace shows their defaults.
	defaults=$(unshare --net sysctl net.ipv4.tcp_congestion_control net.ipv4.tcp_max_syn_backlog net.core.somaxconn)
	for machine in client lb-1 node-{1,2,3}; do in_ns "$machine" sysctl -q -p - <<<"$defaults"; done
}

in_ns() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; } # NAMESPACE COMMAND... : in the latest copy

# Also ends the processes in them.
remove_networks() {
	local network status=0
	for network in "${networks[@]}"; do e2e/topology.sh -p "$network" down || status=$?; done
	return "$status"
}
