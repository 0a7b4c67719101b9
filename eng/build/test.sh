# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: runs the test projects.

# Tests that run for as long as one lets them have a verb of their own.
no_campaigns='Category!=Soak&Category!=Faults&Category!=Routing&Category!=Release&Category!=Pictures&Category!=Search&Category!=Long'
no_campaigns+='&Category!=Slips&Category!=Partitions'

# Each test matches exactly one of these. All end-to-end tests are Extended.
readonly short_tests='(Category!=Extended|Category=Short)' other_tests='Category=Extended&Category!=Short'

runner=() # what goes before the runner of tests

# use_memory DIRECTORY : the replicas of tests sync all the time, and a disk that compilers write to may take seconds for that. leave() ends it.
use_memory() {
	mkdir -p "$1"
	mountpoint -q "$1" || mount -t tmpfs -o size=8g,mode=755 galelb "$1" || echo "build.sh: $1 stays on disk; tests may be slower" >&2
}

# run_tests [OPTION...] PROJECT_DIRECTORY... : as tests/scripts/run.py, and adds to the totals
run_tests() {
	local counts=$root/.build/test-results/counts good bad ignored start
	mkdir -p "$(dirname "$counts")"
	rm -f "$counts"
	if ((EUID == 0)) && [[ -z ${GALE_WITHOUT_ROOT:-} && " $* " == *" e2e/GaleLb.E2E.Tests "* ]]; then
		echo $$ >"$e2e_mark"
		use_memory .build/e2e/lanes
	fi
	use_bpftool
	start=$(clocks)
	spawn "${runner[@]}" tests/scripts/run.py --verb "$verb" --counts "$counts" "$@" || die 1 "test: the run broke off"
	show "these tests" "$(time_since "$start")"
	read -r good bad ignored <"$counts"
	passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + ignored))
}

# named_projects NAME PROJECT_DIRECTORY... : those whose name contains NAME; without any, those that test a library with such a name
named_projects() {
	local library testers tester
	[[ -n $1 ]] || return 0
	printf '%s\n' "${@:2}" | awk -F/ -v name="${1,,}" 'index(tolower($NF), name) { print; found = 1 } END { exit !found }' && return
	while read -r library testers; do
		[[ $library != '#' && galelb.${library,,} == *"${1,,}"* ]] || continue
		for tester in $testers; do echo "tests/GaleLb.$tester.Tests"; done
	done <tests/scripts/tested-with.txt
}

# select_projects NAMES PROJECT_DIRECTORY... : sets selected to those of the words in NAMES, or to all if there is none
select_projects() {
	local name project wanted found known
	read -ra wanted <<<"$1"
	selected=()
	((${#wanted[@]})) || selected=("${@:2}")
	for name in "${wanted[@]}"; do
		mapfile -t found < <(named_projects "$name" "${@:2}")
		if ((${#found[@]} == 0)); then
			known=$({ printf '%s\n' "${@:2}" | cut -d. -f2 && grep -o '^[A-Z][A-Za-z]*' tests/scripts/tested-with.txt; } | sort | xargs)
			die 2 "$verb: no project's name contains $name; expected a part of: $known"
		fi
		for project in "${found[@]}"; do
			[[ " ${selected[*]} " == *" $project "* ]] || selected+=("$project")
		done
	done
}

verb_test() { # [NAME...] [--all | --rest] [--filter FILTER] [--shuffle]
	local names=() selected=() filter="$no_campaigns&Category!=Packages" programs=--for-tests options=() part=''
	while (($#)); do
		case $1 in
		--filter)
			[[ -n ${2:-} ]] || die 2 "test: --filter needs a part of a test's name, or an expression as for dotnet test --filter"
			filter="($2)&$no_campaigns" options=(--partial) programs=--quick
			[[ $2 != *Category=* ]] || filter=$2 programs=--unoptimized
			shift
			;;
		--all | --rest)
			[[ -z $part ]] || die 2 "test: takes only one of --all and --rest"
			part=${1#--}
			;;
		--shuffle)
			export GALE_SHUFFLE_SEED=${GALE_SHUFFLE_SEED:-$RANDOM}
			echo "GALE_SHUFFLE_SEED=$GALE_SHUFFLE_SEED"
			;;
		-*) die 2 "test: unknown option $1; --all, --rest, --filter and --shuffle are known" ;;
		*) names+=("$1") ;;
		esac
		shift
	done
	local selects=$((${#names[@]} + ${#options[@]}))
	if [[ -z $part ]] && ((!selects)); then
		test_short "$filter&$short_tests"
		return
	fi
	select_projects "${names[*]}" tests/*.Tests e2e/*.Tests
	if ((EUID == 0 && ${#names[@]} == 0)); then
		# In a process of its own: the shell ignores errors in all functions below a condition.
		if ! spawn ./build.sh deps; then
			[[ -z ${GALE_FULL:-} ]] || die 1 "test: GALE_FULL demands all tests, but not everything could be installed"
			echo "build.sh: not everything could be installed; tests that need it are skipped" >&2
		fi
	fi
	build_bpf
	if ((${#names[@]} == 0)); then
		build_tests
	elif [[ ${selected[*]} == *e2e/* && $filter == *Category=* ]]; then
		build_tests "${selected[@]}" bench/{cluster,raft,tables} # long tests start them
	else
		build_tests "${selected[@]}"
	fi
	# The packet tests have the check of gale-lb, and are built much sooner.
	local check=tests/GaleLb.Bpf.Tests/bin/Release/net10.0
	if ((EUID == 0)) && [[ src/GaleLb.DataPlane/Programs/HostRequirements.cs -nt $check/GaleLb.DataPlane.dll ]]; then
		build_tests tests/GaleLb.Bpf.Tests
	fi
	if ! may_forward dotnet "$check/GaleLb.Bpf.Tests.dll"; then
		export GALE_WITHOUT_ROOT=$obstacle
		programs=${programs/for-tests/quick}
	fi
	# A replica with a small flow table starts sooner. Long tests, native and e2e keep the default size.
	[[ $filter == *Category=* ]] || export GALE_FLOWS=16384
	if [[ $part == rest ]]; then filter="($filter)&$other_tests" options=(--partial); fi
	run_tests "${options[@]}" --filter "$filter" --first "e2e/GaleLb.E2E.Tests=./build.sh build $programs" "${selected[@]}"
	if [[ $part == all ]] && ((!selects)); then test_demo; fi
	totals
}

test_short() { # FILTER
	install_deps test
	build_all quick
	build_tests tests/*.Tests
	may_forward bin/gale-lb || export GALE_WITHOUT_ROOT=$obstacle
	run_tests --short --filter "$1" tests/*.Tests
	test_demo
	echo "sudo ./build.sh test --all adds the slow tests, more tests in network namespaces, and the end-to-end tests with native programs."
	totals
}

# Runs the demo as one test. Its own namespaces, files and port leave a running demo alone.
test_demo() {
	local label="the demo, with real processes" demo=(e2e/demo.sh --once)
	if [[ -n ${GALE_WITHOUT_ROOT:-} ]]; then label="the demo on loopback, without forwarding" demo+=(--loopback); fi
	if GALE_DEMO_PREFIX=${GALE_E2E_PREFIX}0- GALE_DEMO_DIRECTORY=.build/e2e GALE_DEMO_LISTEN=127.0.0.1:0 step "$label" demo "${demo[@]}"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
	fi
}

verb_native() {
	(($# == 0)) || die 2 "native: takes no arguments; single tests: sudo ./build.sh e2e FILTER"
	need_root native
	install_all
	build_all release
	may_forward bin/gale-lb || export GALE_WITHOUT_ROOT=$obstacle
	build_tests e2e/GaleLb.E2E.Tests
	run_tests --partial --filter 'Category=Packages|Category=Native' e2e/GaleLb.E2E.Tests
	totals
}

verb_check() {
	(($# == 0)) || die 2 "check: takes no arguments; single tests: ./build.sh test NAME --filter F"
	local project projects=()
	check_sources
	build_tests
	for project in tests/*.Tests; do
		# Packet programs need root.
		[[ $project == *.Bpf.Tests ]] || projects+=("$project")
	done
	GALE_WITHOUT_ROOT="$verb leaves them out" run_tests --filter "$no_campaigns" "${projects[@]}"
	totals
}

verb_coverage() { # [NAME...] [COMMIT]
	local word names=() options=() projects selected commit=""
	# The architecture tests run no code of src. They read it, and would refuse what coverlet adds.
	mapfile -t projects < <(printf '%s\n' tests/*.Tests | grep -v Architecture)
	for word; do
		if [[ -n $(named_projects "$word" "${projects[@]}") ]]; then
			names+=("$word") options+=(--name "$word")
		elif [[ -z $commit ]] && commit=$(git rev-parse --verify --quiet --end-of-options "$word^{commit}"); then
			options+=(--since "$commit")
		else
			die 2 "coverage: $word: expected a part of the name of a project in src, such as State, or one commit"
		fi
	done
	select_projects "${names[*]}" "${projects[@]}"
	build_bpf
	if ((${#names[@]})); then build_tests "${selected[@]}"; else build_tests; fi
	# An interrupted coverlet leaves changed assemblies behind. The next build replaces them.
	rm -f "$stamps/tests"
	spawn tests/scripts/conditions.py "${options[@]}" --filter "$no_campaigns" "${selected[@]}"
}

verb_mutants() {
	build_bpf
	step "what plants the mutants" build-mutants dotnet build tests/GaleLb.Mutants -c Release -v quiet
	spawn tests/scripts/mutants.py --filter "$no_campaigns" "$@"
}

# A test that fails here depends on the real clock.
verb_paused() { # [NAME...]
	local selected
	select_projects "$*" tests/*.Tests
	build_bpf
	if (($#)); then build_tests "${selected[@]}"; else build_tests; fi
	GALE_WITHOUT_ROOT="$verb leaves them out" run_tests --pause 3 --filter "$no_campaigns" "${selected[@]}"
	totals
}

verb_elsewhere() {
	need_root elsewhere
	(($#)) || die 2 "elsewhere: needs a command of build.sh, such as demo --once"
	spawn tests/scripts/elsewhere.sh "$@"
}

verb_nightly() { spawn tests/scripts/nightly.py "$@"; }
