# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: the demo, the long suites, fuzzers and benchmarks.

verb_slips() {
	need_root slips
	[[ $# -le 1 && ${1:-} =~ ^[[:alnum:]_.-]*$ ]] || die 2 "slips: FILTER is a part of the name of a slip or test, such as ipv6"
	build_all release
	build_tests e2e/GaleLb.E2E.Tests
	run_tests --partial --filter "FullyQualifiedName~.Slips.${1:+&DisplayName~$1}" e2e/GaleLb.E2E.Tests
	totals
}

verb_partitions() { # [VARIANT...] [SET...] [--lanes N] [--watch SECONDS] [--programs DIRECTORY] [--json FILE]
	local words=() json="" name results=.build/e2e/partitions
	while (($#)); do
		case $1 in
		--lanes | --watch)
			[[ ${2:-} =~ ^[1-9][0-9]{0,3}$ ]] || die 2 "partitions: $1 needs a whole number"
			if [[ $1 == --lanes ]]; then export GALE_E2E_LANES=$2; else export GALE_PARTITIONS_WATCH=$2; fi
			shift
			;;
		--programs)
			for name in gale-lb gale-node galectl; do
				[[ -n ${2:-} && -x $2/$name ]] || die 2 "partitions: --programs needs a directory that has $name"
			done
			export GALE_E2E_BIN=$2
			shift
			;;
		--json)
			[[ -n ${2:-} && ! -d $2 && -d $(dirname "$2") ]] || die 2 "partitions: --json needs a file in a directory that exists"
			json=$2
			shift
			;;
		-*) die 2 "partitions: unknown option $1; --lanes, --watch, --programs and --json are known" ;;
		*) words+=("$1") ;;
		esac
		shift
	done
	need_root partitions
	install_bird
	[[ -n ${GALE_E2E_BIN:-} ]] || build_all release
	build_tests e2e/GaleLb.E2E.Tests
	rm -rf "$results"
	echo "finished sets appear in $results/results.txt"
	GALE_PARTITIONS=${words[*]} GALE_HANG_TIMEOUT=${GALE_HANG_TIMEOUT:-600m} \
		run_tests --filter 'Category=Partitions' --partial e2e/GaleLb.E2E.Tests
	if [[ -f $results/results.json ]]; then
		cat "$results/results.txt"
		[[ -z $json ]] || cp "$results/results.json" "$json"
	fi
	totals
}

verb_soak() { # [MINUTES [SEED]] [--events all|N|KIND,...] [--release COMMIT]
	local numbers=() events="" release="" commit tree=""
	while (($#)); do
		case $1 in
		--events)
			[[ ${2:-} =~ ^[A-Za-z0-9]+(,[A-Za-z0-9]+)*$ ]] || die 2 "soak: --events needs all, or numbers or kinds of events such as 2,7,Flood"
			events=$2
			shift
			;;
		--release)
			[[ -n ${2:-} ]] || die 2 "soak: --release needs a commit"
			release=$2
			shift
			;;
		-*) die 2 "soak: unknown option $1; --events and --release are known" ;;
		*) numbers+=("$1") ;;
		esac
		shift
	done
	local minutes=${numbers[0]:-60} seed=${numbers[1]:-$((RANDOM * 1000))}
	[[ $minutes =~ ^[1-9][0-9]{0,4}$ && $seed =~ ^[0-9]{1,9}$ && -z ${numbers[2]:-} ]] || die 2 "soak: MINUTES and SEED are whole numbers"
	[[ -z $events || -n ${numbers[1]:-} ]] || die 2 "soak: --events needs MINUTES and the SEED of these events"
	need_root soak
	if [[ -z $release && ,${GALE_SOAK_WITHOUT:-}, == *,UpgradeReplicas,* ]]; then
		build_all release
	else
		build_with_release "${release:-$last_release}"
	fi
	build_tests e2e/GaleLb.E2E.Tests
	echo "the first seed is $seed; the timelines of finished seeds are in .build/e2e/soak"
	rm -rf .build/e2e/soak
	GALE_SOAK_MINUTES=$minutes GALE_SOAK_SEED=$seed GALE_SOAK_EVENTS=$events GALE_SOAK_RELEASE=$release GALE_RELEASE_BIN=${tree:+$tree/bin} \
		GALE_HANG_TIMEOUT=$((minutes + 10))m run_tests --partial --filter 'Category=Soak' e2e/GaleLb.E2E.Tests
	[[ ! -f .build/e2e/soak/summary.txt ]] || cat .build/e2e/soak/summary.txt
	totals
}

# build_with_release COMMIT : optimized builds of this tree and of that commit; sets the caller's commit and tree
build_with_release() {
	commit=$(git rev-parse --verify --quiet "$1^{commit}") || die 2 "$verb: there is no commit $1 in this clone"
	tree=$root/.build/release/$commit
	build_all release
	if [[ ! -x $tree/bin/galectl ]]; then
		rm -rf "$tree"
		git clone --quiet --no-checkout "$root" "$tree" && git -C "$tree" checkout --quiet "$commit"
		step "the release, ${commit:0:7}" release env -u CI "$tree/build.sh" build
	fi
}

# Builds another commit beside this one and runs both in one cluster.
verb_upgrade() {
	need_root upgrade
	local commit tree
	build_with_release "${1:-$last_release}"
	build_tests
	export GALE_RELEASE_BIN=$tree/bin
	if [[ $commit == "$last_release"* ]]; then
		install_promtool
		run_tests --partial --filter 'Category=Release' e2e/GaleLb.E2E.Tests
		# Several clusters of this size would lose their leases to each other's load.
		GALE_E2E_LANES=1 GALE_E2E_REPLICAS=5 run_tests --partial --filter 'Category=Release&Replicas!=3' e2e/GaleLb.E2E.Tests
		install_deps suites
		if step "the files of that release's guides" upgrade-guides e2e/guides/run.sh --release "$tree"; then
			passed=$((passed + 1))
		else
			failed=$((failed + 1))
		fi
	else
		# Older releases lack the keys that the other cases set.
		run_tests --partial --filter 'FullyQualifiedName~.Upgrades.ReleaseTests.' e2e/GaleLb.E2E.Tests
	fi
	totals
}

verb_e2e() {
	if [[ ${1:-} == --hosts ]]; then
		e2e_hosts "${@:2}"
		return
	fi
	(($# <= 1)) || die 2 "e2e: takes one FILTER; join several as '$1|$2'"
	need_root e2e
	build_all release
	build_tests
	if [[ ${1:-} =~ Search|Faults|DuringEachFault ]]; then
		export GALE_E2E_FAULT_SEED=${GALE_E2E_FAULT_SEED:-$RANDOM}
		echo "GALE_E2E_FAULT_SEED=$GALE_E2E_FAULT_SEED"
	fi
	if (($#)); then run_tests --partial --filter "$1" e2e/GaleLb.E2E.Tests; else run_tests --filter "$no_campaigns" e2e/GaleLb.E2E.Tests; fi
	totals
}

# has_built lb|node : whether the last host of a kind runs the package of this commit, made there
has_built() {
	local version
	version=$(e2e/hosts/systemd.sh in "$1-2" dpkg-query -W -f '${Version}' "gale-$1") || return
	echo "$version"
	[[ $version == *".$(git log -1 --format=%h).host" ]]
}

# e2e_hosts systemd|INVENTORY [--keep] [-K] [--source | FILTER]
e2e_hosts() {
	local where=${1:-} keep=false ask=false source=false options=() play=() inventory=() suite=e2e/hosts/GaleLb.Hosts.Tests prefix=${GALE_HOSTS_PREFIX:-galehosts-} playbook password
	shift || true
	while [[ ${1:-} == -* ]]; do
		case $1 in
		--keep) keep=true ;;
		--source) source=true ;;
		-K | --ask-become-pass) ask=true ;;
		*) die 2 "e2e: unknown option $1; --keep, --source and -K are known" ;;
		esac
		shift
	done
	if (($#)); then options=(--partial --filter "$1"); fi
	[[ $where == systemd || -e $where ]] || die 2 "e2e: --hosts needs systemd or the path of an inventory, and ${where:-nothing} is neither"
	if $source; then
		[[ $where == systemd ]] || die 2 "e2e: --source is for --hosts systemd; an inventory of yours says gale_install_from itself"
		((!$#)) || die 2 "e2e: --source goes with no filter, it runs ServiceTests: upgrades are from packages to packages"
		[[ -z $(git status --porcelain) ]] || die 1 "e2e: --source builds the last commit, and git status shows changes that are not in it"
		options=(--partial --filter FullyQualifiedName~ServiceTests)
	fi
	private=$(mktemp -d) # for its owner alone
	if [[ $where == systemd ]]; then
		need_root "e2e --hosts systemd"
		install_deps hosts
		play=(e2e/hosts/systemd.sh play) inventory=(e2e/hosts/systemd.sh inventory)
	else
		command -v ansible-playbook >/dev/null || die 1 "e2e: --hosts needs ansible-playbook here: apt-get install ansible-core"
		# Machines made for this have keys that nobody knows yet, and ssh's question would wait for a terminal that a step does not have.
		export ANSIBLE_HOST_KEY_CHECKING=${ANSIBLE_HOST_KEY_CHECKING:-False}
		play=(ansible-playbook -i "$where" -e @e2e/hosts/settings.yml) inventory=(ansible-inventory -i "$where" --playbook-dir ansible/playbooks --list)
		if $ask; then
			[[ -t 0 ]] || die 2 "e2e: -K asks at a terminal, and there is none"
			read -rsp "Password of sudo on the hosts: " password && echo
			printf '%s\n' "$password" >"$private/password"
			play+=(--become-password-file "$private/password")
			export GALE_E2E_BECOME_PASSWORD_FILE=$private/password
		fi
	fi
	build_all release
	rm -rf .build/packages .build/packages-next
	step "packages" package eng/package/build.sh -z 0 bin .build/packages
	step "packages of a next version" package-next eng/package/build.sh -z 0 -s next bin .build/packages-next
	step "tests" build-hosts dotnet build "$suite" -c Release -v quiet
	if [[ $where == systemd ]]; then
		$keep || hosts_up=true
		step "hosts" hosts-up e2e/hosts/systemd.sh up
		export GALE_E2E_HOSTS=ansible/e2e-hosts.ini:.build/hosts/inventory.ini GALE_E2E_SSH_KEY=$root/.build/hosts/key \
			GALE_E2E_CONTROL=$root/e2e/hosts/systemd.sh GALE_E2E_NEXT=/repository/.build/packages-next GALE_E2E_MDNS_ADDRESS=10.97.2.100
		runner=(nsenter "--net=/run/netns/${prefix}control")
	else
		export GALE_E2E_HOSTS=$where GALE_E2E_NEXT=$root/.build/packages-next
	fi
	# What it says may have secrets of yours in it, decrypted.
	export GALE_E2E_INVENTORY=$private/inventory.json
	"${inventory[@]}" >"$GALE_E2E_INVENTORY" || die 1 "e2e: ansible-inventory cannot read $where"
	for playbook in e2e lb node; do
		step "playbook $playbook.yml" "hosts-$playbook" "${play[@]}" "ansible/playbooks/$playbook.yml"
	done
	if $source; then
		step "lb-2 and node-2 reach what they build with" hosts-network e2e/hosts/systemd.sh network lb-2 node-2
		for playbook in lb node; do
			step "playbook $playbook.yml from source on $playbook-2" "hosts-source-$playbook" \
				"${play[@]}" "ansible/playbooks/$playbook.yml" --limit "$playbook-2.local" -e @.build/hosts/source.yml
			step "$playbook-2 has what it built" "hosts-built-$playbook" has_built "$playbook"
		done
	fi
	# One test runs thirteen playbooks.
	GALE_HANG_TIMEOUT=25m run_tests "${options[@]}" "$suite"
	totals
}

# kernels [--interfaces | --compilers | --arm64] [VERSION...] : e2e/kernels/run.sh tells what it finds, with totals as here.
verb_kernels() {
	need_root kernels
	if [[ ${1:-} == --compilers ]]; then build_bpf; else build_all release; fi
	if [[ ${1:-} == --arm64 ]]; then
		[[ $own_architecture == amd64 ]] || die 2 "kernels: --arm64 is for x86-64 machines; here, run: sudo ./build.sh test"
		select_architecture arm64
		build_all release
		step "packet tests" build-kernels dotnet publish tests/GaleLb.Bpf.Tests -c Release -r "$rid" --self-contained -v quiet \
			-o .build/arm64/tests -p:IsPublishable=true -p:UseAppHost=true "${cross_options[@]}"
	else
		step "packet tests" build-kernels dotnet build tests/GaleLb.Bpf.Tests -c Release -v quiet
	fi
	spawn e2e/kernels/run.sh "$@"
}

verb_demo() {
	local once=() demo=(e2e/demo.sh)
	while (($#)); do
		case $1 in
		--once) once=(--once) ;;
		--kubernetes) demo=(e2e/kubernetes/run.sh demo) ;;
		*) die 2 "demo: unknown argument $1; --once and --kubernetes are known" ;;
		esac
		shift
	done
	if [[ ${demo[0]} == e2e/kubernetes/* ]]; then
		need_root "demo --kubernetes"
		install_deps suites
	else
		install_deps demo
	fi
	build_all quick
	if ! may_forward bin/gale-lb; then
		[[ ${demo[0]} == e2e/demo.sh ]] || die 1 "demo: --kubernetes needs network namespaces and BPF, but $obstacle"
		echo "  The demo runs on loopback and forwards no packets, because $obstacle."
		demo+=(--loopback)
	fi
	if [[ ${demo[0]} == e2e/kubernetes/* ]]; then publish quick gale-kube; fi
	spawn "${demo[@]}" "${once[@]}"
}

verb_guides() {
	need_root guides
	install_deps suites
	spawn e2e/guides/run.sh --unpack "$@" # rejects wrong arguments before the build
	build_all release
	spawn e2e/guides/run.sh "$@"
}

verb_kubernetes() {
	if [[ " $* " != *" --list "* ]]; then
		e2e/kubernetes/run.sh test --list "$@" >/dev/null # rejects wrong arguments before the build
		need_root kubernetes
		install_deps suites
		install_bird
		build_all release
	fi
	use_bpftool
	spawn e2e/kubernetes/run.sh test "$@"
}

verb_sim() {
	step "simulator" build-sim dotnet build tests/GaleLb.Simulation.Tests -c Release -v quiet
	# Whoever repeats a run needs the code it ran: a seed means nothing without it.
	GALE_COMMIT=$(git describe --always --dirty 2>/dev/null || true) \
		spawn dotnet tests/GaleLb.Simulation.Tests/bin/Release/net10.0/GaleLb.Simulation.Tests.dll "$@"
}

# A benchmark NAME is bench/NAME/run.sh, a fuzzer NAME is tests/fuzz/NAME.sh; each takes the rest of the arguments.
run_named() { # VERB PATTERN NAME ARGUMENTS...
	local verb=$1 pattern=$2 name=${3:-} names
	local path=${pattern/\*/"$name"}
	if [[ -z $name || $name == */* || ! -x $path ]]; then
		names=$(compgen -G "$pattern" | sed -E 's#^(bench|tests/fuzz)/##; s#(/run)?\.sh$##' | paste -sd' ' || true)
		die 2 "$verb: ${name:+there is no $verb $name; }names: ${names:-none yet}"
	fi
	shift 3
	if [[ " $* " == *" --help "* || " $* " == *" -h "* ]]; then
		sed -n '2,${/^#/!q;s/^# \{0,1\}//p}' "$path"
		return
	fi
	if [[ $path == bench/release/* ]]; then
		bench_release "$@"
		return
	fi
	# Fuzzers build what they run, the chart runs nothing, and --programs names another build.
	if [[ $verb == bench && $name != chart && " $* " != *" --programs"[\ =]* ]]; then build_all release; fi
	spawn "$path" "$@"
}
bench_release() {
	local commit tree=''
	commit=$(bench/release/run.sh --print-commit "$last_release" "$@") # rejects wrong arguments before the build
	need_root "bench release"
	if [[ -z $commit ]]; then
		build_all release
	else
		build_with_release "$commit"
		# A cache may have kept only bin. The packet programs are measured from their sources.
		[[ -d $tree/bpf ]] || git archive "$commit" bpf bench/packets | tar -x -C "$tree"
	fi
	spawn bench/release/run.sh ${tree:+--built "$tree"} "$@"
}
verb_bench() { run_named bench 'bench/*/run.sh' "$@"; }
verb_fuzz() { run_named fuzz 'tests/fuzz/*.sh' "$@"; }
