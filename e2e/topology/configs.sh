# shellcheck shell=bash disable=SC2154 # the options of topology.sh
# Part of topology.sh: the configuration files of replicas and nodes. Its help lists the variables that change them.

lb_config() { # N DIRECTORY
	local n family addresses='' peers=() port=$'clients_port = 8080\n' network=1 public='net_interface_public = "pub"' role=''
	[[ ${GALE_WITNESS:-} != "$1" ]] || public='' role='role = "witness"'
	[[ ${GALE_FAILOVER:-} != bgp ]] || network=9
	network=${GALE_SERVICE_NETWORK:-$network}
	[[ ${GALE_SERVICES:-default} == default ]] || port=''
	for family in 4 6; do
		for ((n = 50; n < 50 + ${GALE_ADDRESSES:-3}; n++)); do addresses+="${addresses:+, }\"$(address "$network" "$n" $family)\""; done
	done
	for ((n = 1; n <= ${GALE_LISTED:-$replicas}; n++)); do peers+=("    { ip = \"10.98.2.$n\", port = 9090 },"); done
	[[ -z ${GALE_CLUSTER_KEY:-} ]] || printf '[security]\ncluster_key = "%s"\n\n' "$GALE_CLUSTER_KEY"
	cat <<CONFIG
[private_interface]
node_port = 7070
api_port = 5555
load_balancer_port = 9090
net_interface_private = "priv"

[public_interface]
${port}$public
${GALE_PROTOCOLS:+protocols = [$GALE_PROTOCOLS]}
${GALE_FAILOVER:+failover = \"$GALE_FAILOVER\"
addresses = [$addresses]}

[node_health]
checks_before_routing = ${GALE_CHECKS_BEFORE_ROUTING:-3}
checks_timeout = "${GALE_CHECKS_TIMEOUT:-1s}"
black_list_after_fails = ${GALE_BLACK_LIST_AFTER_FAILS:-5}
black_list_expiry = "${GALE_BLACK_LIST_EXPIRY:-5m}"
${GALE_MAX_EJECT_SHARE:+max_eject_share = $GALE_MAX_EJECT_SHARE}

[load_balancer_quorum]
$role
enforce_single_configuration = ${GALE_ENFORCE_SINGLE_CONFIGURATION:-false}
data_directory = "$2/lb-$1/data"
${GALE_FAILOVER_TIME:+failover_time = \"$GALE_FAILOVER_TIME\"}
${GALE_ELECTION_TIMEOUT:+election_timeout = \"$GALE_ELECTION_TIMEOUT\"}
${GALE_LEASE_READS:+lease_reads = $GALE_LEASE_READS}
${GALE_JOIN_ONLY:+join_only = $GALE_JOIN_ONLY}
addresses = [
$(printf '%s\n' "${peers[@]}")
]

[data_plane]
xdp_mode = "${GALE_XDP_MODE:-auto}"
pin_path = "$pins"
${GALE_FLOWS:+established_flows = $GALE_FLOWS
half_open_flows = $GALE_FLOWS}
${GALE_SHARED_MACHINES:+shared_machines = $GALE_SHARED_MACHINES}
${GALE_ON_EXIT:+on_exit = \"$GALE_ON_EXIT\"}
${GALE_MOVING_SOURCES:+source_addresses = [\"10.98.2.5$1\", \"fd98:2::5$1\"]}
CONFIG
	if [[ ${GALE_SERVICES:-default} == default ]]; then
		[[ -z ${GALE_NAME_SERVER:-} ]] ||
			printf '\n[[nodes]]\nname = "found"\ndns = "nodes.example"\nname_servers = ["%s"]\n' "$GALE_NAME_SERVER"
		[[ -z ${GALE_NODE_HOST:-} ]] || printf '\n[[nodes]]\nname = "db"\nhost = "%s"\n' "$GALE_NODE_HOST"
		return
	fi
	echo 'tunnel_sources = ["10.99.0.0/16", "fd99::/64"]'
	wide_services 4
	wide_services 6
}

# The names of the services that -w has in one family, each with that of the family at its end.
wide_names() { echo "own-$1" "translated-$1" "datagrams-$1" "direct-$1" "direct-datagrams-$1" "tunnelled-$1" "ranged-$1"; }

wide_services() { # FAMILY
	local translated direct
	translated=$(address 9 1 "$1") direct=$(address 9 2 "$1")
	# A replica has addresses of both families of its own: the port tells these two apart.
	service "own-$1" '' tcp l4 "808$1"
	service "translated-$1" "\"$translated\"" tcp l4 8080
	service "datagrams-$1" "\"$translated\"" udp l4 8080
	service "direct-$1" "\"$direct\"" tcp l2 8080
	service "direct-datagrams-$1" "\"$direct\"" udp l2 '"8080-8089"'
	service "tunnelled-$1" "\"$(address 9 3 "$1")\"" tcp l3 '"8080-8089"'
	service "ranged-$1" "\"$translated\"" tcp l4 '"18079-18081"' 8079
}

service() { # NAME ADDRESSES PROTOCOL FORWARDING PORT|RANGE [TARGET]
	cat <<CONFIG

[[services]]
name = "$1"
addresses = [$2]
protocol = "$3"
forwarding = "$4"
port = $5
target_port = ${6:-8080}
CONFIG
}

node_config() { # N
	local n family=${GALE_FAMILY:-4} own health names
	own=$(address 2 $((10 + $1)) "$family")
	health=$own:8080
	[[ $family == 4 ]] || health="[$own]:8080"
	[[ -z ${GALE_NODE_TOKEN:-} ]] || printf '[security]\nnode_token_file = "%s"\n\n' "$GALE_NODE_TOKEN"
	echo "[load_balancer]"
	echo "addresses = ["
	for ((n = 1; n <= replicas; n++)); do echo "    { ip = \"$(address 2 "$n" "$family")\", port = 7070 },"; done
	cat <<CONFIG
]

[node]
name = "node-$1"
service_port = 8080
CONFIG
	if [[ ${GALE_SERVICES:-default} == wide ]]; then
		names=$(wide_names "$family")
		printf 'services = ["%s"]\n\n[forwarding]\nmode = "l3"\ndecapsulation = "%s"\n' "${names// /\", \"}" "${GALE_DECAPSULATION:-auto}"
	elif [[ -n ${GALE_NODE_SERVICES:-} ]]; then
		printf 'services = ["%s"]\n' "${GALE_NODE_SERVICES// /\", \"}"
	fi
	cat <<CONFIG

[health_check]
tcp = "$health"
interval = "${GALE_NODE_CHECK_INTERVAL:-250ms}"
timeout = "${GALE_NODE_CHECK_TIMEOUT:-200ms}"
${GALE_NODE_CHECK_FALL:+fall = $GALE_NODE_CHECK_FALL}
CONFIG
}
