# shellcheck shell=bash disable=SC2154 # the variables of demo.sh
# Part of demo.sh: the demo that needs no privilege.
#
# The replicas share 127.0.0.1, because only root can add an address to an interface. They run with xdp_mode = "off".
# Node N is at 127.0.0.1N. No step has a limit of less than a minute, so that a busy machine passes too.

readonly fails_max=3
# shellcheck disable=SC2034 # for demo.sh; this demo promises no times
api_seconds=10

for tool in curl jq python3; do
	command -v "$tool" >/dev/null || { echo "demo: $tool is missing; install it" >&2 && exit 1; }
done
for tool in gale-lb gale-node galectl; do
	[[ -x bin/$tool ]] || { echo "demo: bin/$tool is missing; ./build.sh demo builds it" >&2 && exit 1; }
done

work=$(mktemp -d -t gale-demo.XXXXXX) # the clone may belong to another user
umask 022 && chmod 755 "$work"        # the hints work without sudo
stop() {
	local status=$?
	trap '' INT TERM
	kill_hard "${!pids[@]}"
	if ((status == 1)); then say "The logs are in $(quoted "$work")." >&2; else rm -r "$work"; fi
	exit "$status"
}
trap stop EXIT

# free_ports COUNT : prints ports below those that Linux gives to outgoing connections, so that they stay free for a restart.
free_ports() {
	python3 - "$1" <<-'PYTHON'
		import contextlib, random, socket, sys
		found = []
		for port in random.sample(range(20000, 30000), 1000):
		    with contextlib.suppress(OSError), socket.socket() as probe:
		        probe.bind(("", port))
		        found.append(port)
		    if len(found) == int(sys.argv[1]):
		        print(*found)
		        break
	PYTHON
}
read -ra ports < <(free_ports 10) || fail "too few of the ports 20000 to 29999 are free"
service_port=${ports[0]}
peer_ports=('' "${ports[@]:1:3}") node_ports=('' "${ports[@]:4:3}") api_ports=('' "${ports[@]:7:3}") # by replica

url() { echo "http://127.0.0.1:${api_ports[$1]}${2:-}"; } # REPLICA [PATH]
on_replica() { "${@:2}"; }                                # REPLICA COMMAND...

address_list() { printf 'addresses = [\n' && printf '    { ip = "127.0.0.1", port = %s },\n' "$@" && printf ']\n'; } # PORT...

replica_config() { # N
	cat <<CONFIG
[private_interface]
net_interface_private = "lo"
load_balancer_port = ${peer_ports[$1]}
node_port = ${node_ports[$1]}
api_port = ${api_ports[$1]}

[public_interface]
net_interface_public = "lo"

[node_health]
checks_timeout = "2s"
black_list_after_fails = $fails_max
black_list_expiry = "1h"

[load_balancer_quorum]
enforce_single_configuration = true
data_directory = $(jq -n --arg path "$work/lb-$1/data" '$path')
$(address_list "${peer_ports[@]:1}")

[data_plane]
xdp_mode = "off"

$(security cluster_key cluster.key)

[[services]]
name = "web"
port = 8080
CONFIG
}

node_config() { # N
	cat <<CONFIG
[load_balancer]
$(address_list "${node_ports[@]:1}")

[node]
name = "node-$1"
ip = "127.0.0.1$1"
second_ip = "none"
service_port = $service_port

[health_check]
interval = "250ms"
timeout = "10s"

$(security node_token_file node.token)
CONFIG
}

start_replica() { start "lb-$1" "$work/lb-$1/log" bin/gale-lb --config "$work/lb-$1/lb.toml"; }
start_node_service() { start "http-$1" "$work/node-$1/http.log" python3 e2e/servers/http_node.py "node-$1" "127.0.0.1$1" "$service_port"; }
serves() { curl -fs --max-time 10 "http://127.0.0.1$1:$service_port/" >/dev/null; } # NODE
start_agent() { start "node-$1" "$work/node-$1/log" bin/gale-node --config "$work/node-$1/node.toml"; }

bring_up() {
	local n
	chapter "Three replicas and three nodes on loopback. This demo forwards no packets."
	create_key
	for ((n = 1; n <= replicas; n++)); do
		mkdir "$work/lb-$n"
		replica_config "$n" >"$work/lb-$n/lb.toml"
		start_replica "$n"
	done
	for ((n = 1; n <= nodes; n++)); do
		mkdir "$work/node-$n"
		node_config "$n" >"$work/node-$n/node.toml"
	done
	complete_cluster "127.0.0.1:${peer_ports[1]}, :${peer_ports[2]} and :${peer_ports[3]}"
	start_dashboard "${api_ports[@]:1}"
}

lose_node() {
	local lost
	chapter "kill -9: node-2, whose heartbeats stop"
	kill_hard node-2 http-2
	lost=$(now_ms)
	within 60000 state_is 2 down 1 2 3 || fail "node-2 is not down on every replica"
	observed "node-2 is down on every replica after $(($(now_ms) - lost)) ms (checks_timeout is 2 s)"
	show_galectl 1 nodes
	start_node 2
	within 60000 routable_is "$nodes" 1 2 3 || fail "node-2 is not routable again"
	observed "node-2 was started again, passed its checks, and is routable"
}

# Whether the other two nodes have sent a heartbeat since the leader was killed.
heard_since_kill() {
	local ago asked
	asked=$(now_ms)
	ago=$(api "$leader" /api/v1/nodes | jq -e '[.nodes[] | select(.state == "routable") | .last_heartbeat_ms_ago // 1000000000] |
		select(length == 2) | max') && ((ago < asked - killed))
}

lose_leader() {
	choose_leader
	chapter "kill -9: lb-$old, which leads"
	replace_leader 60000
	within 60000 heard_since_kill || fail "the new leader does not hear both routable nodes"
	within 60000 state_is 1 blacklisted "${others[@]}" || fail "node-1 is not blacklisted under the new leader"
	observed "the new leader hears node-2 and node-3, and node-1 is still blacklisted"
	within 60000 dashboard_answers || fail "the dashboard does not answer"
	show_galectl "$leader" unban node-1
}

return_leader() {
	start_replica "$old"
	within 60000 routable_is "$nodes" 1 2 3 && within 60000 same_table 1 2 3 || fail "lb-$old has not caught up"
	observed "lb-$old was started with the right file and has caught up: $nodes nodes are routable on every replica"
}

bring_up
show_status
lose_node
blacklist_node
lose_leader
refuse_configuration
return_leader
title "No packet was forwarded: the replicas ran without their packet programs."
say "The full demo balances requests and moves an address. It needs root with the right to load BPF programs and to create network"
say "namespaces. Run \`sudo ./build.sh demo\` on a Linux machine, in a virtual machine, or in a container with --privileged."
if [[ $* == *--once* ]]; then
	title "All of it was observed. Everything is taken down again."
else
	create_token operator
	trap 'exit 0' INT TERM
	title "Left running. Ctrl-C ends it and removes its files."
	hint "kill node-1" "${SUDO_USER:+sudo }kill -9 ${pids[node-1]}"
	hint "start it again" "${SUDO_USER:+sudo }$(quoted "$root/bin/gale-node" --config "$work/node-1/node.toml")"
	wait_for_ctrl_c
fi
