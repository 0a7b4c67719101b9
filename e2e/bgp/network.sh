#!/usr/bin/env bash
# network.sh PREFIX REPLICAS NODE-RACK [unnumbered] - makes the network of docs/operations/bgp.md.
# "topology.sh -p PREFIX down" removes it.
#
# Each network is a bridge of the router, which has the address .1 there. Its ports are named HOST-INTERFACE.
#
#   outside   192.0.2.0/24    2001:db8:c::/64   the client (.100)
#   uplink1   203.0.113.0/24  2001:db8::/64     eth1 of the replicas (.2 to .4)
#   uplink2   198.18.0.0/24   2001:db8:2::/64   eth2 of the replicas (.2 to .4)
#   rackN     10.0.N.0/24     fd00:N::/64       eth0 of lb-N (.2), and node-1 (.11) in its rack
#
# With "unnumbered", each uplink is a cable to the router with link-local addresses only, and the replicas have no default route.
set -euo pipefail
prefix=$1 replicas=$2 node_rack=$3 uplinks=${4:-numbered}
declare -A four six

on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }

host() {
	ip netns add "$prefix$1"
	on "$1" ip link set lo up
	on "$1" sysctl -qw net.ipv4.conf.{all,default}.rp_filter=0 net.ipv4.ip_forward=0 net.ipv6.conf.default.accept_dad=0 \
		net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
}

start() { # HOST INTERFACE NETWORK NUMBER
	on "$1" ethtool -K "$2" tx off >/dev/null
	printf '%s\n' "address add ${four[$3]}$4/24 dev $2" "address add ${six[$3]}$4/64 dev $2" "link set $2 up" | on "$1" ip -batch -
}

network() { # NAME IPV4-PREFIX IPV6-PREFIX
	four[$1]=$2 six[$1]=$3
	on router ip link add "$1" type bridge mcast_snooping 0
	start router "$1" "$1" 1
}

cable() { # HOST INTERFACE NETWORK NUMBER
	ip link add "$2" netns "$prefix$1" type veth peer name "$1-$2" netns "${prefix}router"
	on router ip link set "$1-$2" master "$3" up
	start "$@"
}

unnumbered_cable() { # HOST INTERFACE
	ip link add "$2" netns "$prefix$1" type veth peer name "$1-$2" netns "${prefix}router"
	on "$1" ethtool -K "$2" tx off >/dev/null
	on router ethtool -K "$1-$2" tx off >/dev/null
	on router ip link set "$1-$2" up
	on "$1" ip link set "$2" up
}

route() { # HOST NETWORK [IPV4-DESTINATION IPV6-DESTINATION]
	on "$1" ip route add "${3:-default}" via "${four[$2]}1"
	on "$1" ip -6 route add "${4:-default}" via "${six[$2]}1"
}

"$(dirname "$0")/../topology.sh" -p "$prefix" down
mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
host router
on router sysctl -qew net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv{4,6}.fib_multipath_hash_policy=1 \
	net.bridge.bridge-nf-call-{ip,ip6,arp}tables=0 net.ipv4.conf.{all,default}.send_redirects=0
network outside 192.0.2. 2001:db8:c::
network uplink1 203.0.113. 2001:db8::
network uplink2 198.18.0. 2001:db8:2::
for n in 1 2 3 4; do network "rack$n" "10.0.$n." "fd00:$n::"; done
host client
cable client eth0 outside 100
route client outside
host node-1
cable node-1 eth0 "rack$node_rack" 11
route node-1 "rack$node_rack"
for ((n = 1; n <= replicas; n++)); do
	host "lb-$n"
	cable "lb-$n" eth0 "rack$n" 2
	if [[ $uplinks == unnumbered ]]; then
		unnumbered_cable "lb-$n" eth1
		unnumbered_cable "lb-$n" eth2
	else
		cable "lb-$n" eth1 uplink1 $((n + 1))
		cable "lb-$n" eth2 uplink2 $((n + 1))
		route "lb-$n" uplink1
	fi
	route "lb-$n" "rack$n" 10.0.0.0/16 fd00::/16
done
