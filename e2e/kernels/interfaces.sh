#!/usr/bin/env bash
# interfaces.sh - what `run.sh --interfaces` checks inside a kernel: bulk traffic through a replica whose interfaces are of every kind that servers
# have, with the mode that xdp_mode = "auto" takes. Senders leave checksums and segmentation to the card, as by default.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=e2e/kernels/lib.sh
source "$root/e2e/kernels/lib.sh"
# shellcheck source=e2e/kernels/shared.sh
source "$root/e2e/kernels/shared.sh"
# shellcheck source=e2e/kernels/cards.sh
source "$root/e2e/kernels/cards.sh"
readonly megabytes=20 kinds=(bridge macvlan vlan active-backup 802.3ad balance-alb bond-vlan)
topology+=(-o)

begin() { "${topology[@]}" up && start_replica && start_nodes && await_nodes; }

has_chosen() { # MODE
	local status
	status=$(status) && jq -e --arg mode "$1" '.data_plane | .attached and .mode == $mode' <<<"$status" >/dev/null || {
		jq -c '[.data_plane, .warnings]' <<<"$status"
		return 1
	}
}

moves_bulk() { # up and down, by TCP and UDP, over IPv4 and IPv6
	local family
	for family in 4 6; do
		in_ns client timeout 600 python3 "$root/e2e/kernels/bulk.py" "$(service 1 "$family")" "node-$((family == 4 ? 1 : 2))" $((megabytes * 1000000)) || return
	done
}

# through PUBLIC:PRIVATE MODE [CARDS] : by a replica with such interfaces; CARDS are this machine's, as topology.sh takes them
through() {
	GALE_CARDS=${3:-} "${topology[@]}" -d "$1" replica 1 && start_replica && await_nodes && has_chosen "$2" && moves_bulk && is_unharmed
}

through_shared() { start_shared "$1" "${3:-}" && has_chosen "$2" && moves_shared_bulk client && moves_shared_bulk lb-1 && is_unharmed; }

IFS=, read -ra pairs <<<"$(sed -nE 's/.* pairs=([^ ]+).*/\1/p' /proc/cmdline)"
matched=,
is_selected() { # PUBLIC:PRIVATE : whether run.sh was asked for it, or for no pair
	local pair status=1
	((${#pairs[@]})) || return 0
	# shellcheck disable=SC2053 # a pattern
	for pair in "${pairs[@]}"; do [[ $1 != $pair ]] || matched+="$pair," status=0; done
	return "$status"
}
check_through() { # NAME PUBLIC:PRIVATE MODE [CARDS]
	! is_selected "$2" || check "$1: $3" through "${@:2}"
	! is_selected "$2" || check "$1, on a shared machine: $3" through_shared "${@:2}"
}

# The kernel numbers the cards of one driver after those of the other. They get QEMU's names, whose number ends their MAC address.
name_cards() {
	local card address
	for card in /sys/class/net/eth*; do
		address=$(<"$card/address")
		ip link set "${card##*/}" name "nic${address: -1}"
	done
}

start_machine
name_cards
check "a replica and two nodes" begin
if ! grep -qw driver=igb /proc/cmdline; then
	for kind in plain "${kinds[@]}"; do check_through "public side $kind" "$kind:plain" tc; done
	for kind in "${kinds[@]}"; do check_through "private side $kind" "plain:$kind" tc; done
	check_through "both sides bond-vlan" bond-vlan:bond-vlan tc
fi

cards=$(echo nic{0..7})
! is_selected driver:plain || on_cards
check_through "cards on both sides" plain:plain native "$cards"
check_through "cards, private side vlan" plain:vlan native "$cards"
check_through "cards, public side vlan" vlan:plain tc "$cards"
check_through "cards, private side bridge" plain:bridge tc "$cards"
check_through "bonds of cards (802.3ad)" 802.3ad:802.3ad native "$cards"
check_through "bonds of cards (active-backup)" active-backup:active-backup tc "$cards"
check_through "bonds of cards (active-backup) on the private side" plain:active-backup native "$cards"

# The public interfaces are a card and a VLAN on it, which has the same MAC address. The replica has only routes in the VLAN.
on_a_trunk() {
	local machine
	GALE_CARDS=$cards "${topology[@]}" -d plain:plain replica 1 || return
	for machine in lb-1 client; do ip -n "$prefix$machine" link add link pub name pub.20 up type vlan id 20 || return; done
	ip -n "${prefix}client" address add 10.98.20.100/24 dev pub.20
	ip -n "${prefix}client" address add fd98:20::100/64 dev pub.20 nodad
	ip -n "${prefix}lb-1" route add 10.98.20.0/24 dev pub.20
	ip -n "${prefix}lb-1" route add fd98:20::/64 dev pub.20
	mkdir -p "$work/trunk"
	shared_config | sed 's/"pub"/["pub", "pub.20"]/; s/"fd98:1::51"/&, "10.98.20.51", "fd98:20::51"/; s,/shared",/trunk",' >"$work/trunk.toml"
	daemon lb-1 trunk "$root/bin/gale-lb" --config "$work/trunk.toml"
	moves_trunk_bulk && is_unharmed
}

moves_trunk_bulk() {
	local way address
	for way in 10.98.{1,20}.51=node-1 '[fd98:'{1,20}'::51]=node-2'; do
		address=${way%=*}
		within 400 in_ns client curl -gfsS --max-time 10 "http://$address:8080/" || return
		in_ns client timeout 300 python3 "$root/e2e/kernels/bulk.py" "${address//[][]/}" "${way#*=}" 1000000 || return
	done
}
! is_selected trunk:plain || check "a card and its VLAN as public interfaces" on_a_trunk

# A node may be behind another interface than the private one, to which XDP cannot redirect: the replica ends, and chooses TC when it is started again.
by_another_way() {
	GALE_CARDS=$cards "${topology[@]}" -d plain:plain replica 1 || return
	ip link add other netns "${prefix}lb-1" type veth peer name other netns "${prefix}switch-priv"
	ip -n "${prefix}switch-priv" link set other master br0 up
	ip -n "${prefix}lb-1" link set other up
	start_replica && await_nodes && has_chosen native || return
	ip -n "${prefix}lb-1" route add "$(own 1 4)" dev other src 10.98.2.1
	wait "$lb"
	start_replica && await_nodes && has_chosen tc && moves_bulk
}
! is_selected plain:plain || check "cards, and a node behind a veth: tc after a restart" by_another_way
for pair in "${pairs[@]}"; do [[ $matched == *",$pair,"* ]] || say "0 1 0 no check has the interfaces $pair"; done
finish
