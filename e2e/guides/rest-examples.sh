#!/usr/bin/env bash
# rest-examples.sh PREFIX - runs every ```sh block of docs/reference/rest.md on a cluster in network namespaces with that prefix.
# Needs root. Ends with 1 at the first command that fails, or that does not come to print the words after its "# →".
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
prefix=${1:?the prefix of the namespaces} patience=120 directory=$root/.build/rest-examples
rm -rf "$directory"
mkdir -p "$directory"
cd "$directory"
trap '"$root/e2e/topology.sh" -p "$prefix" down' EXIT

on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }

# until_prints WORDS LINE : runs a line of the page until its output has the words
until_prints() {
	local words=$1 line=$2 output='' deadline=$((SECONDS + patience))
	until output=$(eval "$line" 2>&1) && [[ $output == *"$words"* ]]; do
		((SECONDS < deadline)) || {
			printf 'rest.md: not within %s s: %s\n  expected: %s\n  last:\n%s\n' "$patience" "$line" "$words" "$output" >&2
			tail -n 5 ./*.log >&2
			exit 1
		}
		sleep 0.2
	done
	printf '  ✓ %s\n' "$line"
}

# blocks PAGE : only what stands between ```sh and ```; a line that ends in an expectation becomes a call of until_prints
blocks() {
	awk -v quote="'" '
		/^```sh$/ { inside = 1; next }
		/^```$/ { inside = 0 }
		!inside { next }
		match($0, / +# → /) {
			words = substr($0, RSTART + RLENGTH)
			line = substr($0, 1, RSTART - 1)
			gsub(quote, quote "\\" quote quote, line)
			print "until_prints " quote words quote " " quote line quote
			next
		}
		{ print }
	' "$@"
}

# Three replicas. node-1 runs gale-node, and node-2 is static.
start_cluster() {
	local n
	"$root/e2e/topology.sh" -p "$prefix" -l 3 -n 2 up
	for n in 1 2; do on "node-$n" python3 "$root/e2e/servers/http_node.py" "node-$n" "10.98.2.1$n" 8080 >"page-$n.log" 2>&1 & done
	for n in 1 2 3; do
		cat >"lb-$n.toml" <<-TOML
			private_interface.net_interface_private = "priv"
			public_interface.net_interface_public = "pub"
			data_plane.pin_path = "/sys/fs/bpf/${prefix%-}"
			services = [{ name = "default", port = 8080, nodes = ["*"] }]
			nodes = [{ name = "node-2", ip = "10.98.2.12" }]
			[load_balancer_quorum]
			data_directory = "$directory/lb-$n"
			addresses = [$(printf '{ ip = "10.98.2.%s", port = 9090 }, ' 1 2 3)]
		TOML
		on "lb-$n" "$root/bin/gale-lb" --config "lb-$n.toml" >"lb-$n.log" 2>&1 &
	done
	cat >node.toml <<-TOML
		load_balancer.addresses = [$(printf '{ ip = "10.98.2.%s", port = 7070 }, ' 1 2 3)]
		node = { name = "node-1", service_port = 8080 }
	TOML
	for n in 1 2 3; do until_prints ready "on lb-$n curl -sf http://127.0.0.1:5555/readyz"; done
	on node-1 "$root/bin/gale-node" --config node.toml >node-1.log 2>&1 &
	disown -a
}

# A page that lost its blocks would pass.
(($(grep -c '^```sh$' "$root/docs/reference/rest.md") >= 5)) || {
	echo "rest.md has fewer than 5 blocks to run" >&2
	exit 1
}
start_cluster
# The page's caller is on a replica.
curl() { on lb-1 curl "$@"; }
sudo() { on lb-1 "$root/bin/$1" "${@:2}"; }
eval "$(blocks "$root/docs/reference/rest.md")"
echo "rest.md: every block ran as the page says"
