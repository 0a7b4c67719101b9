#!/usr/bin/env bash
# write.sh BIN - writes the fixtures of a release beside this script, for the tests of later ones. Needs root.
#
# BIN has gale-lb, gale-node and galectl of that release. They run in network namespaces, with settings.toml and test-only.key, and
# commands.sh makes them write every kind of command. docs/internals/state-format.md lists the results.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
bin=$(realpath "${1:?BIN}") prefix=${GALE_DATA_PREFIX:-galedata-}
work=/run/${prefix}files # paths become part of the state
declare -A process

topology() { "$here/../topology.sh" -p "$prefix" -l 2 -n 3 "$@"; }
on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
ctl() { on lb-1 "$bin/galectl" "$@"; }
local_token() { cat "token-$(stat -c %i "/run/netns/${prefix}lb-1")-5555"; }
api() { # PATH CURL-OPTION...
	on lb-1 curl -sS --fail-with-body -H "Authorization: Bearer ${token:-$(local_token)}" "${@:2}" "http://127.0.0.1:5555/api/v1/$1"
}
await() { # COMMAND...
	local end=$((SECONDS + 90))
	until "$@" >awaited.log 2>&1; do
		((SECONDS < end)) || { echo "write.sh: not within 90 s: $*" >&2; return 1; }
		sleep 0.5
	done
}
shows() { api "$1" | jq -e "$2"; } # RESOURCE CONDITION
await_node() { await shows state "any(.nodes[]; .id == \"$1\" and ($2))"; } # NAME CONDITION
start() { # NAME MACHINE COMMAND...
	nsenter --net="/run/netns/$prefix$2" "${@:3}" >>"$1.log" 2>&1 &
	process[$1]=$!
}
stop() { kill "${process[$1]}" && wait "${process[$1]}"; }
start_replica() { start "$1" "$1" "$bin/gale-lb" --config "$work/$1.toml"; }
start_node() { start "$1" "$1" "$bin/gale-node" --config "$1.toml"; }

replica_file() { # N
	GALE_LISTED=$1 GALE_MOVING_SOURCES=1 GALE_FAILOVER_TIME=5s GALE_FLOWS=1024 topology lb-config "$1" "$work" |
		sed -e '/^clients_port/c failover = "arp"' -e '/^\[node_health\]/,/^$/d'
	cat - "$here/settings.toml" <<-TOML
		[security]
		cluster_key = "$work/cluster.key"
		accept_plain = true
	TOML
}

node_file() { # N
	topology -l 1 node-config "$1" | sed -e '/^\[health_check\]/,$d' -e '/^service_port/c services = ["api", "rtp", "web"]'
	cat <<-TOML
		[load]
		exec = ["/usr/bin/echo", "$((10 ** $1))"]
		[security]
		node_token_file = "$work/node.token"
	TOML
}

# A snapshot is taken after 50,000 entries at the latest.
fill_log() {
	on lb-1 python3 - "$(local_token)" <<'PY'
import concurrent.futures, http.client, json, sys

def write(client):
    connection = http.client.HTTPConnection("127.0.0.1", 5555, timeout=30)
    for n in range(client, 50500, 32):
        body = json.dumps({"cidr": f"203.0.113.{n % 100}", "reason": "to fill the log"})
        connection.request("POST", "/api/v1/blocks", body, {"Content-Type": "application/json", "Authorization": f"Bearer {sys.argv[1]}"})
        answer = connection.getresponse()
        if answer.status != 200:
            raise SystemExit(f"write {n}: {answer.status} {answer.read()}")
        answer.read()

with concurrent.futures.ThreadPoolExecutor(32) as clients:
    list(clients.map(write, range(32)))
PY
}

save() { # NAME
	stop lb-1
	"$bin/galectl" replay lb-1/data -o json >"results/$1.json"
	tar -C lb-1 --sort=name --owner=0 --group=0 --mtime=@0 -cf - data | xz -9 >"results/$1.tar.xz"
}

mkdir -m 700 "$work" "$work/results"
cd "$work"
trap '(($? == 0)) || tail ./*.log || true; topology down; rm -rf "$work"' EXIT
export GALE_PROGRAMS_DIRECTORY=$work GALE_RUNTIME_DIRECTORY=$work GALECTL_TIMEOUT=30s
install -m 600 "$here/test-only.key" cluster.key
echo 10.98.2.77 >nodes
topology up
replica_file 1 >lb-1.toml
start_replica lb-1
await shows services 'any(.services[]; .name == "turns")'
version=$(shows state .state_version)

# shellcheck source=e2e/data/commands.sh
source "$here/commands.sh"
cat {node,reader,operator,team,revoked}.token >"results/state-$version.tokens"
ctl backup last.backup
gzip -9n <last.backup >"results/backup-1-state-$version.gz"
save "state-$version-log"
if compgen -G 'lb-1/data/snapshot-*'; then
	echo "write.sh: the replica has taken a snapshot, so no test would replay the commands; use an optimized build" >&2
	exit 1
fi

start_replica lb-1
await ctl block 192.0.2.3
fill_log
await compgen -G 'lb-1/data/snapshot-*'
save "state-$version-snapshot"
cp -v results/* "$here"
