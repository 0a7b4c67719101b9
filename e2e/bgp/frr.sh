#!/usr/bin/env bash
# frr.sh - runs FRR 8 of Debian 12 or FRR 10 of Debian 13, each with its own C library. Installing a package would start a server.
#
#   frr.sh 8|10 unpack          gets the packages
#   frr.sh 8|10 run DIRECTORY   runs the daemons with DIRECTORY/frr.conf until SIGTERM; needs a network and a mount namespace of its own
#   frr.sh 8|10 ask COMMAND     runs a command of vtysh, in the same namespaces
set -euo pipefail
cd "$(dirname "$0")/../.."
source bench/packages.sh

die() {
	echo "frr.sh: $*" >&2
	exit 2
}

case $1 in
8) suite=bookworm daemons=(zebra bfdd bgpd) options=(--config_file /run/frr/empty.conf) ;;
10) suite=trixie daemons=(mgmtd zebra bfdd bgpd) options=() ;;
*) die "unknown version $1; 8 and 10 are known" ;;
esac
files=$PWD/.build/frr/$1

unpack() {
	mkdir -p .build/frr
	# Tests run side by side.
	flock "$files.lock" eng/build/sysroot.sh --suite "$suite" "$(dpkg --print-architecture)" "$files" frr
}

find_loader() {
	launch=("$(find "$files" -name 'ld-linux-*' -type f -print -quit)" --library-path "$(libraries_of "$files")")
}

vtysh() { "${launch[@]}" "$files/usr/bin/vtysh" --config_dir /run/frr "$@"; }

# In the order of FRR's own service, which lets bgpd end its sessions first.
stop() {
	local pid
	for pid in $(jobs -pr | tac); do
		kill -INT "$pid"
		wait "$pid" || true
	done
	exit 0
}

run() {
	local daemon directory
	for directory in /run /var/tmp /var/lib; do mount -t tmpfs tmpfs "$directory"; done
	mkdir /run/frr /run/frr/pam.d /var/lib/frr
	cp "$1/frr.conf" /run/frr/
	touch /run/frr/{vtysh,empty}.conf
	# The package would install this group and a file for PAM.
	printf 'root:x:0:\nfrrvty:x:0:root\n' >/run/frr/group
	mount --bind /run/frr/group /etc/group
	printf '%s sufficient pam_rootok.so\n' auth account >/run/frr/pam.d/frr
	mount --bind /run/frr/pam.d /etc/pam.d
	trap stop TERM
	for daemon in "${daemons[@]}"; do
		"${launch[@]}" "$files/usr/lib/frr/$daemon" --user root --group root --vty_port 0 --log stdout "${options[@]}" &
		until [[ -S /run/frr/$daemon.vty ]]; do
			kill -0 $!
			sleep 0.1
		done
	done
	vtysh --inputfile /run/frr/frr.conf
	echo "frr.sh: all lines are accepted"
	wait
}

case $2 in
unpack) unpack ;;
run) find_loader && run "$3" ;;
ask) find_loader && vtysh --command "$3" ;;
*) die "unknown command $2; unpack, run and ask are known" ;;
esac
