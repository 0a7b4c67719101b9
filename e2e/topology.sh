#!/usr/bin/env bash
# topology.sh - the network namespaces in which GaleLB runs for the demo and the end-to-end tests.
#
#   topology.sh -p PREFIX [-l REPLICAS] [-n NODES] [-wos] [-d PUBLIC:PRIVATE] COMMAND
#     up               make it all; what an earlier run of the prefix left behind is removed first
#     replica N        make replica N anew, as with another -d; what ran inside is ended, and the others see a cable unplugged;
#                      the pins of all replicas are removed
#     down             end what runs inside by process id, delete the namespaces and the pinned BPF objects; with PREFIX galex- also
#                      those of galex-1- and so on
#     lb-config N DIR  print the configuration of replica N, with its data directory below DIR
#     node-config N    print the configuration of node N
#     ping             check that client, replicas and nodes reach each other as they should, and only so
#
#   -p PREFIX    what every namespace's name starts with: gale, letters or digits, and a dash, such as galedemo-
#   -l REPLICAS  how many load balancer replicas (default 3)
#   -n NODES     how many node namespaces (default 4)
#   -w           up: wider than the drawing, with the parts described below it
#   -o           up: senders leave checksums and segmentation to others where no XDP program follows, for replicas with xdp_mode = "tc"
#   -s           up: ends steer packets to processors by their addresses (RPS), as cards do: with -o a veth takes packets on the
#                processor that sends, and fragments of a datagram whose sender moves to another one overtake each other
#   -d PUBLIC:PRIVATE  up: what the replicas' interfaces pub and priv are (plain:plain). Each is plain, bridge, macvlan, vlan, a bond of two ports
#                by its mode (active-backup, 802.3ad, balance-alb), or bond-vlan, a VLAN on a bond of 802.3ad
#
#         10.98.1.0/24, fd98:1::/64                          10.98.2.0/24, fd98:2::/64
#   client  pub ---+                        +--- pub  lb-1  priv ---+        +--- priv  node-1
#    .100          |  switch-pub (bridge)   |    .1          .1     |        |           .11
#                  +------------------------+--- pub  lb-2  priv ---+--------+--- priv  node-2
#                                           |    .2          .2     |        |           .12
#                                           +--- pub  lb-3  priv ---+        +--- priv  node-3 ...
#                                                .3          .3    switch-priv (bridge)  .13
#
# Every interface has an IPv6 address too, which ends as the IPv4 one does: the client is fd98:1::100.
#
# The client has no route to the private network and nothing here forwards IP: what reaches a node was brought there by
# a replica. A node sends all it has for others through no router either: replies go to the replica's private address.
#
# With -w there are more ways. The service addresses 10.98.9.0/24 and fd98:9::/64, which nobody here owns, are routed to
# lb-1. Nodes have a cable to the public switch too (pub, .11 to ...), by which they answer clients themselves in modes l2 and l3.
# And a second client, remote (10.98.3.100, fd98:3::100), is behind a router (.200) whose link to it takes 1400 bytes at
# most, while the remote client's own end takes 1500: only the router's ICMP errors tell a sender.
#
# Frames are as on a cable: senders complete checksums and do not leave segmentation to others (tx off; an XDP program
# would otherwise see the pseudo-header sum only), receivers run GRO (which gives a veth end the NAPI context that
# XDP_REDIRECT into its peer needs), and each end has one queue and a pfifo (several queues with a queueing discipline
# and GRO-only NAPI can stop for good). The replicas' own ends keep tx on, as a real machine does.
#
# Settings of the printed configurations, from the environment:
#   GALE_CHECKS_TIMEOUT (1s)  GALE_BLACK_LIST_AFTER_FAILS (5)  GALE_BLACK_LIST_EXPIRY (5m)
#   GALE_CHECKS_BEFORE_ROUTING (3)  GALE_MAX_EJECT_SHARE (its default)  GALE_ELECTION_TIMEOUT (its default)
#   GALE_NODE_CHECK_INTERVAL (250ms)  GALE_NODE_CHECK_TIMEOUT (200ms)  GALE_NODE_CHECK_FALL (the default of fall)
#   GALE_ENFORCE_SINGLE_CONFIGURATION (false)  GALE_XDP_MODE (auto)  GALE_DECAPSULATION (auto)
#   GALE_ON_EXIT (the default of on_exit)  GALE_LEASE_READS (the default of lease_reads)  GALE_FAILOVER_TIME (its default)
#   GALE_JOIN_ONLY (the default of join_only)  GALE_LISTED (how many replicas the file lists: all)
#   GALE_FAILOVER            failover, with the service addresses .50 to .52 of both families: with "bgp" of the service network, otherwise
#                            of the public one. Without it, the service is on the replicas' own addresses
#   GALE_SERVICE_NETWORK     1 or 9: the network of these addresses
#   GALE_ADDRESSES (3)       how many of these addresses each family has
#   GALE_CLUSTER_KEY         the file of the cluster key
#   GALE_NODE_TOKEN          the file with the token of a node
#   GALE_FLOWS               the value of established_flows and half_open_flows
#   GALE_SHARED_MACHINES     the value of shared_machines
#   GALE_MOVING_SOURCES      if set, replica N has the NAT source addresses .5N, for use with GALE_FAILOVER
#   GALE_WITNESS             the replica that is a witness, without a public interface
#   GALE_PROTOCOLS           protocols of the default service, such as "tcp", "udp"
#   GALE_SERVICES (default)  default: TCP on each replica's own address. wide: in each family TCP and UDP, l4 and l2, and TCP by l3
#   GALE_NAME_SERVER         the address of a name server that knows further nodes, as nodes.example
#   GALE_NODE_SERVICES       the services that a node lists, separated by blanks; not with wide services
#   GALE_NODE_HOST           the host name of further nodes
#   GALE_FAMILY (4)          4 or 6: the family of the node, and with wide services which of them it serves
#
# GALE_CARDS has up take this machine's network cards for the replicas' cables, not veths: names in pairs, each pair connected outside.
set -euo pipefail

prefix='' replicas=3 nodes=4 wide=false offload=false steer=false devices=plain:plain
read -ra cards <<<"${GALE_CARDS:-}"
usage() { sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0"; }
while getopts p:l:n:d:wosh option; do
	case $option in
	p) prefix=$OPTARG ;;
	l) replicas=$OPTARG ;;
	n) nodes=$OPTARG ;;
	d) devices=$OPTARG ;;
	w) wide=true ;;
	o) offload=true ;;
	s) steer=true ;;
	h)
		usage
		exit
		;;
	*)
		usage >&2
		exit 2
		;;
	esac
done
shift $((OPTIND - 1))
[[ $prefix =~ ^gale[a-z0-9]*-([0-9]+-)?$ ]] || {
	echo "topology: -p PREFIX must be gale, letters or digits, and a dash; a number and a dash may follow" >&2
	exit 2
}

client=${prefix}client switch_pub=${prefix}switch-pub switch_priv=${prefix}switch-priv
remote=${prefix}remote router=${prefix}router
pins=/sys/fs/bpf/${prefix%-}

# shellcheck source=e2e/topology/cables.sh
source "$(dirname "$0")/topology/cables.sh"
# shellcheck source=e2e/topology/configs.sh
source "$(dirname "$0")/topology/configs.sh"

namespaces() { ip netns list | awk -v p="$prefix" 'index($1, p) == 1 { print $1 }'; }
in_ns() { nsenter --net="/run/netns/$1" "${@:2}"; }

make_namespace() {
	ip netns add "$1"
	ip -n "$1" link set lo up
	in_ns "$1" sysctl -qw \
		net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 net.ipv4.ip_forward=0 \
		net.ipv6.conf.default.accept_dad=0 net.ipv6.conf.default.accept_ra=0 \
		net.ipv4.tcp_congestion_control=reno net.core.somaxconn=4096 net.ipv4.tcp_max_syn_backlog=8192
}

# address NETWORK HOST FAMILY : an address of the plan
address() {
	if [[ $3 == 6 ]]; then echo "fd98:$1::$2"; else echo "10.98.$1.$2"; fi
}

# The kernel reports a new link's state up to a second late; whoever compares before and after needs it settled.
settle() {
	local namespace links _
	for namespace in $(namespaces); do
		for _ in {1..100}; do
			links=$(ip -n "$namespace" -br link show)
			grep -qE '^[^ ]+ +(DOWN|LOWERLAYERDOWN) ' <<<"$links" || continue 2
			sleep 0.05
		done
		echo "topology: interfaces of $namespace do not come up" >&2
		return 1
	done
}

make_client() {
	make_namespace "$client"
	cable "$client" pub 1 100 "$switch_pub" client
	# ping by a datagram socket, for which the kernel checks IPv4 checksums; with a raw one wrong ones pass for answers.
	in_ns "$client" sysctl -qw net.ipv4.ping_group_range='0 0'
	! "$wide" || route "$client" 9 1
}

make_replica() { # N
	make_namespace "${prefix}lb-$1"
	cable "${prefix}lb-$1" pub 1 "$1" "$switch_pub" "lb-$1" "${devices%:*}"
	cable "${prefix}lb-$1" priv 2 "$1" "$switch_priv" "lb-$1" "${devices#*:}"
	! "$wide" || route "${prefix}lb-$1" 3 200
}

make_node() { # N
	make_namespace "${prefix}node-$1"
	cable "${prefix}node-$1" priv 2 $((10 + $1)) "$switch_priv" "node-$1"
	if "$wide"; then
		cable "${prefix}node-$1" pub 1 $((10 + $1)) "$switch_pub" "node-$1"
		route "${prefix}node-$1" 3 200
	fi
}

make_remote() { # and the router
	make_namespace "$router"
	cable "$router" pub 1 200 "$switch_pub" router
	make_namespace "$remote"
	ip link add near netns "$router" type veth peer name far netns "$remote"
	ip -n "$router" link set near mtu 1400
	start_interface "$router" near 3 1
	start_interface "$remote" far 3 100
	in_ns "$router" sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	ip -n "$remote" route add default via "$(address 3 1 4)"
	ip -n "$remote" route add default via "$(address 3 1 6)"
	route "$router" 9 1
}

making=()
# beside COMMAND... : with the next ones, as each waits for many short processes. Cards are taken from one list, one after the other.
beside() {
	if ((${#cards[@]})); then
		"$@"
	else
		"$@" &
		making+=($!)
	fi
}
finish() {
	local process bad=0
	for process in "${making[@]}"; do wait "$process" || bad=1; done
	return "$bad"
}

replace_replica() { # N
	local switch port namespace
	end KILL "${prefix}lb-$1"
	for switch in "$switch_pub" "$switch_priv"; do
		give_back "$switch"
		# A VLAN or bond before what is below it, which may be gone with its other end.
		for port in "lb-$1" "lb-$1-bond" "lb-$1-0" "lb-$1-1"; do ip -n "$switch" link delete "$port" 2>/dev/null || true; done
	done
	give_back "${prefix}lb-$1"
	ip netns delete "${prefix}lb-$1"
	rm -rf "$pins"
	make_replica "$1"
	settle
	for namespace in $(namespaces); do ip -n "$namespace" neigh flush all; done
}

up() {
	local n
	down
	mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
	make_namespace "$switch_pub"
	make_namespace "$switch_priv"
	make_bridge "$switch_pub" br0
	make_bridge "$switch_priv" br0
	beside make_client
	for ((n = 1; n <= replicas; n++)); do beside make_replica "$n"; done
	for ((n = 1; n <= nodes; n++)); do beside make_node "$n"; done
	! "$wide" || beside make_remote
	finish
	settle
}

# route NAMESPACE NETWORK VIA-HOST : to a network of the plan, through a host of the public one
route() {
	ip -n "$1" route add "$(address "$2" 0 4)/24" via "$(address 1 "$3" 4)"
	ip -n "$1" route add "$(address "$2" 0 6)/64" via "$(address 1 "$3" 6)"
}

# end SIGNAL NAMESPACE... : to every process that lives in one of the namespaces
end() {
	local namespace pid
	for namespace in "${@:2}"; do
		for pid in $(ip netns pids "$namespace"); do kill "-$1" "$pid" 2>/dev/null || true; done
	done
}
running() {
	local namespace
	for namespace in $(namespaces); do ip netns pids "$namespace"; done
}

down() {
	local namespace _
	if [[ -n $(running) ]]; then
		# shellcheck disable=SC2046 # names
		end TERM $(namespaces)
		for _ in {1..30}; do
			[[ -z $(running) ]] && break
			sleep 0.1
		done
		# shellcheck disable=SC2046 # names
		end KILL $(namespaces)
	fi
	for namespace in $(namespaces); do
		give_back "$namespace"
		ip netns delete "$namespace"
	done
	rm -rf "$pins" "$pins"-[0-9]*
	for _ in {1..50}; do
		[[ -z $(namespaces) ]] && return
		sleep 0.1
	done
	echo "topology: still there: $(namespaces | paste -sd' ')" >&2
	return 1
}

ping_all() {
	local n family bad=0
	reaches() { in_ns "$1" ping -n -q -c 1 -W 2 "$2" >/dev/null 2>&1; }
	for family in 4 6; do
		for ((n = 1; n <= replicas; n++)); do
			reaches "$client" "$(address 1 "$n" $family)" || { echo "topology: no way from client to lb-$n, IPv$family" && bad=1; }
			reaches "${prefix}lb-$n" "$(address 2 $((n % replicas + 1)) $family)" || { echo "topology: lb-$n does not reach its peer, IPv$family" && bad=1; }
		done
		for ((n = 1; n <= nodes; n++)); do
			reaches "${prefix}lb-1" "$(address 2 $((10 + n)) $family)" || { echo "topology: no way from lb-1 to node-$n, IPv$family" && bad=1; }
			! reaches "$client" "$(address 2 $((10 + n)) $family)" || { echo "topology: client reaches node-$n by itself, IPv$family" && bad=1; }
		done
	done
	return "$bad"
}

case ${1:-} in
up) up ;;
replica) replace_replica "$2" ;;
down) down ;;
lb-config) lb_config "$2" "$3" ;;
node-config) node_config "$2" ;;
ping) ping_all ;;
*)
	usage >&2
	exit 2
	;;
esac
