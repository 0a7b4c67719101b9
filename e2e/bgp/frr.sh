#!/usr/bin/env bash
# frr.sh - runs FRR without installing it, since its package would start a server.
#
#   frr.sh unpack               gets the packages
#   frr.sh run DIRECTORY        runs zebra, bfdd and bgpd with DIRECTORY/frr.conf; needs a network and a mount namespace of its own
#   frr.sh ask COMMAND          runs a command of vtysh, in the same namespaces
set -euo pipefail
cd "$(dirname "$0")/../.."
source bench/packages.sh
files=$(unpack_packages frr frr)
LD_LIBRARY_PATH=$(libraries_of "$files")
export LD_LIBRARY_PATH

vtysh() { "$files/usr/bin/vtysh" --config_dir /run/frr "$@"; }

run() {
	local daemon
	mount -t tmpfs tmpfs /run
	mkdir /run/frr
	cp "$1/frr.conf" /run/frr/
	mount -t tmpfs tmpfs /var/tmp
	touch /run/frr/vtysh.conf
	# The package would install this group and its file for PAM.
	printf 'root:x:0:\nfrrvty:x:0:root\n' >/run/frr/group
	mount --bind /run/frr/group /etc/group
	cp -r /etc/pam.d /run/frr/
	cp "$files/etc/pam.d/frr" /run/frr/pam.d/
	mount --bind /run/frr/pam.d /etc/pam.d
	for daemon in zebra bfdd bgpd; do
		"$files/usr/lib/frr/$daemon" --user root --group root --vty_port 0 --config_file /dev/null --log stdout &
		until [[ -S /run/frr/$daemon.vty ]]; do
			kill -0 $!
			sleep 0.1
		done
	done
	vtysh --inputfile /run/frr/frr.conf
	wait
}

case $1 in
unpack) ;;
run) run "$2" ;;
ask) vtysh --command "$2" ;;
*)
	echo "frr.sh: unknown command $1; unpack, run and ask are known" >&2
	exit 2
	;;
esac
