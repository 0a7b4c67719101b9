# shellcheck shell=bash disable=SC2154 # the variables of demo.sh
# Part of demo.sh: the full demo.
#
# Three replicas, three nodes and a client come up, and requests are balanced. A node is blacklisted. Nodes and the leading replica are
# killed while requests go on. A replica with another file is refused. Finally, the machine that holds a service address is cut off.

prefix=${GALE_DEMO_PREFIX:-galedemo-}
directory=$(realpath -m "${GALE_DEMO_DIRECTORY:-.build}")
work=$directory/demo
topology=("$root/e2e/topology.sh" -p "$prefix" -l "$replicas" -n "$nodes")
moving=10.98.1.50 # the service address that the last chapter lets move
readonly fails_max=5
export GALE_CHECKS_TIMEOUT=1s GALE_BLACK_LIST_AFTER_FAILS=$fails_max GALE_ENFORCE_SINGLE_CONFIGURATION=true
export GALE_NODE_CHECK_TIMEOUT=10s # A busy machine must fail no check. A killed service refuses at once.

in_ns() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
start_in() { start "$1" "$3" nsenter --net="/run/netns/$prefix$2" "${@:4}"; } # KEY NAMESPACE LOG COMMAND...

start_node_service() { # N
	start_in "http-$1" "node-$1" "$work/node-$1/http.log" "$root/e2e/servers/http_node.py" "node-$1" "10.98.2.$((10 + $1))" 8080
}
serves() { in_ns "node-$1" curl -fs --max-time 2 "http://10.98.2.$((10 + $1)):8080/" >/dev/null; } # N
start_agent() { # N
	start_in "node-$1" "node-$1" "$work/node-$1/log" "$root/bin/gale-node" --config "$work/node-$1/node.toml"
}
start_replica() { # N
	start_in "lb-$1" "lb-$1" "$work/lb-$1/log" "$root/bin/gale-lb" --config "$work/lb-$1/lb.toml"
}

if [[ ${1:-} == kill || ${1:-} == start ]]; then
	[[ ${2:-} =~ ^[1-$nodes]$ && -e /run/netns/${prefix}node-$2 ]] ||
		{ echo "demo: $1 expects the number of a node of the running demo, 1 to $nodes, not \"${2:-}\"" >&2 && exit 2; }
	ip netns pids "${prefix}node-$2" | xargs -r kill -KILL
	if [[ $1 == start ]]; then start_node "$2"; fi
	exit
fi

stop() {
	local status=$?
	trap - EXIT INT TERM
	[[ -z ${pids[relay]:-} ]] || kill_hard relay
	"${topology[@]}" down || status=1
	exit "$status"
}
trap stop EXIT

url() { echo "http://127.0.0.1:5555${2:-}"; } # REPLICA [PATH]
on_replica() { in_ns "lb-$1" "${@:2}"; }      # REPLICA COMMAND...

addresses() { local n; for n; do echo "10.98.1.$n"; done; }
requests() { in_ns client "$root/e2e/demo/http_client.py" "$@"; }
table() { # FILE : requests by replica and node
	awk '
		{ replica = "lb-" substr($2, 9); rows[replica]; if ($3 ~ /^!/) bad[replica]++; else { nodes[$3]; n[replica, $3]++ } }
		END {
			printf "    %-8s", "through"
			for (i = 1; i <= 9; i++) if (("node-" i) in nodes) printf "%9s", "node-" i
			printf "%9s\n", "failed"
			for (r = 1; r <= 9; r++) {
				replica = "lb-" r
				if (!(replica in rows)) continue
				printf "    %-8s", replica
				for (i = 1; i <= 9; i++) if (("node-" i) in nodes) printf "%9d", n[replica, "node-" i]
				printf "%9d\n", bad[replica]
			}
		}' "$1"
}
count() { awk -v from="$2" -v to="$3" -v want="$4" '$1 >= from && $1 < to && (want == "failed") == ($3 ~ /^!/)' "$1" | wc -l; }

# configure N none|arp : writes the file of a replica. The files differ only in data_directory, because all are on one machine.
configure() {
	local edits=(-e '/^clients_port/d' -e "/^\[public_interface\]/a failover = \"$2\"")
	if [[ $2 == arp ]]; then
		edits+=(-e 's/ip = "10.98.2.\(.\)", port = 9090/&, source_addresses = ["10.98.2.5\1"]/')
		in_ns "lb-$1" sysctl -qw net.ipv4.conf.all.arp_announce=2
	fi
	"${topology[@]}" lb-config "$1" "$work" | sed "${edits[@]}" >"$work/lb-$1/lb.toml"
	security cluster_key cluster.key >>"$work/lb-$1/lb.toml"
	printf '[[services]]\nname = "%s"\nport = 8080\naddresses = [%s]\n' web '' shop "\"$moving\"" >>"$work/lb-$1/lb.toml"
}

bring_up() { # FAILOVER
	local n
	chapter "Three replicas, three nodes and a client, each in a network namespace"
	rm -rf "$work"
	mkdir -p "$work"
	create_key
	"${topology[@]}" up
	for ((n = 1; n <= replicas; n++)); do
		mkdir -p "$work/lb-$n"
		configure "$n" "$1"
		start_replica "$n"
	done
	for ((n = 1; n <= nodes; n++)); do
		mkdir -p "$work/node-$n"
		"${topology[@]}" node-config "$n" >"$work/node-$n/node.toml"
		security node_token_file node.token >>"$work/node-$n/node.toml"
	done
	complete_cluster "10.98.1.1, .2 and .3"
	start_dashboard "$prefix"lb-{1..3}
}

balance() {
	local n node each=300 got
	chapter "The client asks each replica's public address $each times, a new connection each"
	# shellcheck disable=SC2046 # one word an address
	requests --count $((each * replicas)) --rate 600 $(addresses 1 2 3) >"$work/balance"
	table "$work/balance"
	[[ $(count "$work/balance" 0 9e15 failed) == 0 ]] || fail "some requests failed"
	for ((n = 1; n <= replicas; n++)); do
		for ((node = 1; node <= nodes; node++)); do
			got=$(grep -c " 10.98.1.$n node-$node\$" "$work/balance" || true)
			# A third of 300 is 100; with random ports 60 is five standard deviations away.
			((got >= 60 && got <= 140)) || fail "lb-$n sent $got of $each requests to node-$node, far from a third"
		done
	done
	observed "$((each * replicas)) of $((each * replicas)) answered, every node near a third through every replica"
}

unban_node() {
	show_galectl 1 unban node-1
	within 60000 routable_is "$nodes" 1 2 3 || fail "node-1 is not routable again"
}

stop_service() { kill_hard http-1; }
unplug() { ip -n "${prefix}switch-priv" link set node-3 down; }
plug() { ip -n "${prefix}switch-priv" link set node-3 up; }
kill_node() { kill_hard http-2 node-2; }

lose_node() { # NODE COMMAND WHAT : while requests go on; none that is begun afterwards may fail
	local node=$1 lost out client log=$work/loss-of-$1
	# shellcheck disable=SC2046 # one word an address
	requests --seconds 4 --rate 200 --timeout 4 $(addresses 1 2 3) >"$log" &
	client=$!
	sleep 1
	"$2"
	lost=$(now_ms)
	promptly 10000 routable_is $((nodes - 1)) 1 2 3 || fail "$node is still in a ring 10 s after it was lost"
	out=$(now_ms)
	wait "$client" || fail "the client has ended with status $?"
	[[ $(count "$log" 0 $((lost - 500)) failed) == 0 ]] || fail "requests failed before anything was lost"
	[[ $(count "$log" "$lost" 9e15 failed) == 0 && $(count "$log" "$lost" 9e15 ok) -gt 100 ]] ||
		fail "$(count "$log" "$lost" 9e15 failed) new connections failed after $3, and $(count "$log" "$lost" 9e15 ok) succeeded"
	observed "$3: out of all rings after $((out - lost)) ms; $(count "$log" "$lost" 9e15 ok) new connections, 0 failed;" \
		"$(count "$log" 0 "$lost" failed) open ones ended"
}

lose_nodes() {
	chapter "Nodes are lost in three ways, while requests go on"
	lose_node node-1 stop_service "only the service of node-1 is killed"
	start_node_service 1
	within 60000 routable_is "$nodes" 1 2 3 || fail "node-1 is not routable again"
	lose_node node-3 unplug "node-3 disappears from the network"
	plug
	within 60000 routable_is "$nodes" 1 2 3 || fail "node-3 is not routable again"
	lose_node node-2 kill_node "node-2 is killed with its gale-node"
}

kill_leader() {
	local n client log=$work/leader-loss
	choose_leader
	chapter "kill -9: lb-$old, which leads, while requests go on"
	# shellcheck disable=SC2046 # one word an address
	requests --seconds 5 --rate 200 $(addresses 1 2 3) >"$log" &
	client=$!
	sleep 1
	replace_leader 10000
	wait "$client" || fail "the client has ended with status $?"
	awk -v killed="$killed" '$1 >= killed' "$log" >"$log.after"
	table "$log.after"
	for n in "${others[@]}"; do
		! grep -q " 10.98.1.$n !" "$log" || fail "requests through lb-$n failed"
		[[ $(grep -c " 10.98.1.$n node-" "$log.after") -gt 50 ]] || fail "too few requests went through lb-$n to say anything"
	done
	observed "no request through lb-${others[0]} or lb-${others[1]} failed"
	! grep -q " 10.98.1.$old !" "$log" || fail "lb-$old stopped forwarding when its process died"
	observed "the kernel of lb-$old keeps forwarding by its last table, without the process"
	within 10000 routable_is $((nodes - 1)) "${others[@]}" || fail "the surviving nodes are not all routable under the new leader"
	observed "the nodes heartbeat through the others: $((nodes - 1)) routable"
}

# The addresses that move: a service address, and one of each replica to which nodes answer.
moving() { api "$1" '/api/v1/addresses?consistency=local' | jq -r ".addresses | $2"; } # REPLICA JQ
all_held() { [[ $(moving "$1" 'map(.holder != null and (.source_of == null or .source_of == .holder)) | length == 4 and all') == true ]]; }
find_holder() { # REPLICA... : sets holder, once it is one of them
	holder=$(moving "$1" ".[] | select(.address == \"$moving\").holder_address") && holder=${holder%:*} holder=${holder##*.}
	[[ " $* " == *" $holder "* ]]
}
has_lines() { [[ -s $2 ]] && (($(wc -l <"$2") >= $1)); } # COUNT FILE
has_copies() { # COUNT REPLICA... : of connections to the service address
	local n wanted="[.connections[] | select(.service == \"$moving:8080\")] | length >= $1"
	for n in "${@:2}"; do api "$n" '/api/v1/connections?limit=100000' | jq -e "$wanted" >/dev/null || return 1; done
}
set_machine() { for side in pub priv; do ip -n "${prefix}switch-$side" link set "lb-$1" "$2"; done; }

begin_failover() {
	local n
	chapter "Failover: the machine that holds a service address is cut off, under load"
	for n in "${!pids[@]}"; do [[ $n != lb-* ]] || kill "${pids[$n]}"; done
	for ((n = 1; n <= replicas; n++)); do
		[[ -z ${pids[lb-$n]:-} ]] || within 30000 has_ended "lb-$n" || fail "lb-$n did not stop"
		configure "$n" arp
		start_replica "$n"
	done
	within 60000 all_held 1 && within 60000 routable_is $((nodes - 1)) 1 2 3 || fail "no replica holds $moving"
	within 20000 find_holder 1 2 3 || fail "no replica holds $moving"
	observed "all replicas run with failover = \"arp\" and source_addresses; lb-$holder holds $moving"
}

lose_machine() {
	local lost cut open others=() n log=$work/machine-loss downloads client
	begin_failover
	lost=$holder
	for ((n = 1; n <= replicas; n++)); do ((n == lost)) || others+=("$n"); done
	requests --count 100 --parallel 100 --rate 1000 --until "$log.done" --timeout 120 "$moving" >"$log.open" &
	downloads=$!
	within 20000 has_copies 100 "${others[@]}" || fail "the other replicas have no copies of the open connections"
	requests --seconds 5 --rate 100 --parallel 1000 --timeout 20 "$moving" >"$log.new" &
	client=$!
	within 20000 has_lines 20 "$log.new" || fail "no answers from $moving"
	set_machine "$lost" down
	cut=$(now_ms)
	promptly 20000 find_holder "${others[@]}" || fail "no other replica took $moving over"
	observed "both cables of lb-$lost are unplugged: lb-$holder holds $moving after $(($(now_ms) - cut)) ms"
	wait "$client" || fail "the client has ended with status $?"
	touch "$log.done"
	wait "$downloads" || fail "the downloads have ended with status $?"
	set_machine "$lost" up
	open=$(count "$log.open" 0 "$cut" ok)
	((open == 100)) || fail "only $open of 100 open connections went on"
	observed "all $open open connections went on"
	[[ $(count "$log.new" "$cut" 9e15 failed) == 0 && $(count "$log.new" "$cut" 9e15 ok) -gt 100 ]] ||
		fail "$(count "$log.new" "$cut" 9e15 failed) new connections failed, and $(count "$log.new" "$cut" 9e15 ok) succeeded"
	observed "$(count "$log.new" "$cut" 9e15 ok) new connections since then, 0 failed"
}

leave_running() { # until a signal ends the demo
	within 60000 all_held "${holder:-1}" || fail "not every replica has its source address"
	within 60000 routable_is "$nodes" 1 2 3 || fail "not every node is routable"
	# shellcheck disable=SC2046 # one word an address
	start_in requests client /dev/null "$root/e2e/demo/http_client.py" --seconds 1e9 --rate 90 $(addresses 1 2 3) "$moving"
	create_token operator
	trap 'exit 0' INT TERM
	title "Left running with 90 requests a second. Ctrl-C ends it and removes the namespaces."
	local again=(sudo env "GALE_DEMO_PREFIX=$prefix" "GALE_DEMO_DIRECTORY=$directory" "$root/e2e/demo.sh")
	hint "kill node-1" "$(quoted "${again[@]}" kill 1)"
	hint "start it again" "$(quoted "${again[@]}" start 1)"
	hint "a request" "sudo nsenter --net=/run/netns/${prefix}client curl http://10.98.1.$leader:8080/"
	wait_for_ctrl_c
}

if [[ ${1:-} == --no-faults ]]; then
	bring_up arp
	leave_running
fi
bring_up none
balance
show_status
blacklist_node
unban_node
lose_nodes
kill_leader
refuse_configuration
lose_machine
if [[ ${1:-} == --once ]]; then
	title "All of it was observed. Everything is taken down again."
else
	say "starting node-2 again"
	start_node 2
	leave_running
fi
