#!/usr/bin/env bash
# shellcheck disable=SC2154 # lib.sh sets prefix, topology and work; guest.sh sets root
# wireguard.sh - part of guest.sh: the replica reaches its nodes over WireGuard, whose interfaces have no Ethernet headers. The namespaces are made anew;
# what is 10.98.2.0/24 and fd98:2::/64 elsewhere only carries the tunnels here, and replica and nodes know each other by these:
readonly inner_networks='s/10\.98\.2\./10.98.5./g; s/fd98:2::/fd98:5::/g'

load_modules() { # NAME... : with what they need, which run.sh has listed
	modprobe -a -d "$root/.build/kernels/cache/$(uname -r)" "$@"
}

# peer PLACE OTHER ENDPOINT ALLOWED-IPS : what comes from the other one's addresses is taken, and what is for them sent there
peer() { in_ns "$1" wg set wg0 peer "$(wg pubkey <"$work/$2.key")" endpoint "$3:51820" allowed-ips "$4"; }

make_tunnels() {
	local place host n
	for place in lb-1:1 node-1:11 node-2:12; do
		host=${place#*:} place=${place%:*}
		(umask 077 && wg genkey >"$work/$place.key") && ip -n "$prefix$place" link add wg0 type wireguard &&
			in_ns "$place" wg set wg0 listen-port 51820 private-key "$work/$place.key" &&
			ip -n "$prefix$place" addr add "10.98.5.$host/24" dev wg0 && ip -n "$prefix$place" addr add "fd98:5::$host/64" dev wg0 nodad &&
			ip -n "$prefix$place" link set wg0 up || return
	done
	for n in 1 2; do
		peer lb-1 "node-$n" "10.98.2.1$n" "10.98.5.1$n/32,fd98:5::1$n/128" || return
		# The replica's packets by L3 come from tunnel_sources.
		peer "node-$n" lb-1 10.98.2.1 10.98.5.1/32,fd98:5::1/128,10.99.0.0/16,fd99::/64 || return
	done
}

# Decapsulation by gale-node in TC needs Linux 6.6. Before, the kernel's own devices do it, which are in each namespace once their modules are loaded.
unwrap_by_kernel() {
	load_modules ipip ip6_tunnel && ip -n "${prefix}node-1" link set tunl0 up && ip -n "${prefix}node-2" link set ip6tnl0 up
}

is_refused_with() { # TEXT : gale-lb ends at once, and says so
	local said
	! said=$(in_ns lb-1 timeout 100 "$root/bin/gale-lb" --config "$work/lb.toml" 2>&1) && [[ $said == *"$1"* ]] || {
		echo "gale-lb said: $said"
		return 1
	}
}

start_over_wireguard() {
	local n family
	sed -i 's/^forwarding = "l2"/forwarding = "l4"/' "$work/lb.toml"
	daemon lb-1 lb-1 "$root/bin/gale-lb" --config "$work/lb.toml"
	for n in 1 2; do
		family=$((n == 1 ? 4 : 6))
		GALE_DECAPSULATION=auto node_config "$n" "$family" | sed "$inner_networks" >"$work/node-$n.toml"
		daemon "node-$n" "http-$n" "$root/e2e/servers/http_node.py" "node-$n" "$([[ $family == 4 ]] && echo 0.0.0.0 || echo ::)" 8080
		daemon "node-$n" "udp-$n" "$root/e2e/servers/udp_node.py" "node-$n" 8080 "$(own "$n" "$family" | sed "$inner_networks")"
		daemon "node-$n" "node-$n" "$root/bin/gale-node" --config "$work/node-$n.toml"
	done
	within 400 both_routable && status | jq -e '.data_plane.mode == "tc"' >/dev/null || {
		tail -n 5 "$work"/*.log
		return 1
	}
}

over_wireguard() {
	local family node address mode
	check "WireGuard between the replica and its nodes" eval 'load_modules wireguard && "${topology[@]}" -w -o up && make_tunnels'
	[[ $(printf '6.6\n%s\n' "$(uname -r)" | sort -V | head -n 1) == 6.6 ]] || check "the kernel's own tunnel devices on the nodes" unwrap_by_kernel
	rm -rf "$work/lb-1"
	mkdir -p "$work/lb-1/data"
	GALE_XDP_MODE=tc "${topology[@]}" lb-config 1 "$work" | sed "$inner_networks; s/\"priv\"/\"wg0\"/" >"$work/lb.toml"
	check "a service by L2 over WireGuard is refused" is_refused_with 'the private interface wg0 has no Ethernet headers'
	check "gale-lb and two gale-node over WireGuard: both nodes routable" start_over_wireguard
	for family in 4 6; do
		node=node-$((family == 4 ? 1 : 2))
		for mode in 1:L4 3:L3; do
			address=$(service "${mode%:*}" "$family")
			[[ $family == 4 ]] || address="[$address]"
			check "TCP over IPv$family forwarded by ${mode#*:} over WireGuard" tcp "$address:8080" "$node"
			check "an upload over IPv$family by ${mode#*:} over WireGuard" upload "$address:8080" "$node"
		done
		check "UDP over IPv$family forwarded by L4 over WireGuard" udp "$(service 1 "$family")" "$node"
	done
}
