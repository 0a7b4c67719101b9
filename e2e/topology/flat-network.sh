#!/usr/bin/env bash
# flat-network.sh PREFIX [HOST ADDRESS] - the network of the README's cluster. topology.sh -p PREFIX down removes it.
#
# Without a host, it makes an empty switch. Otherwise it adds a machine whose eth0 has the address and a new MAC address.
set -euo pipefail
prefix=$1 host=${2:-switch}

on() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }

if [[ $host == switch ]]; then
	"$(dirname "$0")/../topology.sh" -p "$prefix" down
	mountpoint -q /sys/fs/bpf || mount -t bpf bpf /sys/fs/bpf
	ip netns add "${prefix}switch"
	on switch ip link add br0 up type bridge
	on switch sysctl -qew net.bridge.bridge-nf-call-iptables=0
	exit
fi
ip netns add "$prefix$host"
on "$host" ip link set lo up
on "$host" ip link add eth0 type veth peer name "$host" netns "${prefix}switch"
# The switch takes frames from XDP and delivers complete checksums, as a physical one does.
on switch ethtool -K "$host" gro on tx off
on switch ip link set dev "$host" master br0 up
if [[ $3 == *:* ]]; then
	on "$host" ip address add "$3/64" dev eth0 nodad
else
	on "$host" ip address add "$3/24" dev eth0
fi
on "$host" ip link set eth0 up
