# shellcheck shell=bash disable=SC2154 # the variables of write.sh
# Part of write.sh: makes the cluster write every kind of command. ReleasedDataCoverageTests names those that are missing.

change_access() {
	local role
	for role in node reader operator; do ctl tokens create "a-$role" "$role" >"$role.token"; done
	ctl tokens create team group:team pools:public nodes:10.98.2.0/24 allow:local >team.token
	ctl tokens create revoked operator >revoked.token
	ctl tokens revoke revoked
	await ctl security finish
}

change_files() {
	sed -i -e 's/^idle_timeout = .*/idle_timeout = "2h"/' -e 's/^failover_time = .*/failover_time = "3s"/' lb-1.toml
	ctl config stage lb-1.toml
	ctl config unstage
	ctl config stage lb-1.toml
	stop lb-1
	start_replica lb-1
	await shows state '.staged == null'
	sed -i -e 's/^persistence = .*/persistence = "7m"/' -e 's/2001:db8::53/2001:db8::54/' lb-1.toml
	kill -HUP "${process[lb-1]}"
	await shows state 'any(.services[]; .persistence == "7m")'
	sed 's/^ip = "10.98.2.78"/ip = "10.98.2.79"/' lb-1.toml >applied.toml
	ctl apply -f applied.toml --ignore-guards
	await shows addresses '.failover_time_ms == 3000'
}

claim() { api groups/team/addresses -X PUT --json '{"pools":["public"],"claims":['"$1"']}'; } # CLAIMS

change_groups() {
	claim '{"key":"freed","family":"ipv4"},{"key":"kept","family":"ipv6"}'
	claim '{"key":"kept","family":"ipv6"}'
	# The source stores the limits of this token.
	token=$(<team.token) api groups/team -X PUT -H 'Content-Type: application/toml' --data-binary @- <<-TOML
		services = []
		nodes = [{ name = "found", dns = "nodes.example", name_servers = ["10.98.2.11:8600"], family = "ipv4", hold = "9s" }]
	TOML
	api 'groups/bound?end_connections=true' -X PUT --json '{"services":[{"name":"shop","port":8449}]}'
	api groups/bound/binding -X PUT --json '{"controller":"6f1c0b52-3d0e-4c57-9a41-7be2d1c0a9e4:galelb.io/lb"}'
	ctl backup first.backup
	# This backup is of another cluster, and lacks the address that change_files has edited.
	gzip -dc "$here/backup-1-state-10.gz" >moved.backup
	ctl restore moved.backup --force <<<yes
	ctl restore first.backup --force <<<yes
}

# An answer can be lost with the leadership, but not the request.
remove_member() { api "cluster/members/$1" -X DELETE || shows cluster "all(.members[]; .id != \"$1\")"; } # ID

change_members() {
	replica_file 2 >lb-2.toml
	rm -rf lb-2/data
	on lb-2 "$bin/gale-lb" --config lb-2.toml --detach
	start_replica lb-2
	await ctl cluster add 10.98.2.2:9090
	await ctl addresses move 198.51.100.60 10.98.2.2
	await ctl cluster drain 10.98.2.2
	await remove_member "$(api cluster | jq -r '.members[] | select(.address == "10.98.2.2:9090").id')"
	stop lb-2
}

start_server() { start "server-$1-$2" "node-$1" "$here/../servers/http_node.py" "node-$1" "10.98.2.1$1" "$2"; } # N PORT
set_health() { on "node-$1" curl -fsS "http://10.98.2.1$1:8080/health/$2"; } # N STATUS

# A healthy node leaves its place behind for its connections.
remove_group() {
	local service='services = [{ name = "removed", port = 8447 }]'
	start_server 1 8447
	printf '%s\n' "$service" 'nodes = [{ name = "leaving", ip = "10.98.2.11" }]' >group.toml
	ctl apply -f group.toml --group removed
	await_node leaving '.state == "routable"'
	echo "$service" >group.toml
	ctl apply -f group.toml --group removed --ignore-guards
	await shows state '.lingering_places == []'
	api 'groups/removed?force=true' -X DELETE
}

# More machines die than max_eject_share allows, so probes decide about the suspects.
lose_machines() {
	local n routable='[.nodes[] | select((.id | startswith("machine-")) and .state == "routable")] | length'
	echo 'services = [{ name = "lost", port = 8446 }]' >group.toml
	for n in 1 2 3 4; do
		on node-1 ip address add "10.98.2.8$n/24" dev priv
		start "machine-$n" node-1 "$here/../servers/http_node.py" "machine-$n" "10.98.2.8$n" 8446
		printf '[[nodes]]\nname = "machine-%s"\nip = "10.98.2.8%s"\n' "$n" "$n" >>group.toml
	done
	ctl apply -f group.toml --group lost
	await shows state "$routable == 4"
	for n in 2 3 4; do on node-1 ip address del "10.98.2.8$n/24" dev priv; done
	await shows state "$routable == 1"
	api 'groups/lost?force=true' -X DELETE
}

# A service keeps its only node, whose server has ended.
close_port() {
	start_server 1 8450
	printf '%s\n' 'services = [{ name = "kept", port = 8450, if_all_fail = "keep", check = { type = "http", path = "/health" } }]' \
		'nodes = [{ name = "closing", ip = "10.98.2.11" }]' >group.toml
	ctl apply -f group.toml --group kept
	await_node closing '.state == "routable"'
	kill "${process[server-1-8450]}"
	await grep -q 'accepts no connections for kept' lb-1.log
	api 'groups/kept?force=true' -X DELETE
}

register_nodes() {
	local n
	for n in 1 2 3; do
		start_server "$n" 8080
		start_server "$n" 8081
		node_file "$n" >"node-$n.toml"
		start_node "node-$n"
	done
	for n in 1 2 3; do await_node "node-$n" '.state == "routable" and .not_serving == []'; done
	await_node node-3 '.load_share < 100'
}

fail_checks() {
	set_health 2 500
	await_node node-2 '.not_serving == ["web"]'
	set_health 3 503
	await_node node-3 '.drain_requests == ["web"]'
	set_health 3 200
	# The node leaves the UDP service, so that all its checks can fail.
	kill -KILL "${process[node-2]}"
	sed -i 's/^services = .*/services = ["web"]/' node-2.toml
	set_health 2 200
	start_node node-2
	await_node node-2 '.services == ["web"] and .state == "routable" and .not_serving == []'
	# The return of this server begins a slow start.
	kill "${process[server-1-8081]}"
	await_node node-1 '.not_serving == ["api"]'
	start_server 1 8081
	await_node node-1 '.not_serving == []'
	set_health 2 500
	await_node node-2 .flows_refused
	set_health 2 200
	await_node node-2 '.state == "routable" and .fails == 0'
}

is_bypassed() {
	on client curl -s -m 4 --parallel --parallel-immediate 'http://10.98.1.51:81/echo/[1-20]'
	shows state 'any(.nodes[]; .bypassed != [])'
}

lose_nodes() {
	on node-3 ip route add blackhole 10.98.2.51
	await is_bypassed
	stop node-3
	await shows state 'all(.nodes[]; .id != "node-3")'
	# min_routable keeps one of them as a suspect.
	kill -STOP "${process[node-1]}" "${process[node-2]}"
	await shows nodes 'any(.nodes[]; .suspect)'
	kill -CONT "${process[node-1]}" "${process[node-2]}"
	await shows nodes '[.nodes[] | select(.state == "routable" and (.suspect | not))] | length == 2'
}

give_commands() {
	ctl block 192.0.2.1 --for 1s
	ctl block 192.0.2.2
	ctl unblock 192.0.2.2
	ctl block 2001:db8:bad::/48 --for 30d --reason "a block"
	ctl ban node-2 --for 1s --force
	await shows state '.blacklist == []'
	ctl ban node-2 --for 1h --force
	ctl unban node-2
	ctl ban node-2 --for 30d --reason "a ban" --force
	ctl services add mail --port 25 --node 'mail-*'
	ctl node add mail-1 10.98.2.76 --service mail
	ctl node add mail-1 10.98.2.75 --service mail --force
	ctl node drain mail-1 --force
	ctl node undrain mail-1
	ctl node drain mail-1 node-1 --force
	ctl node undrain mail-1 node-1
	ctl node remove mail-1 --force
	api 'services/mail?force=true' -X DELETE
	api nodes/node-1/weight -X PUT --json '{"weight":50}' -H 'Idempotency-Key: a repeated write'
}

hold_change() { # TARGET-PORT
	api services/api -X PUT --json '{"addresses":["10.98.1.51"],"port":81,"slow_start":"2s","withdraw_after":"2s","announce_after":"1s",
		"target_port":'"$1}"
	await shows services 'any(.services[]; .change_held)'
}

# The first change waits until a server listens. The second one still waits in the snapshot.
hold_changes() {
	hold_change 8082
	start_server 1 8082
	await shows services 'all(.services[]; .change_held | not)'
	hold_change 8083
}

change_access
change_files
change_groups
remove_group
lose_machines
close_port
change_members
change_members # the new member inherits the source addresses of the former one
register_nodes
fail_checks
lose_nodes
give_commands
hold_changes
