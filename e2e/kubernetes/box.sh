#!/usr/bin/env bash
# box.sh - keeps a kubelet and its containers away from this machine.
#
#   box.sh run CGROUP STATE COMMAND...   runs a command as process 1 of new mount, pid, uts, ipc and cgroup namespaces
#   box.sh prefer CGROUP                 gives a box the share of the processors that gale-lb takes outside a box
#   box.sh remove PREFIX                 removes the cgroups of ended boxes whose names begin with PREFIX
#
# Inside, the machine's files, /sys and all kernel settings outside net.* are read-only. /var is STATE/var, and /run is empty.
set -euo pipefail
readonly cgroups=/sys/fs/cgroup

has_unified_cgroups() { [[ -e $cgroups/cgroup.controllers ]]; }

# With version 1, the box stays below the caller's cgroups. With version 2, only the root passes its controllers on.
join_new_cgroups() { # NAME
	local controllers path directory
	if has_unified_cgroups; then
		mkdir "$cgroups/$1"
		echo $$ >"$cgroups/$1/cgroup.procs"
		return
	fi
	while IFS=: read -r _ controllers path; do
		[[ -n $controllers ]] || continue
		directory=$cgroups/${controllers#name=}${path%/}/$1
		mkdir "$directory"
		if [[ $controllers == cpuset ]]; then
			cat "$directory/../cpuset.cpus" >"$directory/cpuset.cpus"
			cat "$directory/../cpuset.mems" >"$directory/cpuset.mems"
		fi
		echo $$ >"$directory/cgroup.procs"
	done <<<"$(</proc/self/cgroup)"
}

# Mounted again, each hierarchy begins at the cgroup of the box.
mount_sys() {
	local controllers unified=false
	if has_unified_cgroups; then unified=true; fi
	umount --recursive /sys
	mount -t sysfs -o ro sysfs /sys
	if $unified; then
		mount -t cgroup2 cgroup2 "$cgroups"
		# A cgroup with processes cannot pass controllers on.
		mkdir "$cgroups/init"
		echo $$ >"$cgroups/init/cgroup.procs"
		return
	fi
	mount -t tmpfs -o mode=755 tmpfs "$cgroups"
	while IFS=: read -r _ controllers _; do
		[[ -n $controllers ]] || continue
		mkdir "$cgroups/${controllers#name=}"
		mount -t cgroup -o "$controllers" cgroup "$cgroups/${controllers#name=}"
	done </proc/self/cgroup
}

# The kubelet insists on these settings of the whole machine. It gets files that have its values.
mount_proc() { # STATE
	local pair key
	mount --bind /proc/sys/net /proc/sys/net
	mount --rbind /proc/sys /proc/sys
	mount -o remount,bind,ro /proc/sys
	if [[ -e /proc/sysrq-trigger ]]; then mount --bind -o ro /proc/sysrq-trigger /proc/sysrq-trigger; fi
	mkdir -p "$1/settings"
	for pair in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
		kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
		key=${pair%=*}
		echo "${pair#*=}" >"$1/settings/${key##*/}"
		mount --bind "$1/settings/${key##*/}" "/proc/sys/$key"
	done
}

mount_files() { # STATE
	local target
	mkdir -p "$1"/var/{lib,log,tmp}
	ln -sfn /run "$1/var/run"
	umount --lazy /run/netns # or this copy would keep all network namespaces alive
	while read -r target; do
		# Mounts that others cover, or that have gone meanwhile, cannot be reached.
		if mountpoint -q "$target"; then mount -o remount,bind,ro "$target"; fi
	done <<<"$(findmnt --list --noheadings --output TARGET | grep -vE '^/(proc|sys|dev|run)(/|$)')"
	mount --bind /dev/null /dev/kmsg
	mount -t tmpfs tmpfs /dev/shm
	mount -t tmpfs tmpfs /run
	mount --bind "$1/var" /var
	mount -o remount,bind,rw /var
	mount --make-rshared /
}

prefer() { # CGROUP
	if has_unified_cgroups; then
		echo 1000 >"$cgroups/$1/cpu.weight"
	else
		echo 10240 >"$cgroups/cpu$(awk -F: '$2 ~ /(^|,)cpu(,|$)/ { print $3 }' /proc/self/cgroup)/$1/cpu.shares"
	fi
}

remove() { # PREFIX
	local _
	for _ in {1..100}; do
		# A cgroup is busy until its last process has ended.
		find "$cgroups" -depth -type d -path "*/$1box-*" -delete 2>/dev/null || true
		[[ -n $(find "$cgroups" -type d -name "$1box-*" -print -quit 2>/dev/null) ]] || return 0
		sleep 0.2
	done
	echo "box: cgroups that begin with $1box- are still in use" >&2
	return 1
}

case ${1:-} in
run)
	[[ $3 != /var/* && $3 != /run/* ]] || { echo "box: $3 would be hidden; use a clone outside /var and /run" >&2 && exit 1; }
	exec unshare --mount --pid --uts --ipc --fork --kill-child --mount-proc "$0" join "${@:2}"
	;;
join)
	(($$ == 1)) || exit 2
	join_new_cgroups "$2"
	exec unshare --cgroup "$0" enter "${@:3}"
	;;
enter)
	(($$ == 1)) || exit 2
	mount_proc "$2"
	mount_sys
	mount_files "$2"
	HOME=/var/tmp TMPDIR=/var/tmp exec "${@:3}"
	;;
prefer) prefer "${2:?a cgroup is missing}" ;;
remove) remove "${2:?a prefix is missing}" ;;
*)
	sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0" >&2
	exit 2
	;;
esac
