#!/usr/bin/env bash
# flat-network.sh PREFIX [HOST ADDRESS [INTERFACE [BRIDGE]]] - a network without routers. topology.sh -p PREFIX down removes it.
#
# Without a host, it makes an empty switch. Otherwise it gives a new or existing machine an interface, by default eth0, with the
# address and a new MAC address. The switch has two separate bridges: br0, the default, and br1.
set -euo pipefail
prefix=$1 host=${2:-switch} interface=${4:-eth0} bridge=${5:-br0}
port=$host${5:+-$5}

on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }

if [[ $host == switch ]]; then
	"$(dirname "$0")/../topology.sh" -p "$prefix" down
	mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
	ip netns add "${prefix}switch"
	on switch ip link add br0 up type bridge
	on switch ip link add br1 up type bridge
	on switch sysctl -qew net.bridge.bridge-nf-call-iptables=0
	exit
fi
[[ -e /run/netns/$prefix$host ]] || ip netns add "$prefix$host"
on "$host" ip link set lo up
on "$host" ip link add "$interface" type veth peer name "$port" netns "${prefix}switch"
# The switch takes frames from XDP and delivers complete checksums, as a physical one does.
on switch ethtool -K "$port" gro on tx off
on switch ip link set dev "$port" master "$bridge" up
if [[ $3 == *:* ]]; then
	on "$host" ip address add "$3/64" dev "$interface" nodad
else
	on "$host" ip address add "$3/24" dev "$interface"
fi
on "$host" ip link set "$interface" up
