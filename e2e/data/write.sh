#!/usr/bin/env bash
# write.sh BIN NAME - writes a data directory with the gale-lb of a release, as a fixture for the tests of later ones.
#
# BIN has gale-lb, gale-node and galectl of that release. The result is NAME.tar.xz beside this script, and NAME.json, the state that it holds.
# One replica in a network namespace gets services, nodes, writes of each kind and enough entries for a snapshot. PORTS='"10000-10999"' gives one
# service a range of ports, which state version 4 brought, and SCHEDULER=least_load another one that scheduler, of version 5. FAILOVER=arp
# assigns service addresses to the replica, also of version 5. CHECKS=1 adds what version 7 brought: in the snapshot, a node has left UDP
# services, and a new and a changed service wait for their checks; one has a policy and a dialogue, and one a group, which has
# addresses of a pool. The log after it has their results, a confirmed failure and another claim.
# SOURCES=1 adds what version 8 brought: in the log, a group's source defines a node from a file. The snapshot has a reserved pool, a
# bound group, a check with a fallback, a node with two addresses, a service with withdraw_after, and one that logs and has a long check
# of PostgreSQL. A second source has a host name. With FAILOVER, GALE_FAILOVER_TIME=5s puts that time into the snapshot, and its change to
# 1 s into the log.
# IDS=1 removes a service before the snapshot, which version 9 stores as a released id.
# FLOATING=1, with FAILOVER, adds floating addresses, also of version 9: one is held, and one has all keys.
# TURNS=1 adds the other keys of version 9 to the snapshot, and a group that is applied with one override to the log.
# ROLE=voter is needed unless the release has the built-in consensus engine and GALE_CONSENSUS=builtin selects it. Releases before state
# version 5 have only that one, and do not know the variable's key. Needs root.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
bin=$(realpath "${1:?BIN}") name=${2:?NAME}
work=$(mktemp -d) prefix=${GALE_DATA_PREFIX:-galedata-}
topology() { "$here/../topology.sh" -p "$prefix" -l 1 -n 2 "$@"; }
in_ns() { exec nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
api() { (in_ns lb-1 curl -fsS -o /dev/null "${@:2}" "http://127.0.0.1:5555/api/v1/$1"); }
within() { # SECONDS COMMAND...
	local end=$((SECONDS + $1))
	until "${@:2}"; do ((SECONDS < end)) || return 1; sleep 0.2; done
}
routable() { (in_ns lb-1 "$bin/galectl" status -o json) 2>/dev/null | grep -q "\"routable\": *$1\b"; }
shows() { # RESOURCE CONDITION
	(in_ns lb-1 "$bin/galectl" "$1" -o json) | jq -e "$2" >/dev/null
}
claim() { api groups/team/addresses -X PUT --json '{"pools":["public"],"claims":['"$1"']}'; } # CLAIMS
left() { # MEMBER
	local members
	members=$( (in_ns lb-1 "$bin/galectl" cluster -o json) 2>/dev/null) && ! grep -q "$1" <<<"$members"
}
listed=/run/${prefix}nodes # its path is part of the state
trap 'topology down; rm -rf "$work" "$listed"' EXIT

topology -l 2 up
GALE_XDP_MODE=$([[ -n ${FAILOVER:-} ]] && echo auto || echo off) topology lb-config 1 "$work" >"$work/lb.toml"
cat >>"$work/lb.toml" <<TOML
[[services]]
name = "web"
port = 80
target_port = 8080
scheduler = "${SCHEDULER:-maglev}"
[[services]]
name = "db"
addresses = ["198.51.100.1"]
port = 5432
target_port = 5432
[[services]]
name = "rtp"
protocol = "udp"
port = ${PORTS:-10000}
TOML
[[ -z ${CHECKS:-} ]] || printf '[[pools]]\nname = "public"\naddresses = ["198.51.100.16/28", "2001:db8:1::/64"]\n' >>"$work/lb.toml"
[[ -z ${SOURCES:-} ]] || printf '[[pools]]\nname = "reserved"\naddresses = ["198.51.100.32/28"]\nauto_assign = false\n' >>"$work/lb.toml"
[[ -z ${FLOATING:-} ]] || cat >>"$work/lb.toml" <<TOML
[[floating]]
name = "plain"
addresses = ["198.51.100.60"]
[[floating]]
name = "full"
addresses = ["198.51.100.61", "2001:db8::61"]
prefer = ["10.98.2.1"]
failback = false
unit = "front"
process = "front"
check = { port = 81 }
if_all_fail = "keep"
start_time = "5s"
on_hold = ["/usr/bin/true"]
program_timeout = "5s"
TOML
sed -i '/^clients_port/d' "$work/lb.toml"
[[ -z ${FAILOVER:-} ]] || sed -i "/^\[public_interface\]/a failover = \"$FAILOVER\"" "$work/lb.toml"
[[ -z ${CHECKS:-} ]] || sed -i '/^\[node_health\]/a min_routable = 1' "$work/lb.toml"
export GALE_PROGRAMS_DIRECTORY=$work
in_ns lb-1 "$bin/gale-lb" --config "$work/lb.toml" >"$work/log" 2>&1 &
replica=$!
for n in 1 2; do
	topology node-config "$n" | sed '/^\[health_check\]/,$d' >"$work/node-$n.toml"
	printf '[health_check]\nexec = ["/usr/bin/test", "!", "-e", "%s"]\n' "$work/broken" >>"$work/node-$n.toml"
	in_ns "node-$n" "$bin/gale-node" --config "$work/node-$n.toml" >"$work/node-$n.log" 2>&1 &
	nodes[n]=$!
done
within 30 routable 2 || { tail "$work"/*log; exit 1; }

api services --json '{"name":"dns","port":53,"protocol":"udp","addresses":["2001:db8::53"]}'
api nodes/node-1/weight -X PUT --json '{"weight":50}'
api 'blacklist?force=true' --json '{"node":"node-2","duration":"30d","reason":"a ban"}'
if [[ -n ${IDS:-} ]]; then
	api services --json '{"name":"removed","port":8447}'
	api services/removed -X DELETE
fi
if [[ -n ${TURNS:-} ]]; then
	api services --json '{"name":"turns","port":8448,"scheduler":"round_robin","persistence":"5m","probes":false}'
	api services --json '{"name":"syslog","port":514,"protocol":"udp","scheduler":"round_robin","per_datagram":true}'
fi
if [[ -n ${SOURCES:-} ]]; then
	api services --json '{"name":"spare","port":8445}'
	api services --json '{"name":"pg","port":8446,"log_connections":true,"nodes":["pg-*"],
		"check":{"type":"postgresql","user":"gale","database":"shop","tls":true,"interval":"1s","timeout":"3s"}}'
	(in_ns lb-1 "$bin/galectl" node add two-addresses 10.98.2.78 --second-ip fd98:2::78 --service spare) >/dev/null
	api groups/bound -X PUT --json '{"services":[{"name":"site","port":8444,"addresses":["198.51.100.2","2001:db8::2"],"withdraw_after":"10s",
		"check":{"type":"http","port":10256,"fallback_port":30080}}]}'
	api groups/bound/binding -X PUT --json '{"controller":"6f1c0b52-3d0e-4c57-9a41-7be2d1c0a9e4:galelb.io/lb"}'
fi
if [[ -n ${CHECKS:-} ]]; then
	# The node leaves the UDP services.
	kill -KILL "${nodes[1]}"
	sed -i '/^\[node\]/a services = ["db", "mail", "web"]' "$work/node-1.toml"
	in_ns node-1 "$bin/gale-node" --config "$work/node-1.toml" >"$work/node-1.log" 2>&1 &
	nodes[1]=$!
	within 30 shows nodes '.nodes[0].services != []'
	api services --json '{"name":"sql","port":3306,"scheduler":"first","nodes":["sql-*"],"failback":false,"flow_grace":"0s","idle_timeout":"1h",
		"client_limits":{"connections":9},"check":{"steps":[{"send_hex":"00"},{"expect":"{"}]}}'
	api groups/team -X PUT --json '{"services":[{"name":"shop","port":8443,"scheduler":"least_connections"}]}'
	claim '{"key":"freed","family":"ipv4"},{"key":"kept","family":"ipv6"}'
	claim '{"key":"kept","family":"ipv6"}'
	in_ns node-1 "$here/../http_node.py" node-1 10.98.2.11 8081 >"$work/server.log" 2>&1 &
	# min_routable keeps the silent node, so the services wait for its results.
	kill -STOP "${nodes[1]}"
	api services --json '{"name":"mail","port":25}'
	api services/web -X PUT --json '{"port":80,"target_port":8081,"scheduler":"'"${SCHEDULER:-maglev}"'"}'
fi
# A snapshot is taken every 50,000 entries.
(in_ns lb-1 python3 - <<'PY'
import concurrent.futures, http.client, json

def write(client):
    connection = http.client.HTTPConnection("127.0.0.1", 5555, timeout=30)
    for n in range(client, 50500, 32):
        body = json.dumps({"cidr": f"203.0.113.{n % 100}", "reason": "to fill the log"})
        connection.request("POST", "/api/v1/blocks", body, {"Content-Type": "application/json"})
        answer = connection.getresponse()
        if answer.status != 200:
            raise SystemExit(f"write {n}: {answer.status} {answer.read()}")
        answer.read()

with concurrent.futures.ThreadPoolExecutor(32) as clients:
    list(clients.map(write, range(32)))
PY
)
if [[ -n ${CHECKS:-} ]]; then
	claim '{"key":"kept","family":"ipv6"},{"key":"late","family":"ipv4"}'
	kill -CONT "${nodes[1]}"
	within 30 shows services '[.services[].checking] | any | not'
	touch "$work/broken"
	within 30 shows nodes '.nodes[0].suspect'
	rm "$work/broken"
	within 30 shows nodes '.nodes[0].suspect | not'
fi
if [[ -n ${SOURCES:-} ]]; then
	echo 10.98.2.77 >"$listed"
	printf 'services = []\n[[nodes]]\nname = "listed"\nfile = "%s"\n' "$listed" >"$work/group.toml"
	printf '[[nodes]]\nname = "named"\nhost = "db1"\n' >>"$work/group.toml"
	api groups/found -X PUT -H 'Content-Type: application/toml' --data-binary "@$work/group.toml"
	within 30 shows nodes 'any(.nodes[]; .id == "listed-10.98.2.77")'
fi
[[ -z ${TURNS:-} ]] || api 'groups/late?end_connections=true' -X PUT --json '{"services":[{"name":"late","port":8449}]}'
# Another replica comes and goes.
GALE_XDP_MODE=off topology -l 2 lb-config 2 "$work" | sed '/^clients_port/d' >"$work/lb-2.toml"
in_ns lb-2 "$bin/gale-lb" --config "$work/lb-2.toml" >"$work/log-2" 2>&1 &
other=$!
within 30 api cluster/members --json '{"address":"10.98.2.2:9090","role":"'"${ROLE:-observer}"'"}' || { tail "$work"/*log*; exit 1; }
id=$( (in_ns lb-1 "$bin/galectl" cluster -o json) | jq -r '.members[] | select(.address == "10.98.2.2:9090").id')
# An answer can be lost with the leadership, but not the request.
api "cluster/members/$id" -X DELETE || within 30 left "$id"
kill -TERM "$other"
if [[ -n ${GALE_FAILOVER_TIME:-} ]]; then
	kill -TERM "$replica"
	wait "$replica"
	sed -i 's/^failover_time = .*/failover_time = "1s"/' "$work/lb.toml"
	in_ns lb-1 "$bin/gale-lb" --config "$work/lb.toml" >>"$work/log" 2>&1 &
	replica=$!
	within 60 shows addresses '.failover_time_ms == 1000'
fi
within 30 api 'nodes/node-1/drain?force=true' -X POST -H 'Idempotency-Key: the last write'
kill -TERM "$replica"
wait "$replica" || true
ls "$work"/lb-1/data/snapshot* >/dev/null || { echo "write.sh: no snapshot was taken" >&2; exit 1; }
"$bin/galectl" replay "$work/lb-1/data" -o json >"$here/$name.json"
tar -C "$work/lb-1" --sort=name --owner=0 --group=0 --mtime=@0 -cf - data | xz -9e >"$here/$name.tar.xz"
ls -l "$here/$name".*
