#!/usr/bin/env bash
# site.sh PREFIX DIRECTORY NUMBER NAME OPTIONS COMMANDS - runs shell commands of a slip, with the functions and variables below.
#
# A site is a service with machines of its own on the switches of topology.sh, so that many slips can share one cluster:
#
#   client --- out  router  pub ---- switch-pub ---- replicas
#                    |  priv ------- switch-priv --- replicas, node, other
#                    rack --- node, with far=1
#
# The service is NAME, and its nodes are NAME-node and NAME-other. OPTIONS replace the defaults in the first block.
# shellcheck disable=SC2034 # the commands use the variables
set -euo pipefail
prefix=$1 directory=$2 number=$3 service=$4

mode=l4 protocol=tcp family=4 port=8080
keys=''  # further options of galectl services add
agent='' # forwarding.mode of gale-node; empty for nodes without it
other='' # 1: a second node
far=''   # 1: the node is behind the router
host=''  # the number of a replica whose machine is the node
vip=''   # the service address
eval "$5"

e2e=$(dirname "$(dirname "$0")")
files=$directory/$service
address() { if ((family == 6)); then echo "fd$1:$2::$3"; else echo "10.$1.$2.$3"; fi; }
if ((family == 6)); then bits=64 any=:: ip=ip6; else bits=24 any=0.0.0.0 ip=ip; fi
if grep -q 'public = "priv"' "$directory/lb-1/lb.toml"; then public=2; else public=1; fi
vip=${vip:-$(address 98 $public $((54 + number)))}
clients=$(address 97 "$number" 0)/$bits rack=$(address 96 "$number" 0)/$bits
gateway=$(address 98 2 $((200 + number))) uplink=$(address 98 $public $((200 + number)))
replicas=$(address 98 2 1)-$(address 98 2 3) sources=$(address 98 2 51)-$(address 98 2 53)
node_ip=$(address 98 2 "${host:-$((100 + number))}") other_ip=$(address 98 2 $((150 + number)))
[[ -z $far ]] || node_ip=$(address 96 "$number" 2)

# ---- what slips use ----

namespace() {
	case $1 in
	lb-* | switch-*) echo "$prefix$1" ;;
	node) if [[ -n $host ]]; then echo "${prefix}lb-$host"; else echo "${prefix}s$number-node"; fi ;;
	*) echo "${prefix}s$number-$1" ;;
	esac
}
on() { nsenter "--net=/run/netns/$(namespace "$1")" "${@:2}"; }
on_replicas() { for n in 1 2 3; do on "lb-$n" "$@"; done; }
ctl() { on lb-1 "$e2e/../bin/galectl" --timeout 30s "$@"; }
change() { ctl services set "$service" "$@"; }
edit_files() { sed -i -E "$1" "$directory"/lb-?/lb.toml; }

# Prints what an operator sees.
show() {
	ctl services show "$service"
	on_replicas "$e2e/../bin/galectl" status | grep -Fw -e "$service" -e "$vip" || (($? == 1))
}

rule() { # MACHINE HOOK RULE...
	on "$1" nft "add table inet s$number; add chain inet s$number $2 { type filter hook $2 priority 0; }
		add rule inet s$number $2 ${*:3}"
}
flush() { on "$1" nft delete table inet "s$number"; }

# Like a switch with a small MTU. The MTU of a veth does not apply to GRO packets.
drop_frames_above() {
	on node nft "add table netdev cable; add chain netdev cable in { type filter hook ingress device eth0 priority 0; }
		add rule netdev cable in meta length gt $1 drop"
}

signal() { kill "-$3" "$(<"$files/$1-$2.pid")"; } # MACHINE NAME SIGNAL
stop() {                                           # MACHINE NAME
	[[ -e $files/$1-$2.pid ]] || return 0
	signal "$1" "$2" TERM
	flock -w 60 "$files/$1-$2.pid" rm "$files/$1-$2.pid"
}
start() { # MACHINE NAME COMMAND... : replaces the process of this name, which locks its file until it ends
	stop "$1" "$2"
	{
		flock 9
		nsenter "--net=/run/netns/$(namespace "$1")" "${@:3}" >>"$files/$1-$2.log" 2>&1 </dev/null &
		echo $! >&9
	} 9>"$files/$1-$2.pid"
}
serve() { start "$1" http "$e2e/servers/http_node.py" "$1" "$2" 8080; }        # MACHINE ADDRESS
serve_udp() { start "$1" udp "$e2e/servers/udp_node.py" "$1" 8080 "${@:2}"; } # MACHINE ADDRESS...

start_agent() { # MACHINE MODE
	local own=$1_ip
	cat >"$files/$1.toml" <<-TOML
		load_balancer.addresses = [{ ip = "$(address 98 2 1)" }, { ip = "$(address 98 2 2)" }, { ip = "$(address 98 2 3)" }]
		node = { name = "$service-$1", ip = "${!own}", services = ["$service"] }
		health_check.exec = ["/bin/true"]
		health_check.fall = 3
		forwarding.mode = "$2"
		security.node_token_file = "$directory/test.node.token"
	TOML
	start "$1" agent "$e2e/../bin/gale-node" --config "$files/$1.toml"
}

# A bridge without ports, because some kernels have no dummy devices.
dummy() { # MACHINE NAME ADDRESS
	on "$1" ip link add "$2" up type bridge
	on "$1" ip address add "$3" dev "$2"
}

# ---- machines ----

machine() {
	ip netns add "$(namespace "$1")"
	on "$1" sysctl -qw net.ipv4.conf.{all,default}.rp_filter=0 net.ipv4.conf.all.arp_{ignore=1,announce=2} \
		net.ipv6.conf.default.accept_dad=0 "net.ipv4.ip_forward=${2:-0}" "net.ipv6.conf.all.forwarding=${2:-0}"
	on "$1" ip link set lo up
}

cable() { # MACHINE INTERFACE ADDRESS PEER PEER-INTERFACE [PEER-ADDRESS]
	on "$1" ip link add "$2" up type veth peer name "$5" netns "$(namespace "$4")"
	on "$1" ethtool -K "$2" tx off >/dev/null
	on "$4" ethtool -K "$5" tx off >/dev/null
	on "$1" ip address add "$3/$bits" dev "$2"
	if (($# == 6)); then on "$4" ip address add "$6/$bits" dev "$5"; else on "$4" ip link set "$5" master br0; fi
	on "$4" ip link set "$5" up
}

behind_router() { # MACHINE INTERFACE NETWORK ROUTER-INTERFACE
	cable "$1" "$2" "$(address "$3" "$number" 2)" router "$4" "$(address "$3" "$number" 1)"
	on "$1" ip route replace default via "$(address "$3" "$number" 1)"
}

add_node() { # MACHINE ADDRESS
	if [[ $1 == node && -n $far ]]; then
		machine node
		behind_router node eth0 96 rack
		on_replicas ip route add "$rack" via "$gateway"
	elif [[ $1 == other || -z $host ]]; then
		machine "$1"
		cable "$1" eth0 "$2" switch-priv "s$number-$1"
		on "$1" ip route add default via "$gateway"
	fi
	serve "$1" "$any"
	[[ $protocol == tcp ]] || serve_udp "$1" "$2" "$vip"
	if [[ -n $agent ]]; then
		start_agent "$1" "$agent"
	else
		[[ $mode == l4 ]] || on "$1" ip address add "$vip" dev lo
		ctl node add "$service-$1" "$2" --service "$service"
	fi
}

up() {
	mkdir -p "$files"
	machine router 1
	cable router priv "$gateway" switch-priv "s$number-router"
	((public == 2)) || cable router pub "$uplink" switch-pub "s$number-router"
	machine client
	behind_router client eth0 97 out
	on_replicas ip route add "$clients" via "$uplink"
	# shellcheck disable=SC2086 # several words
	ctl services add "$service" --address "$vip" --port "$port" --protocol "$protocol" --forwarding "$mode" $keys
	add_node node "$node_ip"
	[[ -z $other ]] || add_node other "$other_ip"
}

down() {
	local each
	for each in node ${other:+other}; do
		[[ -n $agent ]] || ctl node remove "$service-$each" --force
	done
	ctl services remove "$service" --force
	for each in /run/netns/"${prefix}s$number"-*; do
		ip netns pids "${each##*/}" | xargs -r kill -KILL || true # a check may have ended meanwhile
		ip netns delete "${each##*/}"
	done
}

# ---- layouts, before the replicas start ----

prepare() {
	on_replicas sysctl -qw net.ipv4.conf.all.arp_announce=2
	edit_files '/^cluster_key/ a allowed_nodes = ["10.96.0.0/14", "fd90::/12"]'
	edit_files 's/^addresses = \["10.98.1.50".*/addresses = ["10.98.1.50"]/'
}

one_interface() {
	edit_files 's/"pub"/"priv"/; s/10.98.1.50/10.98.2.50/'
	on_replicas ip link delete pub
}

# Puts the private interface of lb-3 into 10.98.5.0/24, behind the router 10.98.2.254.
second_segment() {
	edit_files 's/10.98.2.(5?3)"/10.98.5.\1"/; s/, "fd98:2::5."//'
	machine core 1
	cable core priv 10.98.2.254 switch-priv core
	on lb-3 ip link delete priv
	cable lb-3 priv 10.98.5.3 core lb-3 10.98.5.254
	on lb-3 ip route add 10.98.2.0/24 via 10.98.5.254
	for n in 1 2; do on "lb-$n" ip route add 10.98.5.0/24 via 10.98.2.254; done
}

eval "$6"
