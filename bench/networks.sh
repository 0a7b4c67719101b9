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
	local n
	prefix=$(network_prefix "${#networks[@]}")
	networks+=("$prefix")
	e2e/topology.sh -p "$prefix" -l 1 -n 3 -w "$@" up
	in_ns client sysctl -qw net.ipv4.ip_local_port_range='1024 65535'
	# Rounds use the same addresses and ports towards the nodes. A node with the pair in TIME_WAIT would delay the new connection.
	for n in 1 2 3; do in_ns "node-$n" sysctl -qw net.ipv4.tcp_max_tw_buckets=0; done
}

in_ns() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; } # NAMESPACE COMMAND... : in the latest copy

# Also ends the processes in them.
remove_networks() {
	local network status=0
	for network in "${networks[@]}"; do e2e/topology.sh -p "$network" down || status=$?; done
	return "$status"
}
