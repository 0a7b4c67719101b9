# shellcheck shell=bash disable=SC2154 # lib.sh sets topology and lb; interfaces.sh sets root and cards
# cards.sh - part of interfaces.sh: native XDP in the driver of the replica's cards, through what happens to a card in use.

readonly monitor=/dev/ttyS2 # of QEMU

start_on_cards() { GALE_CARDS=$cards "${topology[@]}" -d plain:plain replica 1 && start_replica && await_nodes && has_chosen native; }

moves_by() { # HOST [tcp] : of a service address. Segments and datagrams fill the MTU.
	local family
	for family in 4 6; do
		in_ns client timeout 300 python3 "$root/e2e/kernels/bulk.py" "$(service "$1" "$family")" "node-$((family == 4 ? 1 : 2))" 1000000 "${@:2}" ||
			return
	done
}

answers() { in_ns client curl -fsS --max-time 10 "http://$(service 1 4):8080/" && in_ns client curl -gfsS --max-time 10 "http://[$(service 1 6)]:8080/"; }
moves_by_all() { within 200 answers && moves_by 1 && moves_by 2 && moves_by 3 tcp; }

link_of() { ip -n "${prefix}lb-1" -statistics -statistics -json link show "$1" | jq -r ".[0].$2"; } # INTERFACE FIELD
link_is() { [[ $(link_of "$1" operstate) == "$2" ]]; }                                             # INTERFACE STATE
count_link_changes() { echo "$(link_of pub stats64.tx.carrier_changes) $(link_of priv stats64.tx.carrier_changes)"; }

set_cable() { echo "set_link $(link_of "$1" ifalias) $2" >"$monitor"; } # INTERFACE on|off

# Clients keep sending meanwhile, so the other card redirects to one without a link.
outlasts_cable() { # INTERFACE
	set_cable "$1" off
	within 60 link_is "$1" DOWN || {
		echo "$1 keeps its link"
		return 1
	}
	! answers || return
	set_cable "$1" on && within 60 link_is "$1" UP && await_nodes && has_chosen native && moves_by_all
}

# The driver frees its queues, and makes new ones.
outlasts_down() { # INTERFACE
	in_ns lb-1 sysctl -qw "net.ipv6.conf.$1.keep_addr_on_down=1"
	ip -n "${prefix}lb-1" link set "$1" down && ! answers || return
	ip -n "${prefix}lb-1" link set "$1" up && within 60 link_is "$1" UP && await_nodes && has_chosen native && moves_by_all
}

# Many drivers reset the card when it gets its first program or loses its last one, which costs seconds on a real cable.
restarts_without_reset() { # SIGNAL
	local before
	before=$(count_link_changes)
	kill "-$1" "$lb"
	wait "$lb"
	answers && start_replica && await_nodes && has_chosen native && moves_by_all || return
	echo "changes of the links: $before before, $(count_link_changes) afterwards"
	[[ $(count_link_changes) == "$before" ]]
}

on_cards() {
	local side signal
	check "cards: native XDP" start_on_cards
	check "cards: L4 with a full MTU" moves_by 1
	check "cards: L2 with a full MTU" moves_by 2
	check "cards: L3 with a full MTU" moves_by 3 tcp
	for signal in TERM KILL; do check "cards: a restart after SIG$signal keeps the links" restarts_without_reset "$signal"; done
	for side in pub priv; do
		check "cards: the cable of $side is pulled and returns" outlasts_cable "$side"
		check "cards: $side is set down and up" outlasts_down "$side"
	done
	check "cards: the kernel has warned of nothing" is_unharmed
}
