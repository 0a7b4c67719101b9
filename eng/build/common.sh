# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: errors, steps, stamps, and what is removed at the end.

die() { # STATUS MESSAGE...
	local status=$1
	shift
	printf 'build.sh: %s\n' "$*" >&2
	exit "$status"
}

need_root() { ((EUID == 0)) || die 1 "$1 needs root: sudo ./build.sh $1"; }

# Prints why this machine cannot forward packets between network namespaces; nothing if it can. Root in a container often cannot.
find_obstacle() { # COMMAND... : a program that has --check-machine
	local name=${GALE_DEMO_PREFIX}trial-$$ error
	if ((EUID != 0)); then
		echo "this user is not root"
	elif ! error=$("$@" --check-machine 2>&1); then
		echo "${error:-the check of the machine has crashed}"
	elif ! error=$(unshare --mount mount -t bpf bpf /sys/fs/bpf 2>&1); then
		echo "the BPF file system cannot be mounted (${error%%$'\n'*})"
	elif ! error=$(ip netns add "$name" 2>&1); then
		echo "network namespaces cannot be made (${error%%$'\n'*})"
	else
		if ! error=$(ip -n "$name" link add one type veth peer name other 2>&1); then
			echo "veth devices cannot be made (${error%%$'\n'*})"
		elif ! error=$(ip -n "$name" address add fd98::1/64 dev one 2>&1); then
			echo "network namespaces have no IPv6 (${error%%$'\n'*})"
		fi
		ip netns delete "$name"
	fi
}

# may_forward COMMAND... : whether this machine can. If not, it sets obstacle, or ends here if GALE_FULL is set.
may_forward() {
	obstacle=$(find_obstacle "$@")
	[[ -z $obstacle || -z ${GALE_FULL:-} ]] || die 1 "$verb: GALE_FULL demands network namespaces and BPF, but $obstacle"
	[[ -z $obstacle ]]
}

# What root makes in someone's clone belongs to whoever called sudo. The test hosts keep their files: sudo and sshd check the owners.
hand_back() {
	if ((EUID == 0)) && [[ -n ${SUDO_UID:-} && $SUDO_UID != 0 && $(stat -c %u "$root") == "$SUDO_UID" ]]; then
		env -C "$root" find . -xdev -path ./.build/hosts -prune -o -user 0 -exec chown -h "$SUDO_UID:${SUDO_GID:-$SUDO_UID}" {} + || true
	fi
}

# File systems that tests stall and fill; a process waiting for a stalled one cannot be ended, so that this comes first.
release_disks() {
	local mounted
	while read -r _ mounted _; do
		mounted=$(printf '%b' "${mounted//\\/\\0}") # a blank stands there as \040
		[[ $mounted == "$(realpath "$root")"/.build/e2e/* ]] || continue
		fsfreeze --unfreeze "$mounted" 2>/dev/null || true
		umount --lazy "$mounted"
	done < <(tac /proc/mounts) # the innermost first: without its path, a frozen one would stay so
}

e2e_mark=$root/.build/e2e-runs # has the id of the process that runs end-to-end tests
hosts_up=false # whether hosts of e2e --hosts are to be taken down at the end
private=       # a directory of what only this run is to know
leave() {
	[[ -z $private ]] || rm -rf "$private"
	# A test run that was killed could not remove its namespaces and file systems itself. Those of a run in another clone have the same names.
	if [[ -e $e2e_mark && ($(<"$e2e_mark") == "$$" || ! -e /proc/$(<"$e2e_mark")) ]]; then
		release_disks
		e2e/topology.sh -p "$GALE_E2E_PREFIX" down
		rm -f "$e2e_mark"
	fi
	if $hosts_up; then e2e/hosts/systemd.sh down; fi
	hand_back
}

# ---- progress -------------------------------------------------------------------------------------------------------

# Prints the time and the processor time in hundredths of a second. The latter is that of the whole machine, because compilers and the
# servers of tests outlive the commands that start them.
clocks() {
	local user nice system irq softirq
	read -r _ user nice system _ _ irq softirq _ </proc/stat
	echo "$((${EPOCHREALTIME/./} / 10000)) $((user + nice + system + irq + softirq))"
}
time_since() { # CLOCKS
	awk -v from="$1" -v to="$(clocks)" \
		'BEGIN { split(from, a); split(to, b); printf "%.1f s (processors: %.0f s)", (b[1] - a[1]) / 100, (b[2] - a[2]) / 100 }'
}
show() { printf '  %-44s %s\n' "$1" "$2"; } # LABEL RESULT

# What runs has a process group of its own, so that an interrupt ends all of it, also what it started in turn.
child=0
spawn() { # COMMAND...
	local status=0
	set -m
	"$@" &
	child=$!
	set +m
	wait "$child" || status=$?
	child=0
	return "$status"
}
interrupted() { # STATUS
	trap '' INT TERM
	local status=$1
	if ((child != 0)); then
		kill -TERM -- "-$child" 2>/dev/null || true
		wait "$child" && [[ $verb == demo ]] && status=0 # how a demo ends that was left running
	fi
	exit "$status"
}

# The compilers of .NET run too briefly to gain from most recompilation, or from a background collector. W^X slows their start.
compiler_settings=(DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=4000 DOTNET_gcConcurrent=0 DOTNET_EnableWriteXorExecute=0)

# step LABEL LOG COMMAND... : one line a step; the command's output goes to the log, its end to the screen if it fails.
step() {
	local label=$1 log=$logs/$2.log start status=0
	shift 2
	mkdir -p "$logs"
	start=$(clocks)
	[[ $1 != dotnet ]] || set -- env "${compiler_settings[@]}" "$@"
	spawn "$@" >"$log" 2>&1 </dev/null || status=$?
	if ((status != 0)); then
		show "$label" "FAILED after $(time_since "$start")"
		tail -n 40 "$log" >&2
		echo "build.sh: the whole output is in ${log#"$root"/}" >&2
		return "$status"
	fi
	show "$label" "$(time_since "$start")"
}

# ---- up to date or not ------------------------------------------------------------------------------------------------

# digest EXTRA PATH... : of the contents and names of all source files below the paths, and of EXTRA
digest() {
	local extra=$1
	shift
	{
		echo "$extra"
		find "$@" \( -name bin -o -name obj -o -name .build -o -name TestResults \) -prune -o -type f -print0 |
			sort -z | xargs -0r sha256sum
	} | sha256sum | cut -d' ' -f1
}
is_fresh() { [[ -f $stamps/$1 && $(<"$stamps/$1") == "$2" ]]; } # STAMP DIGEST
mark_fresh() { mkdir -p "$stamps" && echo "$2" >"$stamps/$1"; }

# closure PROJECT_DIRECTORY : it, every project it refers to, and sources it takes from others
closure() {
	local seen=" " linked="" queue=("$1") project reference
	while ((${#queue[@]})); do
		project=${queue[0]}
		queue=("${queue[@]:1}")
		[[ $seen == *" $project "* ]] && continue
		seen+="$project "
		while read -r reference; do
			queue+=("$(realpath --relative-to="$root" "$project/$(dirname "$reference")")")
		done < <(sed -n 's/.*<ProjectReference Include="\([^"]*\)".*/\1/p' "$project"/*.csproj)
		# Sources of another project that this one is compiled with.
		while read -r reference; do
			linked+=" $(realpath --relative-to="$root" "$project/$reference")"
		done < <(sed -n 's/.*<Compile Include="\(\.\.[^"]*\)".*/\1/p' "$project"/*.csproj)
	done
	tr ' ' '\n' <<<"$seen$linked" | sed '/^$/d'
}

verb_clean() {
	if ((EUID == 0)); then
		local prefix
		release_disks
		for prefix in "$GALE_DEMO_PREFIX" "$GALE_E2E_PREFIX" "${GALE_BENCH_PREFIX:-galebench-}" \
			"${GALE_GUIDES_PREFIX:-galeguides-}" galedp-; do
			e2e/topology.sh -p "$prefix" down
		done
		e2e/kubernetes/run.sh down
		if [[ -d .build/hosts ]]; then e2e/hosts/systemd.sh down; fi
	elif [[ -d .build/hosts && ! -O .build/hosts ]]; then
		die 1 "clean: the files of the test hosts belong to root: sudo ./build.sh clean"
	elif compgen -G '/run/netns/gale*' >/dev/null; then
		echo "build.sh: namespaces of a killed run are still there; to remove them: sudo ./build.sh clean" >&2
	fi
	rm -rf bin
	[[ ! -d .build ]] || find .build/ -mindepth 1 -maxdepth 1 ! -name dotnet -exec rm -rf {} + # the SDK stays
	find src tests e2e -type d \( -name bin -o -name obj \) -prune -exec rm -rf {} +
	show "clean" "done"
}
