# shellcheck shell=bash disable=SC2154 # the options of topology.sh
# Part of topology.sh: cables, and the devices of -d on their ends.

readonly tag=100 # of the VLANs that -d makes

make_bridge() { # NAMESPACE NAME
	ip -n "$1" link add "$2" type bridge stp_state 0 mcast_snooping 0
	ip -n "$1" link set "$2" up
	# A bridge must not run its frames through this machine's packet filter. Absent where the filter is not loaded.
	in_ns "$1" sysctl -qw net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0 \
		net.bridge.bridge-nf-call-arptables=0 2>/dev/null || true
}

start_interface() { # NAMESPACE INTERFACE NETWORK HOST : with its addresses
	ip -n "$1" -batch - <<-BATCH
		addr add $(address "$3" "$4" 4)/24 dev $2
		addr add $(address "$3" "$4" 6)/64 dev $2 nodad
		link set $2 up
	BATCH
}

# cable NAMESPACE INTERFACE NETWORK HOST SWITCH PORT [DEVICE] : an interface with its addresses, plugged into a switch; DEVICE as -d has it
cable() {
	local below=${2}0
	case ${7:-plain} in
	plain) below=$2 && plug "$1" "$2" "$5" "$6" ;;
	bridge)
		plug "$1" "$below" "$5" "$6"
		make_bridge "$1" "$2"
		ip -n "$1" link set "$below" master "$2"
		;;
	macvlan)
		plug "$1" "$below" "$5" "$6"
		ip -n "$1" link add link "$below" name "$2" type macvlan mode bridge
		# Else the interface below answers for the address as well, and gets the frames.
		in_ns "$1" sysctl -qw net.ipv4.conf.all.arp_ignore=1
		;;
	vlan)
		plug "$1" "$below" "$5" "$6-0"
		make_vlan "$1" "$2" "$below"
		make_vlan "$5" "$6" "$6-0"
		;;
	active-backup | balance-alb)
		plug "$1" "$below" "$5" "$6"
		plug "$1" "${2}1" "$5" "$6-1"
		join "$5" "$6-1"
		make_bond "$1" "$2" "$7" "$below" "${2}1"
		;;
	802.3ad)
		plug "$1" "$below" "$5" "$6-0"
		plug "$1" "${2}1" "$5" "$6-1"
		make_bond "$1" "$2" "$7" "$below" "${2}1"
		make_bond "$5" "$6" "$7" "$6-0" "$6-1"
		;;
	bond-vlan)
		plug "$1" "$below" "$5" "$6-0"
		plug "$1" "${2}1" "$5" "$6-1"
		make_bond "$1" "${2}-bond" 802.3ad "$below" "${2}1"
		make_bond "$5" "$6-bond" 802.3ad "$6-0" "$6-1"
		make_vlan "$1" "$2" "${2}-bond"
		make_vlan "$5" "$6" "$6-bond"
		;;
	*)
		echo "topology: -d knows no device ${7@Q}" >&2
		exit 2
		;;
	esac
	join "$5" "$6"
	start_interface "$1" "$2" "$3" "$4"
}

join() { ip -n "$1" link set "$2" master br0 up; } # SWITCH PORT

make_vlan() { # NAMESPACE NAME BELOW
	ip -n "$1" link add link "$3" name "$2" type vlan id "$tag"
}

make_bond() { # NAMESPACE NAME MODE PORT...
	local namespace=$1 name=$2 mode=$3 port
	ip -n "$namespace" link add "$name" type bond mode "$mode" miimon 100
	[[ $mode != 802.3ad ]] || ip -n "$namespace" link set "$name" type bond lacp_rate fast xmit_hash_policy layer3+4
	for port in "${@:4}"; do
		ip -n "$namespace" link set "$port" down
		ip -n "$namespace" link set "$port" master "$name"
	done
	ip -n "$namespace" link set "$name" up
}

# plug NAMESPACE INTERFACE SWITCH PORT : a cable, with nothing above its ends yet
plug() {
	local namespace=$1 interface=$2 switch=$3 port=$4 interface_sends='' port_sends=''
	if ((${#cards[@]} >= 2)) && [[ $namespace == "$prefix"lb-* ]]; then
		lend "${cards[0]}" "$namespace" "$interface"
		lend "${cards[1]}" "$switch" "$port"
		cards=("${cards[@]:2}")
	else
		ip link add "$interface" netns "$namespace" numrxqueues 1 numtxqueues 1 type veth \
			peer name "$port" netns "$switch" numrxqueues 1 numtxqueues 1
		# gale-node unwraps in XDP what comes by this one.
		[[ $offload == true && $port/$switch != node-*/"$switch_priv" ]] || port_sends='tx off'
		# Clients and nodes are the first senders; a switch port alone cannot finish what its bridge merged.
		[[ $offload == true || $namespace == "$prefix"lb-* ]] || interface_sends='tx off'
		# shellcheck disable=SC2086 # two words or none
		in_ns "$namespace" ethtool -K "$interface" gro on $interface_sends >/dev/null
		# shellcheck disable=SC2086
		in_ns "$switch" ethtool -K "$port" gro on $port_sends >/dev/null
		in_ns "$namespace" tc qdisc add dev "$interface" root pfifo limit 1000
		in_ns "$switch" tc qdisc add dev "$port" root pfifo limit 1000
		steer "$namespace" "$interface"
		steer "$switch" "$port"
	fi
	ip -n "$namespace" link set "$interface" up
	ip -n "$switch" link set "$port" up
}

# lend CARD NAMESPACE INTERFACE : the card keeps its name as alias, by which give_back knows it
lend() {
	ip link set "$1" down alias "$1"
	ip link set "$1" netns "$2"
	ip -n "$2" link set "$1" name "$3"
}

give_back() { # NAMESPACE
	local interface card
	[[ -n ${GALE_CARDS:-} ]] || return 0
	while read -r interface card; do
		ip -n "$1" link set "$interface" down nomaster name "$card"
		ip -n "$1" link set "$card" netns 1
	done < <(ip -n "$1" -j link show | jq -r '.[] | select(.ifalias) | "\(.ifname) \(.ifalias)"')
}

# steer NAMESPACE INTERFACE : ip-netns mounts that namespace's /sys
steer() {
	"$steer" || return 0
	ip netns exec "$1" sh -c "printf %x $(((1 << ($(nproc) < 31 ? $(nproc) : 31)) - 1)) >/sys/class/net/$2/queues/rx-0/rps_cpus"
}
