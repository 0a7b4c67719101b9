#!/usr/bin/env bash
# machine.sh DISK LOGS COMMAND - runs a command of a page for pages_in_lab.py, which gives it network, mount and UTS namespaces.
#
# DISK is a directory with the files of one machine, and is named by its address. The functions stand in for the build, the package
# manager, sudo, ssh and systemd. They accept only what the pages need. pages_on_hosts.py uses the real programs.
# shellcheck disable=SC2317 # COMMAND calls the functions
set -eu
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
disk=$1 logs=$2

unknown() {
	echo "machine.sh has no stand-in for: $*" >&2
	exit 2
}

./build.sh() {
	[[ $* != 'deps --build' ]] || return 0
	[[ $* == 'package gale-lb galectl' ]] || unknown ./build.sh "$@"
	mkdir -p .build/packages
	touch .build/packages/{gale-lb,galectl}_0_amd64.deb
}

apt-get() {
	local package
	case $* in
	'install -y '*)
		for package in "${@:3}"; do
			if [[ $package == *.deb ]]; then install_package "$package"; else command -v "$package"; fi
		done
		;;
	'purge -y gale-lb')
		stop_unit gale-lb TERM
		gale-lb --config /etc/gale-lb/lb.toml --detach
		rm -r "${disk:?}"/{bin/gale-lb,enabled,var/lib/gale-lb,etc/gale-lb/*}
		;;
	*) unknown apt-get "$@" ;;
	esac
}

install_package() { # FILE
	local name=${1##*/}
	ls "$1"
	ln -sf "$root/bin/${name%%_*}" "$disk/bin/"
	grep '^net\.ipv4\.conf\.' "$root/configs/package/gale-lb/sysctl.conf" | sysctl --quiet --load=-
}

sudo() { "$@"; }

scp() { # FILE... ADDRESS:[DIRECTORY]
	local target=${*: -1}
	local directory=$disk/../${target/:/}
	[[ $target != *: ]] || directory+=/root
	[[ ${target#*:} != "$PWD" ]] || directory=$disk/../${target%%:*}/clone
	cp -t "$directory" "${@:1:$#-1}"
}

ssh() { # ADDRESS COMMAND...
	[[ ${*:2} == 'systemctl reload gale-lb' ]] || unknown ssh "$@"
	nsenter --target "$(<"$disk/../$1/units/gale-lb")" --net --mount gale-lb --config /etc/gale-lb/lb.toml --reload
}

systemd-run() { # --unit NAME COMMAND...
	[[ $1 == --unit && ! -e $disk/units/$2 ]] || unknown systemd-run "$@"
	setsid "${@:3}" >>"$logs/${disk##*/}-$2.log" 2>&1 </dev/null &
	echo $! >"$disk/units/$2"
}

systemctl() {
	local unit
	case $* in
	'enable --now gale-lb')
		touch "$disk/enabled"
		[[ -e $disk/units/gale-lb ]] || boot
		;;
	'restart gale-lb')
		stop_unit gale-lb TERM
		boot
		;;
	'reload gale-lb') gale-lb --config /etc/gale-lb/lb.toml --reload ;;
	'stop '*) for unit in "${@:2}"; do stop_unit "$unit" TERM; done ;;
	*) unknown systemctl "$@" ;;
	esac
}

stop_unit() { # NAME SIGNAL
	local pid
	pid=$(<"$disk/units/$1")
	kill -s "$2" "$pid"
	while ps -L -o state= -p "$pid" | grep -qv Z; do sleep 0.05; done
	rm "$disk/units/$1"
}

boot() {
	[[ ! -e $disk/enabled ]] || systemd-run --unit gale-lb gale-lb --config /etc/gale-lb/lb.toml
}

lose_power() {
	local unit
	for unit in "$disk"/units/*; do stop_unit "${unit##*/}" KILL; done
	gale-lb --config /etc/gale-lb/lb.toml --detach
}

for directory in /etc/gale-lb /var/lib /sys/fs/bpf; do mount --bind "$disk$directory" "$directory"; done
hostname "machine-${disk##*.}"
export HOME=$disk/root TMPDIR=$disk/root PATH=$disk/bin:$PATH GALECTL_TIMEOUT=1m no_proxy='*'
cd "$disk/clone"
eval "$3"
