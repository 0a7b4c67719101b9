# shellcheck shell=bash disable=SC2154 # lib.sh sets topology and work; its caller sets root
# shared.sh - part of guest.sh and interfaces.sh: the replica's machine is also a client and a node.

# The services at .50 have the replica's machine as their node, and those at .51 have node-1 and node-2. An emulated machine renews leases late.
shared_config() {
	local protocol
	cat <<-CONFIG
		[private_interface]
		net_interface_private = "priv"
		node_port = 7071 # so that no gale-node registers
		[public_interface]
		net_interface_public = "pub"
		failover = "arp"
		without_quorum = "keep"
		[load_balancer_quorum]
		data_directory = "$work/shared"
		addresses = [{ ip = "10.98.2.1", port = 9090 }]
		[data_plane]
		$(grep ^pin_path "$work/lb.toml")
	CONFIG
	for protocol in tcp udp; do
		shared_service "here-$protocol" '"10.98.1.50", "fd98:1::50"' "$protocol" here
		shared_service "apart-$protocol" '"10.98.1.51", "fd98:1::51"' "$protocol" apart
		shared_service "own-$protocol" '' "$protocol" here
	done
	printf '[[nodes]]\nname = "%s"\nip = "%s"\n' here-4 10.98.2.1 here-6 fd98:2::1 apart-4 "$(own 1 4)" apart-6 "$(own 2 6)"
}

shared_service() { # NAME ADDRESSES PROTOCOL NODES
	printf '[[services]]\nname = "%s"\naddresses = [%s]\nport = 8080\nprotocol = "%s"\nnodes = ["%s-4", "%s-6"]\n' "$@" "$4"
	echo 'check = { type = "tcp", port = 8080, interval = "10s", timeout = "10s", rise = 1 }'
}

shared_answers() {
	local address
	for address in 10.98.1.5{0,1} '[fd98:1::50]' '[fd98:1::51]'; do
		in_ns client curl -gfs --max-time 10 "http://$address:8080/" >/dev/null || return
	done
}

start_shared() { # PUBLIC:PRIVATE [CARDS] : on a new machine with such interfaces.
	GALE_CARDS=${2:-} "${topology[@]}" -d "$1" replica 1 || return
	in_ns lb-1 sysctl -qw net.ipv4.conf.all.rp_filter=1
	daemon lb-1 here "$root/e2e/servers/http_node.py" here 10.98.2.1 8080
	daemon lb-1 here "$root/e2e/servers/http_node.py" here fd98:2::1 8080
	daemon lb-1 here "$root/e2e/servers/udp_node.py" here 8080 10.98.2.1 fd98:2::1
	mkdir -p "$work/shared"
	shared_config >"$work/shared.toml"
	daemon lb-1 shared "$root/bin/gale-lb" --config "$work/shared.toml"
	within 400 shared_answers || {
		show_links
		tail -n 5 "$work/shared.log"
		return 1
	}
}

moves_shared_bulk() { # CLIENT : by TCP and UDP, over IPv4 and IPv6
	local way
	for way in 10.98.1.{1,50}=here fd98:1::{1,50}=here 10.98.1.51=node-1 fd98:1::51=node-2; do
		in_ns "$1" timeout 300 python3 "$root/e2e/kernels/bulk.py" "${way%=*}" "${way#*=}" 1000000 || return
	done
}
