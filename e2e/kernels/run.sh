#!/usr/bin/env bash
# run.sh [--interfaces[=PUBLIC:PRIVATE,...] [--igb] | --compilers | --arm64] [VERSION...] - GaleLB in other kernels.
# Called by `./build.sh kernels`, which builds first. Needs root.
#
# Each VERSION (6.1, 6.12.107; newest is the newest to be had) is a cloud kernel of Debian, fetched by this machine's apt from its own
# mirror, booted by QEMU without hardware virtualization, with this machine's files below it: init mounts them, guest.sh checks. Fetched packages stay
# in .build/kernels/cache; consoles are in .build/kernels/VERSION. Those for x86-64 run side by side.
#
# With --interfaces it is interfaces.sh, which sends bulk traffic over interfaces of every kind. Its default VERSION is 6.12.
# PUBLIC:PRIVATE are the interfaces of the checks to run (topology.sh -d), where * stands
# for any: plain:* has all of the private side. Without them, all checks run.
# With --igb, the replica's cards are Intel's 82576 instead of virtio, and only the checks with cards run. That needs Debian's general kernel, and QEMU 8.
# Where this machine has an older one, it comes from bookworm-backports.
#
# With --compilers it is compilers.sh, which only loads the programs, as each supported version of clang compiles them. A version that is not in PATH comes
# from conda-forge, by micromamba.
#
# With --arm64 it is arm64.sh, which boots ARM64 kernels beside replicas of this machine. A VERSION such as 6.12-16k has pages of 16 KB.
#
#   GALE_KERNELS_SECONDS (5400)  a kernel that is not done by then has failed
#   GALE_KERNELS_AT_ONCE         how many run side by side; by default one for each core and 3 GB of free memory
#   GALE_KERNELS_MIRROR          a Debian mirror, where this machine's apt has none
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
here=$root/e2e/kernels build=$root/.build/kernels
cache=$build/cache architecture=amd64
suites=(bullseye bookworm trixie trixie-backports)
# In the order in which they need each other; what a kernel has built in has no file.
readonly modules=(virtio virtio_ring virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci fuse virtiofs overlay llc stp bridge veth sch_ingress cls_bpf
	garp mrp 8021q tls bonding macvlan failover net_failover virtio_net i2c-algo-bit dca pps_core ptp igb)
readonly compilers=(18 19 20 21 22)
guest=guest.sh network=() pairs='' versions=(5.10 6.1 6.12 newest) driver=virtio_net qemu=(qemu-system-x86_64)
if [[ ${1:-} == --compilers ]]; then
	shift
	guest=compilers.sh versions=(5.10 6.1)
elif [[ ${1:-} == --arm64 ]]; then
	shift
	guest=arm64.sh versions=(6.1 6.12-16k) cache=$build/cache-arm64 architecture=arm64
elif [[ ${1:-} == --interfaces || ${1:-} == --interfaces=?* ]]; then
	if [[ $1 == *=* ]]; then pairs=${1#*=}; fi
	shift
	guest=interfaces.sh versions=(6.12)
	if [[ ${1:-} == --igb ]]; then
		shift
		driver=igb
	fi
	# Pairs of network cards, each connected by a hub: nic0 and nic1, nic2 and nic3, and so on. A bond of 802.3ad uses no card without a speed.
	for card in {0..7}; do
		network+=(-netdev "hubport,id=card$card,hubid=$((card / 2))")
		model=virtio-net-pci,speed=1000,duplex=full
		if [[ $driver == igb ]] && ((card % 2 == 0)); then model=igb; fi # The other card of a pair is the switch's port.
		network+=(-device "$model,id=nic$card,netdev=card$card,mac=52:54:00:00:00:0$card,romfile=")
	done
fi
readonly seconds=${GALE_KERNELS_SECONDS:-5400}
export PATH=$PATH:/usr/sbin:/sbin
source "$root/eng/build/totals.sh"
source "$root/eng/build/debian.sh"

die() {
	echo "kernels: $*" >&2
	exit 1
}
end() { # what was started here, by process id
	local pid
	for pid in $(jobs -pr); do kill "$pid" 2>/dev/null || true; done
}
trap end EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

find_virtiofsd() { # of its own package, or of QEMU's before 8.0
	local path
	for path in "$(command -v virtiofsd || true)" /usr/libexec/virtiofsd /usr/lib/qemu/virtiofsd; do
		[[ -x $path ]] && echo "$path" && return
	done
	return 1
}

need_tools() {
	local missing=()
	if [[ $architecture == arm64 ]]; then
		hash qemu-system-aarch64 cpio depmod || die "apt-get install qemu-system-arm cpio kmod"
		return
	fi
	command -v qemu-system-x86_64 >/dev/null || missing+=(qemu-system-x86)
	find_virtiofsd >/dev/null || missing+=(virtiofsd)
	command -v cpio >/dev/null || missing+=(cpio)
	command -v depmod >/dev/null || missing+=(kmod)
	[[ $guest == compilers.sh ]] || command -v wg >/dev/null || missing+=(wireguard-tools)
	[[ -x /bin/busybox ]] || missing+=(busybox-static)
	((${#missing[@]} == 0)) || die "missing: ${missing[*]}; apt-get install ${missing[*]} (virtiofsd before Debian 13 is in qemu-system-common)"
	! ldd /bin/busybox >/dev/null 2>&1 || die "/bin/busybox needs libraries; apt-get install busybox-static"
}

# ---- packages ---------------------------------------------------------------------------------------------------------

release_of() { # VERSION : the release of the newest kernel of that version
	local flavour=cloud-$architecture
	[[ $1 != *-16k ]] || flavour=$architecture-16k
	[[ $driver != igb ]] || flavour=$architecture
	private_apt apt-cache pkgnames linux-image- | sed -nE "s/^linux-image-([0-9].*-$flavour)$/\1/p" | sed -E "/-(cloud|rt)-$flavour$/d" | sort -V |
		awk -v version="${1%-16k}" 'version == "newest" || index($0, version ".") == 1 || index($0, version "+") == 1 ||
			index($0, version "-") == 1' | tail -n 1
}

unpack() { # RELEASE : from its one package, or its several since 7.2
	local package deb
	[[ ! -d $cache/$1 ]] || return 0
	rm -rf "$cache/$1.new"
	for package in linux-{image,base,binary,modules}-"$1"; do
		private_apt apt-cache pkgnames "$package" | grep -Fx "$package" >/dev/null || continue
		(cd "$cache/debs" && private_apt apt-get download "$package") >"$cache/download.log" 2>&1 || die "cannot download $package: $(tail -n 1 "$cache/download.log")"
		deb=$(find "$cache/debs" -name "${package}_*.deb" -print -quit)
		dpkg -x "$deb" "$cache/$1.new"
		rm "$deb"
	done
	[[ -e $cache/$1.new/lib ]] || ln -s usr/lib "$cache/$1.new/lib" # where modprobe looks
	depmod -b "$cache/$1.new" "$1"
	mv "$cache/$1.new" "$cache/$1"
}

has_igb() { "${qemu[@]}" -device igb,help 2>/dev/null | grep '^igb options' >/dev/null; }

find_qemu_with_igb() { # sets qemu
	local directory=$cache/qemu usr=$cache/qemu/root/usr
	! has_igb || return 0
	[[ -d $directory/root ]] || unpack_newer_qemu "$directory"
	qemu=(env "LD_LIBRARY_PATH=$usr/lib/x86_64-linux-gnu" "QEMU_MODULE_DIR=$usr/lib/x86_64-linux-gnu/qemu" "$usr/bin/qemu-system-x86_64"
		-L "$usr/share/qemu" -L "$usr/share/seabios")
	has_igb || die "--igb needs QEMU 8 or later, and that in $directory does not run here"
}

unpack_newer_qemu() { # DIRECTORY : with the packages that it needs and this machine lacks
	local cache=$1 suites=(bookworm bookworm-backports) deb
	update_lists
	cp /var/lib/dpkg/status "$cache/status"
	private_apt apt-get install --download-only --yes --no-install-recommends qemu-system-{x86,common,data}/bookworm-backports \
		>"$cache/download.log" 2>&1 || die "cannot download QEMU: $(tail -n 1 "$cache/download.log")"
	for deb in "$cache"/archives/*.deb; do dpkg -x "$deb" "$cache/root.new"; done
	mv "$cache/root.new" "$cache/root"
}

# ---- compilers --------------------------------------------------------------------------------------------------------

find_clang() { # MAJOR
	local prefix=$cache/clang-$1
	command -v "clang-$1" && return
	if [[ ! -x $prefix/bin/clang ]]; then
		command -v micromamba >/dev/null || die "clang-$1 is missing. Put it into PATH, or install micromamba, which gets it from conda-forge"
		micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "clang=$1" >"$prefix.log" 2>&1 ||
			die "micromamba could not install clang $1; see $prefix.log"
	fi
	echo "$prefix/bin/clang"
}

compile_with_each() { # into the directories that compilers.sh reads
	local major clang log
	mkdir -p "$build/objects"
	for major in "${compilers[@]}"; do
		label=clang-$major log=$build/objects/clang-$major.log
		clang=$(find_clang "$major")
		if CLANG=$clang "$root/bpf/build.sh" "$build/objects/clang-$major" >"$log" 2>&1; then
			passed=$((passed + 1))
			show "$(sort -k2n "$log" | tail -n 1 | grep . || echo "up to date")"
		else
			failed=$((failed + 1))
			show "FAILED: the programs cannot be built; see ${log#"$root"/}"
			rm -rf "$build/objects/clang-$major"
		fi
	done
}

# ---- a kernel ---------------------------------------------------------------------------------------------------------

make_initramfs() { # RELEASE FILE
	local stage=$2.d name file number=10
	rm -rf "$stage"
	mkdir -p "$stage"/{bin,modules,proc,sys,dev,host,written,root}
	cp "$here/init" "$stage/init"
	cp /bin/busybox "$stage/bin/"
	for name in "${modules[@]}"; do
		file=$(find "$cache/$1" -name "$name.ko*" -print -quit)
		[[ -n $file ]] || continue
		case $file in
		*.xz) xz -dc "$file" ;;
		*.zst) zstd -dqc "$file" ;;
		*) cat "$file" ;;
		esac >"$stage/modules/$((number++))-$name.ko"
	done
	(cd "$stage" && find . | cpio -o -H newc --quiet) >"$2"
	rm -rf "$stage"
}

# No timer is checked and none watches: a busy host fails both. The kernel uses no cmpxchg16b (clearcpuid), which QEMU 7.2 emulates with wrong flags now
# and then: kernel 6.12 does not survive it. Programs see it, since native code of .NET does not run without.
boot() { # RELEASE DIRECTORY
	local socket=$2/host.sock kernel _
	kernel=$(find "$cache/$1" -name 'vmlinuz*' -print -quit)
	"$(find_virtiofsd)" --socket-path="$socket" -o source=/ -o cache=always -o sandbox=chroot >"$2/virtiofsd.log" 2>&1 &
	for _ in {1..50}; do
		[[ ! -S $socket ]] || break
		sleep 0.1
	done
	: >"$2/results"
	rm -f "$2/monitor.in"
	mkfifo "$2/monitor.in"
	: >"$2/monitor.out"
	# One thread for both processors: with one each, a kernel that patches its own code (static keys, when a program is attached) was seen to run into the
	# breakpoint that it had taken away again, on a busy machine.
	# The third serial port leads to the monitor, with which the guest pulls cables. It gets no answers: both ends would echo each other.
	timeout "$seconds" "${qemu[@]}" -accel tcg,thread=single -cpu max -smp 2 -m 2048 -nodefaults -no-reboot -display none \
		-serial "file:$2/console.log" -serial "file:$2/results" \
		-monitor "pipe:$2/monitor" -serial "file:$2/monitor.in" \
		-object memory-backend-memfd,id=memory,size=2G,share=on -numa node,memdev=memory \
		-chardev "socket,id=files,path=$socket" -device vhost-user-fs-pci,chardev=files,tag=host \
		"${network[@]}" -kernel "$kernel" -initrd "$2/initramfs" \
		-append "console=ttyS0 quiet panic=-1 no_timer_check nowatchdog clearcpuid=141 rdinit=/init guest=$here/$guest pairs=$pairs driver=$driver" \
		>"$2/qemu.log" 2>&1 </dev/null &
	machine=$!
}

show() { printf '  %-10s %s\n' "$label" "$*"; }

judge() { # DIRECTORY VERSION PROCESS : shows and counts what the kernel reports, while it runs
	local good bad left name is_done=false fault="it ended early"
	label=$2
	while read -r good bad left name; do
		case $good in
		kernel) label=$bad && continue ;;
		done) is_done=true && continue ;;
		esac
		if [[ ! $good$bad$left =~ ^[0-9]+$ ]]; then
			name="a line that is no result: $good $bad $left $name" good=0 bad=1 left=0
		fi
		passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + left))
		if ((bad)); then
			show "FAILED: ${name:0:600}"
		elif ((left)); then
			show "$left skipped: $name"
		elif ((good > 1)); then
			show "$name ($good)"
		else
			show "$name"
		fi
	done < <(tail -f -s 0.5 -n +1 --pid="$3" "$1/results" 2>/dev/null | stdbuf -oL tr -d '\r')
	$is_done || {
		failed=$((failed + 1))
		wait "$3" || (($? != 124)) || fault="it was not done within $seconds s"
		show "FAILED: $fault; its console says last: $(tail -n 1 "$1/console.log" | tr -d '\r')"
	}
	show "last result after $(($(date -r "$1/results" +%s) - $(date -r "$1/started" +%s))) s; all it said is in ${1#"$root"/}/console.log"
}

start() { # VERSION : sets directory and machine
	local version=$1 release
	release=$(release_of "$version")
	[[ -n $release ]] || die "no kernel $version in ${suites[*]}; there are: $(private_apt apt-cache pkgnames linux-image- |
		sed -nE 's/^linux-image-([0-9]+\.[0-9]+).*-cloud-a..64$/\1/p' | sort -Vu | paste -sd' ')"
	unpack "$release"
	directory=$build/$version
	[[ $architecture == amd64 ]] || directory+=-$architecture
	[[ $driver != igb ]] || directory+=-igb
	rm -rf "$directory"
	mkdir -p "$directory"
	touch "$directory"/{started,results,console.log}
	if [[ $architecture == arm64 ]]; then
		timeout "$seconds" "$here/$guest" "$cache/$release" "$directory" >>"$directory/results" </dev/null &
		machine=$!
	else
		make_initramfs "$release" "$directory/initramfs"
		boot "$release" "$directory"
	fi
}

count_places() { # the kernels that can run side by side
	local places
	places=$(awk '$1 == "MemAvailable:" { print int($2 / 3000000) }' /proc/meminfo)
	((places <= $(nproc))) || places=$(nproc)
	echo $((places > 0 ? places : 1))
}

places=${GALE_KERNELS_AT_ONCE:-$(count_places)}
[[ $places =~ ^[1-9][0-9]?[0-9]?$ ]] || die "GALE_KERNELS_AT_ONCE is $places; a number from 1 to 999 is expected"
[[ $architecture == amd64 ]] || places=1 # The guests would share their namespaces.
need_tools
update_lists
[[ $driver != igb ]] || find_qemu_with_igb
mkdir -p "$build"
ln -sfn "$(dirname "$(realpath "$(command -v dotnet)")")" "$build/sdk" # for lib.sh
(($# == 0)) || mapfile -t versions < <(printf '%s\n' "$@" | awk '!seen[$0]++')
if [[ $guest == compilers.sh ]]; then compile_with_each; fi
for ((first = 0; first < ${#versions[@]}; first += places)); do
	batch=("${versions[@]:first:places}") directories=() machines=()
	for version in "${batch[@]}"; do
		start "$version"
		directories+=("$directory") machines+=("$machine")
	done
	for n in "${!batch[@]}"; do judge "${directories[n]}" "${batch[n]}" "${machines[n]}"; done
	end
done
totals
