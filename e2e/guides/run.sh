#!/usr/bin/env bash
# e2e/guides/run.sh - runs the files of configs/examples with real servers, beside HAProxy. Needs root.
#
#   run.sh [NAME...] [--config FILE | --import] [--quick] [--json FILE] [--unpack] [--release TREE]
#
# NAME is a page of docs/guides: postgresql, pgbouncer, redis, galera, nginx, unbound, mosquitto or consul. The default is all of them.
# Three replicas get configs/examples/NAME.toml with their own interfaces and addresses. HAProxy gets e2e/guides/others/NAME.cfg.
# Both have their own clients and share the servers. Logs stay in .build/guides/NAME.
# postgresql-shared, redis-shared and galera-shared run on three machines in all: first HAProxy with keepalived, then GaleLB.
# NAME-pages, kubernetes-api-pages and ftp-pages run the commands of README.md, the tutorial and the guide, one page after the other.
# keepalived follows its guide on hosts of e2e/hosts/systemd.sh, and compares failures before and after the switch. It needs debootstrap.
#
# --config FILE  another lb.toml for one guide, with the same ports and servers
# --import       the result of galectl import for HAProxy's file, in place of each example
# --quick        for redis: without Sentinel and HAProxy, and without limits of time
# --json FILE    writes the figures of one guide to a file
# --unpack       only gets the packages
# --release TREE a built clone of the last release: NAME-upgrade upgrades its file of each guide, and that of its tutorial, under load
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
source "$root/bench/packages.sh"
source "$root/eng/build/totals.sh"

readonly all=(postgresql pgbouncer redis galera nginx unbound mosquitto consul)
readonly shared=(postgresql-shared redis-shared galera-shared)
readonly pages=("${all[@]/%/-pages}" kubernetes-api-pages ftp-pages)
readonly upgrades=(tutorial-upgrade "${pages[@]/%-pages/-upgrade}")
declare -rA packages=(
	[tutorial]=""
	[postgresql]="patroni postgresql etcd-server python3-psycopg2 python3-dnspython"
	[pgbouncer]="postgresql pgbouncer python3-psycopg2"
	[redis]="redis-server python3-redis"
	[galera]="mariadb-server galera-4 python3-pymysql"
	[nginx]="nginx"
	[unbound]="unbound dnsdist python3-dnspython"
	[mosquitto]="mosquitto"
	[consul]="nginx"
	[kubernetes-api]="nginx"
	[ftp]="vsftpd"
)
declare -rA clients=([unbound-pages]=bind9-dnsutils [mosquitto-pages]=mosquitto-clients)

die() { # STATUS MESSAGE
	echo "guides: $2" >&2
	exit "$1"
}

names=() options=() unpack=false import=false release=()
while (($#)); do
	case $1 in
	--config | --json)
		[[ -n ${2:-} ]] || die 2 "$1 needs a file"
		[[ $1 == --json || -f $2 ]] || die 2 "--config: there is no file $2"
		options+=("$1" "$(realpath -m "$2")")
		shift
		;;
	--release)
		[[ -x ${2:-}/bin/gale-lb ]] || die 2 "--release needs a clone with bin/gale-lb"
		release=(--release "$(realpath "$2")")
		shift
		;;
	--quick) options+=(--quick) ;;
	--import) import=true ;;
	--unpack) unpack=true ;;
	-*) die 2 "unknown option $1; --config, --import, --quick, --json, --unpack and --release are known" ;;
	*)
		[[ $1 != *" "* && " ${all[*]} ${shared[*]} ${pages[*]} ${upgrades[*]} keepalived " == *" $1 "* ]] ||
			die 2 "there is no guide $1; names: ${all[*]} ${shared[*]} ${pages[*]} keepalived"
		names+=("$1")
		;;
	esac
	shift
done
((${#options[@]} == 0 || ${#names[@]} == 1)) || die 2 "${options[0]} needs the name of one guide"
[[ " ${options[*]} " != *" --quick "* || ${names[0]} == redis ]] || die 2 "--quick is only for redis"
[[ " ${options[*]} " != *" --config "* ]] || ! $import || die 2 "--config and --import exclude each other"
! $import || options+=(--import)
[[ ! ${names[*]} =~ -|keepalived || ! " ${options[*]} " =~ \ --(config|import)\  ]] ||
	die 2 "--config and --import are not for -shared, -pages or keepalived"
for name in "${names[@]}"; do
	[[ $name == *-upgrade ]] && needed=2 || needed=0
	((${#release[@]} == needed)) || die 2 "--release and the names that end with -upgrade need each other"
done
if ((${#names[@]} == 0 && ${#release[@]})); then
	names=("${upgrades[@]}")
elif ((${#names[@]} == 0)); then
	names=("${all[@]}")
	$import || names+=("${shared[@]}" "${pages[@]}" keepalived)
fi
((EUID == 0)) || die 1 "needs root, for network namespaces: sudo ./build.sh guides"
cd "$root"

# get NAME : unpacks the packages of a guide, and prints the directory that the run lays over /usr.
get() {
	local directory top balancers=(haproxy) guide=${1%-pages} cache=${1%-pages}
	[[ -z ${clients[$1]:-} ]] || cache=$1
	[[ $1 != *-shared ]] || balancers+=(keepalived)
	# shellcheck disable=SC2086 # several names
	directory=$(unpack_packages "guide-$cache" "${balancers[@]}" ${packages[${guide%-shared}]} ${clients[$1]:-}) || return
	# Debian 12 still has packages with files in /lib, which is a link to /usr/lib.
	for top in bin sbin lib; do
		if [[ -d $directory/$top ]]; then cp -alf "$directory/$top" "$directory/usr/" && rm -r "${directory:?}/$top"; fi
	done
	echo "$directory/usr"
}

# Debian has no Consul.
find_consul() {
	local directory=$root/.build/consul
	command -v consul >/dev/null && return
	if [[ ! -x $directory/bin/consul ]]; then
		command -v micromamba >/dev/null || return 1
		micromamba create --yes --quiet --prefix "$directory" --channel conda-forge consul >"$directory.log" 2>&1 ||
			die 1 "micromamba could not install Consul; see .build/consul.log"
	fi
	PATH+=:$directory/bin
}

prefix=${GALE_GUIDES_PREFIX:-galeguides-}
if ! $unpack; then trap 'e2e/topology.sh -p "$prefix" down' EXIT; fi
trap 'exit 130' INT TERM
for name in "${names[@]}"; do
	if [[ $name == keepalived ]]; then
		program=(e2e/guides/from_keepalived.py)
	else
		usr=$({ flock 9 && get "${name%-upgrade}"; } 9<bench/packages.sh) # two tests can need the same packages at once
		program=(e2e/guides/main.py "$name" --prefix "$prefix" --usr "$usr" "${release[@]}")
	fi
	if $unpack; then continue; fi
	if $import && [[ ! -f e2e/guides/others/$name.cfg ]]; then
		echo "$name: skipped: it has no file of HAProxy"
		skipped=$((skipped + 1))
	elif [[ $name == consul* ]] && ! find_consul; then
		echo "$name: skipped: put consul into PATH, or micromamba, which gets it from conda-forge"
		skipped=$((skipped + 1))
	elif [[ $name == keepalived ]] && ! PATH=$PATH:/usr/sbin command -v debootstrap >/dev/null; then
		echo "$name: skipped: its hosts need debootstrap: apt-get install debootstrap"
		skipped=$((skipped + 1))
	elif PATH=$PATH:/usr/sbin PYTHONPATH=$root/e2e /usr/bin/python3 -B "${program[@]}" "${options[@]}"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
	fi
done
$unpack || totals
