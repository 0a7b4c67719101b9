#!/usr/bin/env bash
# shellcheck disable=SC2154 # lib.sh sets prefix, topology and work; guest.sh sets root
# tunnels.sh - part of guest.sh: nodes without gale-node get L3 packets through tunnel devices, which the commands of direct-server-return.md set up.
# node-1 has an IPv4 address and serves port 5061, node-2 an IPv6 address and port 5062.

follow_page() { # NODE PLACE : runs the block that begins with "# on PLACE"
	sed -n "/^# on $2\$/,/^\`\`\`/p" "$root/docs/operations/direct-server-return.md" |
		sed "\$d; s,^modprobe,& -d $root/.build/kernels/cache/$(uname -r)," | in_ns "$1" bash -eu
}

tunnels_config() {
	local n address=('' 192.168.2.11 fd00:2::12)
	cat <<-CONFIG
		[private_interface]
		net_interface_private = "eth0"
		[public_interface]
		net_interface_public = "eth1"
		[load_balancer_quorum]
		data_directory = "$work/tunnels"
		addresses = [{ ip = "192.168.1.2", port = 9090 }]
		[node_health]
		checks_before_routing = 1
		checks_timeout = "30s"
		[data_plane]
		pin_path = "/sys/fs/bpf/${prefix%-}"
		[security]
		allowed_nodes = ["192.168.2.0/24", "fd00:2::/64"]
	CONFIG
	for n in 1 2; do
		printf '[[services]]\nname = "sip-%s"\naddresses = ["203.0.113.10", "2001:db8::10"]\nport = 506%s\n' "$n" "$n"
		printf 'protocol = "udp"\nforwarding = "l3"\n'
		printf '[[nodes]]\nname = "node-%s"\nip = "%s"\nservices = ["sip-%s"]\n' "$n" "${address[n]}" "$n"
	done
}

bring_up_tunnels() {
	local n
	"$root/e2e/topology/direct-network.sh" "$prefix" far || return
	in_ns router ip route add 203.0.113.10 via 203.0.113.2 && in_ns router ip route add 2001:db8::10 via 2001:db8::2 || return
	for n in 1 2; do
		follow_page "node-$n" "the node" && follow_page "node-$n" "a node with an IPv$((2 + 2 * n)) address" || return
		daemon "node-$n" "sip-$n" "$root/e2e/servers/udp_node.py" "node-$n" "506$n" 203.0.113.10 2001:db8::10
	done
	tunnels_config >"$work/tunnels.toml"
	daemon lb-1 tunnels "$root/bin/gale-lb" --config "$work/tunnels.toml"
	within 400 both_routable || ! tail -n 5 "$work/tunnels.log"
}

echoes() { # ADDRESS PORT SIZE... : datagrams without DF, whose checksums are left to the card
	in_ns client python3 - "$@" <<-'PYTHON'
		import os, socket, sys
		mtu_discover, ignore_path_mtu = 10, 5
		with socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM) as asking:
		    asking.setsockopt(socket.SOL_IP, mtu_discover, ignore_path_mtu)
		    asking.settimeout(20)
		    asking.connect((sys.argv[1], int(sys.argv[2])))
		    for size in sys.argv[3:]:
		        question = os.urandom(int(size))
		        asking.send(question)
		        if not asking.recv(65535).endswith(question):
		            sys.exit(f"another answer to {size} bytes")
	PYTHON
}

over_tunnel_devices() {
	local n
	check "nodes with tunnel devices are routable" bring_up_tunnels
	for n in 1 2; do
		check "IPv6 reaches the tunnel device of node-$n" within 60 echoes 2001:db8::10 "506$n" 100
		check "IPv4 reaches the tunnel device of node-$n, also in fragments" echoes 203.0.113.10 "506$n" 100 1460 1471 4000
	done
}
