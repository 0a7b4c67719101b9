#!/usr/bin/env bash
# direct-network.sh PREFIX near|far - the network of docs/operations/direct-server-return.md. topology.sh -p PREFIX down removes it.
#
#   client .10 --- 198.51.100.0/24 --- router --- public 203.0.113.0/24 --- eth1 lb-1 .2
#                                        |------- near 192.168.1.0/24 ----- eth0 lb-1 .2
#                                        '------- far 192.168.2.0/24
#
# node-1 (.11) and node-2 (.12) are in the network that the argument names. The router has .1 everywhere, and every MTU is 1500.
set -euo pipefail
prefix=$1
declare -A four=([outside]=198.51.100 [public]=203.0.113 [near]=192.168.1 [far]=192.168.2)
declare -A six=([outside]=2001:db8:c [public]=2001:db8 [near]=fd00:1 [far]=fd00:2)

on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
start() { # HOST INTERFACE NETWORK NUMBER
	on "$1" ip address add "${four[$3]}.$4/24" dev "$2"
	on "$1" ip address add "${six[$3]}::$4/64" dev "$2"
	on "$1" ip link set "$2" up
}
cable() { # HOST INTERFACE NETWORK NUMBER
	on "$1" ip link add "$2" type veth peer name "$1-$2" netns "${prefix}router"
	on router ip link set "$1-$2" master "$3" up
	start "$@"
}
uplink() { # HOST INTERFACE NETWORK NUMBER
	cable "$@"
	on "$1" ip route add default via "${four[$3]}.1"
	on "$1" ip route add default via "${six[$3]}::1"
}

"$(dirname "$0")/../topology.sh" -p "$prefix" down
mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
for host in router client lb-1 node-1 node-2; do
	ip netns add "$prefix$host"
	on $host ip link set lo up
	on $host sysctl -qw net.ipv4.conf.{all,default}.rp_filter=0 net.ipv4.ip_forward=0 net.ipv6.conf.default.accept_dad=0
done
on router sysctl -qew net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.bridge.bridge-nf-call-{ip,ip6}tables=0
for network in "${!four[@]}"; do
	on router ip link add "$network" type bridge mcast_snooping 0
	start router "$network" "$network" 1
done
uplink client eth0 outside 10
uplink lb-1 eth1 public 2
# One processor receives all fragments, as with a NIC, so that none overtakes the first.
ip netns exec "${prefix}router" sh -c 'echo 1 >/sys/class/net/client-eth0/queues/rx-0/rps_cpus'
cable lb-1 eth0 near 2
on lb-1 ip route add 192.168.2.0/24 via 192.168.1.1
on lb-1 ip route add fd00:2::/64 via fd00:1::1
on lb-1 sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 # as the package does
for number in 1 2; do
	uplink node-$number eth0 "$2" 1$number
	on node-$number sysctl -qw net.ipv4.conf.all.rp_filter=1
done
