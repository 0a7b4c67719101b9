#!/usr/bin/env bash
# build.sh - everything one does with this repository. `./build.sh help` lists the verbs; docs/HACKING.md explains them.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$root"

logs=$root/.build/logs
stamps=$root/.build/stamps
rid=linux-x64
readonly last_release=b167706e
# Another prefix lets a second clone run beside this one.
export GALE_DEMO_PREFIX=${GALE_DEMO_PREFIX:-galedemo-} GALE_E2E_PREFIX=${GALE_E2E_PREFIX:-galee2e-}
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false

usage() {
	cat <<'USAGE'
usage: ./build.sh VERB [arguments]
  deps [--build]                install what is missing (Debian 12 or newer, Ubuntu 24.04 or newer; needs root); --build: without what
                                only tests and the demo need
  build [--unoptimized]         the BPF programs, bin/gale-lb, bin/gale-node, bin/gale-kube, bin/galectl; --unoptimized: sooner, as
                                test uses them
  package [--check] [--suffix S] [--rpm] [--image]
                                Debian packages and a tarball in .build/packages; --check: as lintian and others see them;
                                --rpm: RPM packages too; --image: an OCI image too, without a registry
  check                         before a commit: build, formatting, linters, and the unit tests that need no root
  test [NAME...] [--filter F]   every test and check, or the tests of the projects whose name contains a NAME; e2e needs root.
                                --filter: only tests whose full name contains F, or any expression of dotnet test --filter
  coverage [NAME...] [COMMIT]   the conditions in src that no unit test takes both ways; with NAME, those of one project and its own
                                tests; with COMMIT, only those changed since
  mutants [NAME...] [--seed S] [--count N]
                                plants a random sample of small faults, in the files whose path contains a NAME, and lists those that
                                no unit test notices
  paused [NAME...]              the tests that need no root, while their processes are stopped for 3 s at random moments
  nightly [--list] [--part K/N] [TEXT...]
                                every command of CONTRIBUTING.md, or those that contain a TEXT; logs stay in .build/nightly; needs root
  demo [--once]                 three replicas, three nodes and a client in network namespaces; needs root
  demo --kubernetes [--once]    a Service of a real cluster, through a rolling update and a failover; needs root
  e2e [FILTER]                  the tests against real processes; needs root
  e2e --hosts systemd|INVENTORY [--keep] [-K] [--source | FILTER]
                                the tests of what the playbooks install, on hosts made on this machine (root) or your own;
                                --source: two of them build what they run; -K: ask for the password of sudo there
  kernels [VERSION...]          other kernels, booted by QEMU: programs load, packet cases pass, requests are forwarded; needs root
  kernels --interfaces[=PUBLIC:PRIVATE,...] [VERSION...]
                                bulk traffic over bridges, macvlan, VLANs, bonds and cards on either side, by default in 6.12
  kernels --compilers [VERSION...]
                                the packet programs of clang 18 to 22 load, by default in 5.10 and 6.1; gets the compilers itself
  bench NAME [--quick] [--json FILE]
                                a benchmark; --quick: only to see that it works
  bench release [COMMIT]        fails if packets, traffic or writes are clearly slower than in the last release, or in COMMIT; needs root
  guides [NAME...] [--config FILE | --import]
                                the files of configs/examples with real servers, beside HAProxy; gets its packages itself; needs root.
                                --config: another lb.toml for one guide
  kubernetes [NAME|NUMBER...] [--proxy-mode iptables] [--list]
                                Services of type LoadBalancer on real clusters; gets its programs itself; needs root
  sim [--seeds N] [--seed S]    the deterministic simulator of address leases; sim --help lists all options
  slips [FILTER]                mistakes in networks, firewalls, servers and files, each of which must be named or harmless; needs root
  soak [MINUTES] [SEED]         random failures in one cluster and random valid changes in another, under open connections; needs root
  upgrade [COMMIT]              rolling upgrades under load from the last release, or from COMMIT, which it builds; needs root
  fuzz packets [--packets N] [--seed S] [--hook xdp|tc]
                                damaged packets through the packet programs; needs root
  fuzz consensus [--seeds N] [--seed S] [--prove-plants]
                                replicas on the consensus engine under random faults of network, machines and disks
  fmt [--check]                 format C# and C, or only say what is not formatted
  clean                         remove what was built, and namespaces and pins that a killed run left behind
USAGE
}

die() { # STATUS MESSAGE...
	local status=$1
	shift
	printf 'build.sh: %s\n' "$*" >&2
	exit "$status"
}

need_root() { ((EUID == 0)) || die 1 "$1 needs root: sudo ./build.sh $1"; }

# What root makes in someone's clone belongs to whoever called sudo.
hand_back() {
	if ((EUID == 0)) && [[ -n ${SUDO_UID:-} && $SUDO_UID != 0 && $(stat -c %u "$root") == "$SUDO_UID" ]]; then
		find "$root" -xdev -user 0 -exec chown -h "$SUDO_UID:${SUDO_GID:-$SUDO_UID}" {} + || true
	fi
}

# File systems that tests stall and fill; a process waiting for a stalled one cannot be ended, so that this comes first.
release_disks() {
	local mounted
	while read -r _ mounted _; do
		[[ $mounted == "$root"/.build/e2e/* ]] || continue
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

milliseconds() { echo $((${EPOCHREALTIME/./} / 1000)); }
seconds_since() { # MILLISECONDS
	local elapsed=$(($(milliseconds) - $1))
	printf '%d.%d s' $((elapsed / 1000)) $((elapsed % 1000 / 100))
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

# step LABEL LOG COMMAND... : one line a step; the command's output goes to the log, its end to the screen if it fails.
step() {
	local label=$1 log=$logs/$2.log start status=0
	shift 2
	mkdir -p "$logs"
	start=$(milliseconds)
	# The compilers of .NET run too briefly to gain from code that is optimized by its profile.
	DOTNET_TieredPGO=0 spawn "$@" >"$log" 2>&1 </dev/null || status=$?
	if ((status != 0)); then
		show "$label" "FAILED after $(seconds_since "$start")"
		tail -n 40 "$log" >&2
		echo "build.sh: the whole output is in ${log#"$root"/}" >&2
		return "$status"
	fi
	show "$label" "$(seconds_since "$start")"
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

# ---- deps -------------------------------------------------------------------------------------------------------------

readonly supported="Debian 12 or newer and Ubuntu 24.04 or newer"

distribution() { # prints "debian 12"; anything not supported ends here, before a change is made
	local file=${GALE_OS_RELEASE:-/etc/os-release} id version
	[[ -r $file ]] || die 2 "deps: cannot read $file; supported are $supported"
	# shellcheck source=/dev/null
	id=$(. "$file" && echo "${ID:-}")
	# shellcheck source=/dev/null
	version=$(. "$file" && echo "${VERSION_ID:-}")
	case $id in
	debian) [[ $version =~ ^[0-9]+$ ]] && ((version >= 12)) && echo "debian $version" && return ;;
	ubuntu) [[ $version =~ ^([0-9]+)\.([0-9]+)$ ]] && ((BASH_REMATCH[1] * 100 + 10#${BASH_REMATCH[2]} >= 2404)) &&
		echo "ubuntu $version" && return ;;
	esac
	die 2 "deps: this is ${id:-unknown} ${version:-without a version}; supported are $supported (nothing was installed)"
}

is_installed() { [[ $(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null) == installed ]]; }
# Not by a pipe into grep -q: it ends at the first match, and whoever still writes then fails the pipeline.
has_candidate() { [[ $(apt-cache policy "$1" 2>/dev/null) == *'Candidate: '[!\(]* ]]; }
lists_are_fresh=false
first_candidate() { # PACKAGE... : the first that the distribution has; the first of all while an image's lists may be empty
	local package
	for package; do has_candidate "$package" && echo "$package" && return; done
	$lists_are_fresh || { echo "$1" && return; }
	die 1 "deps: this distribution has none of: $*"
}

# The distribution's compiler. CLANG applies only to the packet programs.
installed_clang() { CLANG='' bpf/clang.sh; }

has_dotnet() { [[ $'\n'$(dotnet --list-sdks 2>/dev/null) == *$'\n'[1-9][0-9].* ]]; }

readonly build_packages=(libbpf-dev libelf-dev zlib1g-dev curl ca-certificates)
readonly test_packages=(iproute2 ethtool iputils-ping nftables tcpdump procps util-linux mount e2fsprogs python3 python3-grpcio python3-protobuf
	python3-scapy protobuf-compiler jq zsh ansible-core xz-utils rpm cpio)
# Another version may format otherwise. Debian 12 and 13 and Ubuntu 24.04 package this one.
readonly clang_format=clang-format-19

missing_packages() { # build|demo|test : each needs what the one before needs, and more
	local package clang version wanted=("${build_packages[@]}")
	[[ $1 == build ]] || wanted+=("${test_packages[@]}")
	for package in "${wanted[@]}"; do is_installed "$package" || echo "$package"; done
	if [[ $1 == test ]]; then
		for package in shellcheck yamllint ansible-lint flake8 mypy; do is_installed "$package" || echo "$package"; done
		command -v npm >/dev/null || echo npm
		# Where a distribution lacks this version, `test` skips the formatting of C.
		is_installed "$clang_format" || ! has_candidate "$clang_format" || echo "$clang_format"
		# The smallest browser for tests of the dashboard (100 MB). Without one they are skipped.
		command -v chromium-headless-shell chromium google-chrome >/dev/null || ! has_candidate chromium-headless-shell || echo chromium-headless-shell
	fi
	[[ $1 == build ]] || command -v bpftool >/dev/null || PATH=$PATH:/usr/sbin:/sbin command -v bpftool >/dev/null ||
		first_candidate bpftool linux-tools-generic
	if ! clang=$(installed_clang 2>/dev/null); then
		first_candidate clang-19 clang-18 clang
		first_candidate llvm-19 llvm-18 llvm
		return
	fi
	version=$("$clang" -dumpversion | cut -d. -f1)
	command -v "llvm-strip-$version" llvm-strip >/dev/null || first_candidate "llvm-$version" llvm
}

apt_install() { DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@"; }

# The vendor's own script, as its page for Debian describes it; another address, of a mirror say, by the environment.
readonly dotnet_script=${DOTNET_INSTALL_SCRIPT:-https://dot.net/v1/dotnet-install.sh} dotnet_home=/usr/local/share/dotnet

install_dotnet() { # ID VERSION
	local script=$root/.build/dotnet-install.sh libraries
	if has_candidate dotnet-sdk-10.0; then
		step ".NET SDK 10 from the distribution" deps-dotnet apt_install dotnet-sdk-10.0
		return
	fi
	echo "  $1 $2 does not package the .NET SDK: $dotnet_script puts it into $dotnet_home, /usr/local/bin/dotnet refers to it"
	mapfile -t libraries < <(apt-cache pkgnames libicu | grep -E '^libicu[0-9]+$')
	step "what the .NET SDK needs" deps-dotnet-libraries apt_install libssl3 libstdc++6 tzdata "${libraries[@]}"
	step "the vendor's script" deps-dotnet-script curl -fsSL --retry 3 -o "$script" "$dotnet_script"
	step ".NET SDK 10 from its vendor" deps-dotnet bash "$script" --channel 10.0 --install-dir "$dotnet_home"
	ln -sfn "$dotnet_home/dotnet" /usr/local/bin/dotnet
	has_dotnet || die 1 "deps: $dotnet_script ran, but there is no .NET 10 SDK in $dotnet_home; its output is in .build/logs/deps-dotnet.log"
}

# What checks the OpenAPI document and the dashboard's scripts, as its lock file pins it.
install_validator() {
	local now validator=$root/.build/openapi
	now=$(digest validator tests/openapi)
	is_fresh validator "$now" && return
	mkdir -p "$validator" && cp tests/openapi/* "$validator"
	step "checks of OpenAPI and JavaScript" deps-validator npm ci --prefix "$validator" --ignore-scripts --no-audit --no-fund
	mark_fresh validator "$now"
}

# unpack DIRECTORY PACKAGE PATTERN : files of a package that is not installed, because it would start a server
unpack() {
	cd "$1"
	apt-get download "$2"
	dpkg-deb --fsys-tarfile "$2"_*.deb | tar -x --wildcards --transform 's,.*/,,' "$3"
	rm "$2"_*.deb
}

# Tests the alert rules.
install_promtool() {
	local directory=$root/.build/promtool
	if [[ -x $directory/promtool ]] || command -v promtool >/dev/null || ! has_candidate prometheus; then return; fi
	mkdir -p "$directory"
	step "promtool" deps-promtool unpack "$directory" prometheus ./usr/bin/promtool
}

# Announces service addresses in tests. It needs a library that is seldom there.
install_bird() {
	local directory=$root/.build/bird library
	if [[ -x $directory/bird ]] || ! has_candidate bird2; then return; fi
	mkdir -p "$directory"
	library=$(apt-cache depends bird2 | sed -n 's/^ *Depends: \(libssh[^ ]*\)$/\1/p')
	if [[ -n $library ]]; then step "BIRD's library" deps-bird-library unpack "$directory" "$library" '*/libssh*.so*'; fi
	step "BIRD" deps-bird unpack "$directory" bird2 ./usr/sbin/bird
}

# The short case of the guides.
install_redis() {
	if [[ -d .build/bench/guide-redis ]] || ((EUID != 0)); then return; fi
	step "Redis" deps-redis e2e/guides/run.sh redis --unpack
}

install_all() {
	install_deps test
	install_validator
	install_promtool
	install_bird
	install_redis
}

verb_deps() {
	case $* in
	"") install_all ;;
	--build) install_deps build ;;
	*) die 2 "deps: unknown argument $*; --build is known" ;;
	esac
}

install_deps() { # build|demo|test
	local os wanted missing purpose=$1 option=""
	if [[ $purpose == build ]]; then option=" --build"; fi
	os=$(distribution) || exit $?
	wanted=$(missing_packages "$purpose") || exit $?
	if [[ -z $wanted ]] && has_dotnet; then
		show "dependencies" "all present"
		return
	fi
	has_dotnet || wanted+=" and the .NET 10 SDK"
	((EUID == 0)) || die 1 "deps: missing: ${wanted//$'\n'/ }; run: sudo ./build.sh deps$option"
	step "package lists" deps-update apt-get update
	lists_are_fresh=true
	wanted=$(missing_packages "$purpose") || exit $? # candidates may differ with fresh lists
	if [[ -n $wanted ]]; then
		mapfile -t missing <<<"$wanted"
		step "install ${#missing[@]} packages" deps-install apt_install "${missing[@]}"
	fi
	# shellcheck disable=SC2086 # two words: id and version
	has_dotnet || install_dotnet $os
}

# ---- build ------------------------------------------------------------------------------------------------------------

readonly shared_inputs=(Directory.Build.props Directory.Packages.props .editorconfig)

build_bpf() {
	[[ -x bpf/build.sh ]] || return 0
	local now source all=true
	now=$(digest "bpf ${CLANG:-}" bpf)
	for source in bpf/*.bpf.c; do [[ -f .build/bpf/$(basename "$source" .c).o ]] || all=false; done
	"$all" && is_fresh bpf "$now" && return
	step "BPF programs" bpf bpf/build.sh
	mark_fresh bpf "$now"
}

# publish PROJECT BINARY KIND : KIND is release, unoptimized (native code that is compiled sooner, for tests), or quick (no native code,
# for the demo: starts more slowly and is larger)
publish() {
	# Analyzers run when tests are built.
	local project=$1 binary=$2 kind=$3 inputs now out=$root/.build/publish/$2 options=(-p:RunAnalyzers=false) linker
	mapfile -t inputs < <(closure "$project")
	inputs+=("${shared_inputs[@]}" src/Executable.props src/Executable proto)
	if [[ -d bpf ]]; then inputs+=(bpf); fi
	now=$(digest "$binary $kind${CLANG:-}" "${inputs[@]}")
	[[ -x bin/$binary ]] && is_fresh "$binary" "$now" && return
	if [[ $kind != release ]]; then
		# A better kind will do.
		[[ -x bin/$binary ]] && is_fresh "$binary" "$(digest "$binary release${CLANG:-}" "${inputs[@]}")" && return
		[[ -x bin/$binary ]] && is_fresh "$binary" "$(digest "$binary unoptimized${CLANG:-}" "${inputs[@]}")" && return
		out+=-$kind
	fi
	if [[ $kind == unoptimized ]]; then options+=(-p:OptimizeNative=false -p:NativeDebugSymbols=false); fi
	linker=$(installed_clang)
	if [[ $kind == quick ]]; then
		# Restored as for a release, since lock files name what that needs.
		step "packages of $binary" "restore-$binary" dotnet restore "$project" -r "$rid" -v quiet
		options+=(--no-restore -p:PublishTrimmed=false)
	fi
	step "bin/$binary" "publish-$binary" \
		dotnet publish "$project" -c Release -r "$rid" -o "$out" -v quiet "-p:CppCompilerAndLinker=$linker" "${options[@]}"
	mkdir -p bin
	# Renamed into place: a running gale-lb keeps the file it was started from.
	cp "$out/$binary" "bin/.$binary.new"
	mv "bin/.$binary.new" "bin/$binary"
	mark_fresh "$binary" "$now"
}

verb_build() {
	case $* in
	"") build_all release ;;
	--unoptimized) build_all unoptimized ;;
	*) die 2 "build: unknown argument $*; --unoptimized is known" ;;
	esac
}

build_all() { # KIND, as for publish
	has_dotnet || die 1 "the .NET 10 SDK is missing; run: sudo ./build.sh deps"
	build_bpf
	publish src/GaleLb.LoadBalancer gale-lb "$1"
	publish src/GaleLb.Node gale-node "$1"
	publish src/GaleLb.Cli galectl "$1"
	case $1 in
	release) publish src/GaleLb.Kube gale-kube release ;;
	unoptimized) publish src/GaleLb.Kube gale-kube quick ;; # only the tests of packages run it, and the plain demo does not
	esac
	show "build" "up to date"
}

build_tests() { # [PROJECT_DIRECTORY...] : those, or all
	local project now inputs=(src proto tests e2e bench GaleLb.sln "${shared_inputs[@]}")
	if [[ -d bpf ]]; then inputs+=(bpf); fi
	now=$(digest tests "${inputs[@]}")
	is_fresh tests "$now" && return
	if (($#)); then
		for project; do step "build $(basename "$project")" build dotnet build "$project" -c Release -v quiet; done
		return
	fi
	step "all projects and tests" build dotnet build GaleLb.sln -c Release -v quiet
	mark_fresh tests "$now"
}

# ---- test -------------------------------------------------------------------------------------------------------------

passed=0 failed=0 skipped=0
runner=() # what goes before the runner of tests

# use_memory DIRECTORY : the replicas of tests sync all the time, and a disk that compilers write to may take seconds for that. leave() ends it.
use_memory() {
	mkdir -p "$1"
	mountpoint -q "$1" || mount -t tmpfs -o size=8g,mode=755 galelb "$1" || echo "build.sh: $1 stays on disk; tests may be slower" >&2
}

# run_tests [OPTION...] PROJECT_DIRECTORY... : as tests/run.py, and adds to the totals
run_tests() {
	local counts=$root/.build/test-results/counts good bad ignored
	mkdir -p "$(dirname "$counts")"
	rm -f "$counts"
	if ((EUID == 0)) && [[ " $* " == *" e2e/GaleLb.E2E.Tests "* ]]; then
		echo $$ >"$e2e_mark"
		# The log of a soak stays.
		[[ " $* " == *Category=Soak* ]] || use_memory .build/e2e/lanes
	fi
	spawn "${runner[@]}" tests/run.py --counts "$counts" "$@" || die 1 "test: the run broke off"
	read -r good bad ignored <"$counts"
	passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + ignored))
}

totals() {
	if ((passed + failed + skipped == 0)); then
		echo "build.sh: no test matches" >&2
		failed=1
	fi
	echo "$passed passed, $failed failed, $skipped skipped"
	((failed == 0))
}

# named_projects NAMES PROJECT_DIRECTORY... : those whose name contains one of the words in NAMES; all if there is none
named_projects() {
	local project name wanted names
	read -ra names <<<"${1,,}"
	for project in "${@:2}"; do
		name=${project##*/}
		for wanted in "${names[@]:-}"; do
			[[ ${name,,} == *"$wanted"* ]] && echo "$project" && break
		done
	done
	return 0
}

verb_test() { # [NAME...] [--filter FILTER]
	local names=() selected=() filter=$no_campaigns options=()
	while (($#)); do
		case $1 in
		--filter)
			[[ -n ${2:-} ]] || die 2 "test: --filter needs a part of a test's name, or an expression as for dotnet test --filter"
			filter="($2)&$no_campaigns" options=(--partial)
			[[ $2 != *Category=* ]] || filter=$2
			shift
			;;
		-*) die 2 "test: unknown option $1; --filter is known" ;;
		*) names+=("$1") ;;
		esac
		shift
	done
	mapfile -t selected < <(named_projects "${names[*]}" tests/*.Tests e2e/*.Tests)
	((${#selected[@]})) || die 2 "test: no test project's name contains: ${names[*]}"
	if ((EUID == 0 && ${#names[@]} == 0)); then
		(install_all) || echo "build.sh: not everything could be installed; tests that need it are skipped" >&2
	fi
	build_bpf
	if ((${#names[@]} == 0)); then
		build_tests
		((${#options[@]})) || check_sources
	elif [[ ${selected[*]} == *e2e/* ]]; then
		build_tests "${selected[@]}" bench/{cluster,raft,tables} # those tests start them
	else
		build_tests "${selected[@]}"
	fi
	run_tests "${options[@]}" --filter "$filter" --first 'e2e/GaleLb.E2E.Tests=./build.sh build --unoptimized' "${selected[@]}"
	totals
}

# check_sources : formatting, linters and the tests in bench/tests, each counted as a test
check_sources() {
	check_files "$clang_format" "formatting of C" .clang-format check_c source_files '*.c' '*.h'
	check_files dotnet "formatting of C#" .editorconfig check_cs source_files '*.cs'
	check_files shellcheck "shell scripts" .shellcheckrc shellcheck shell_scripts
	check_files mypy "Python" e2e/setup.cfg check_python source_files '*.py'
	check_files python3 "statistics of benchmarks" bench/release/run.sh check_benchmarks find bench -name '*.py'
	check_files ansible-playbook "playbooks" ansible/.yamllint check_playbooks playbooks
}
# check_files TOOL LABEL RULES CHECK LIST... : CHECK gets the files that LIST prints, if they have changed since they last passed
check_files() {
	local tool=$1 label=$2 rules=$3 stamp=$stamps/check-$1 file files=()
	if ! command -v "$tool" >/dev/null; then
		show "$label" "skipped: there is no $tool; sudo ./build.sh deps installs it where the distribution has it"
		skipped=$((skipped + 1))
		return
	fi
	while read -r file; do
		if [[ $file -nt $stamp || $rules -nt $stamp || $0 -nt $stamp ]]; then files+=("$file"); fi
	done < <("${@:5}")
	mkdir -p "$stamps" && touch "$stamp.new"
	if ((${#files[@]} == 0)) || step "$label" "check-$tool" "$4" "${files[@]}"; then
		mv "$stamp.new" "$stamp"
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
	fi
}
check_python() { # FILE... : the types of each suite as a whole, since its modules import each other
	local suite
	flake8 --config e2e/setup.cfg "$@" || return
	for suite in e2e/guides e2e/kubernetes; do
		MYPYPATH=$suite:e2e mypy --config-file e2e/setup.cfg --cache-dir ".build/mypy/$suite" "$suite" || return
	done
	mypy --config-file e2e/setup.cfg --cache-dir .build/mypy/tests tests/*.py
}
check_benchmarks() { PYTHONPATH=bench python3 -B -m unittest discover bench/tests; }
check_playbooks() { ansible/lint.sh; } # as a whole, since roles include each other
playbooks() { find ansible -type f; }
check_c() { "$clang_format" --dry-run -Werror "$@"; }
# White space and long lines alone, since the build itself fails by style and analyzers.
check_cs() { check_lengths "$@" && dotnet format whitespace . --folder --verify-no-changes --include "$@"; }
# Generated files, and texts between """, have lines of any length.
check_lengths() {
	awk -v most=140 '
		FNR == 1 { inside = 0; generated = /<auto-generated>/ }
		{ marks = gsub(/"""/, "&") }
		length > most && !marks && !inside && !generated { printf "%s:%d: %d characters, %d at most\n", FILENAME, FNR, length, most; bad = 1 }
		marks % 2 { inside = !inside }
		END { exit bad }' "$@"
}

verb_check() {
	(($# == 0)) || die 2 "check: takes no arguments; single tests: ./build.sh test NAME --filter F"
	local project projects=()
	build_bpf
	build_tests
	check_sources
	for project in tests/*.Tests; do
		# Packet programs need root.
		[[ $project == *.Bpf.Tests ]] || projects+=("$project")
	done
	GALE_WITHOUT_ROOT=1 run_tests --filter "$no_campaigns" "${projects[@]}"
	totals
}

verb_coverage() { # [NAME...] [COMMIT]
	local word names=() options=() selected commit=""
	for word; do
		if [[ -n $word && -n $(named_projects "$word" tests/*.Tests) ]]; then
			names+=("$word") options+=(--name "$word")
		elif [[ -z $commit ]] && commit=$(git rev-parse --verify --quiet --end-of-options "$word^{commit}"); then
			options+=(--since "$commit")
		else
			die 2 "coverage: $word: expected a part of a test project's name, such as State, or one commit"
		fi
	done
	# The architecture tests run no code of src. They read it, and would refuse what coverlet adds.
	mapfile -t selected < <(named_projects "${names[*]}" tests/*.Tests | grep -v Architecture)
	((${#selected[@]})) || die 2 "coverage: the architecture tests run no code of src"
	build_bpf
	if ((${#names[@]})); then build_tests "${selected[@]}"; else build_tests; fi
	# An interrupted coverlet leaves changed assemblies behind. The next build replaces them.
	rm -f "$stamps/tests"
	spawn tests/conditions.py "${options[@]}" --filter "$no_campaigns" "${selected[@]}"
}

verb_mutants() {
	build_bpf
	step "what plants the mutants" build-mutants dotnet build tests/GaleLb.Mutants -c Release -v quiet
	spawn tests/mutants.py --filter "$no_campaigns" "$@"
}

# A test that fails here depends on the real clock.
verb_paused() { # [NAME...]
	local selected
	mapfile -t selected < <(named_projects "$*" tests/*.Tests)
	((${#selected[@]})) || die 2 "paused: no test project's name contains: $*"
	build_bpf
	if (($#)); then build_tests "${selected[@]}"; else build_tests; fi
	GALE_WITHOUT_ROOT=1 run_tests --pause 3 --filter "$no_campaigns" "${selected[@]}"
	totals
}

verb_nightly() { spawn tests/nightly.py "$@"; }

# Tests that run for as long as one lets them have a verb of their own.
no_campaigns='Category!=Soak&Category!=Faults&Category!=Routing&Category!=Release&Category!=Pictures&Category!=Search&Category!=Long'
no_campaigns+='&Category!=Slips'

verb_slips() {
	need_root slips
	[[ $# -le 1 && ${1:-} =~ ^[[:alnum:]_.-]*$ ]] || die 2 "slips: FILTER is a part of the name of a slip or test, such as ipv6"
	build_all release
	build_tests e2e/GaleLb.E2E.Tests
	run_tests --partial --filter "FullyQualifiedName~.Slips.${1:+&DisplayName~$1}" e2e/GaleLb.E2E.Tests
	totals
}

verb_soak() {
	need_root soak
	local minutes=${1:-60} seed=${2:-1}
	[[ $minutes =~ ^[1-9][0-9]{0,4}$ && $seed =~ ^[0-9]{1,9}$ ]] || die 2 "soak: MINUTES and SEED are whole numbers"
	build_all release
	build_tests
	echo "the steps are logged in .build/e2e/lanes/*/{SoakedClusterFixture,ChangeFixture}/soak.log"
	GALE_SOAK_MINUTES=$minutes GALE_SOAK_SEED=$seed GALE_HANG_TIMEOUT=$((minutes + 10))m run_tests --partial --filter 'Category=Soak' e2e/GaleLb.E2E.Tests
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
		run_tests --partial --filter 'Category=Release' e2e/GaleLb.E2E.Tests
		# Several clusters of this size would lose their leases to each other's load.
		GALE_E2E_LANES=1 GALE_E2E_REPLICAS=5 run_tests --partial --filter 'Category=Release' e2e/GaleLb.E2E.Tests
	else
		# Older releases lack the keys that the other cases set.
		run_tests --partial --filter 'FullyQualifiedName~Tests.ReleaseTests' e2e/GaleLb.E2E.Tests
	fi
	totals
}

verb_e2e() {
	if [[ ${1:-} == --hosts ]]; then
		e2e_hosts "${@:2}"
		return
	fi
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
	step "packages" package configs/package/build.sh -z 0 bin .build/packages
	step "packages of a next version" package-next configs/package/build.sh -z 0 -s next bin .build/packages-next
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
	run_tests "${options[@]}" "$suite"
	totals
}

# kernels [--interfaces | --compilers] [VERSION...] : e2e/kernels/run.sh tells what it finds, with totals as here.
verb_kernels() {
	need_root kernels
	if [[ ${1:-} == --compilers ]]; then build_bpf; else build_all release; fi
	step "packet tests" build-kernels dotnet build tests/GaleLb.Bpf.Tests -c Release -v quiet
	spawn e2e/kernels/run.sh "$@"
}

# ---- package ----------------------------------------------------------------------------------------------------------

verb_package() {
	local check=false rpm=false image=false out=.build/packages options=()
	while (($#)); do
		case $1 in
		--check) check=true ;;
		--rpm) rpm=true ;;
		--image) image=true ;;
		--suffix)
			[[ -n ${2:-} ]] || die 2 "package: --suffix needs a text, which is appended to the version"
			options=(-s "$2")
			shift
			;;
		*) die 2 "package: unknown argument $1; --check, --suffix S, --rpm and --image are known" ;;
		esac
		shift
	done
	build_all release
	rm -rf "$out"
	step "packages" package configs/package/build.sh "${options[@]}" bin "$out"
	sed 's,^,    .build/packages/,' "$logs/package.log"
	if $rpm; then
		step "RPM packages" package-rpm configs/package/rpm.sh "$out"
		sed 's,^,    .build/packages/,' "$logs/package-rpm.log"
	fi
	if $image; then
		step "OCI image" package-image configs/package/image.sh bin "$out"
		sed 's,^,    .build/packages/,' "$logs/package-image.log"
	fi
	if $check; then spawn configs/package/check.sh "$out"; fi
}

# ---- the other verbs --------------------------------------------------------------------------------------------------

verb_demo() {
	local once=() demo=(e2e/demo.sh)
	while (($#)); do
		case $1 in
		--once) once=(--once) ;;
		--kubernetes) demo=(e2e/kubernetes/run.sh demo) ;;
		--consensus)
			[[ ${2:-} == builtin || ${2:-} == dotnext ]] || die 2 "demo: --consensus ${2:-}: builtin or dotnext expected"
			[[ $2 == dotnext ]] || echo "build.sh: demo: --consensus builtin has no effect: the only engine is dotnext" >&2
			shift
			;;
		*) die 2 "demo: unknown argument $1; --once, --kubernetes and --consensus are known" ;;
		esac
		shift
	done
	need_root demo
	install_deps demo
	build_all quick
	if [[ ${demo[0]} == e2e/kubernetes/* ]]; then publish src/GaleLb.Kube gale-kube quick; fi
	spawn "${demo[@]}" "${once[@]}"
}

verb_guides() {
	need_root guides
	install_deps demo
	spawn e2e/guides/run.sh --unpack "$@" # rejects wrong arguments before the build
	build_all release
	spawn e2e/guides/run.sh "$@"
}

verb_kubernetes() {
	if [[ " $* " != *" --list "* ]]; then
		e2e/kubernetes/run.sh test --list "$@" >/dev/null # rejects wrong arguments before the build
		need_root kubernetes
		install_deps demo
		build_all release
	fi
	spawn e2e/kubernetes/run.sh test "$@"
}

verb_sim() {
	step "simulator" build-sim dotnet build tests/GaleLb.State.Tests -c Release -v quiet
	# Whoever repeats a run needs the code it ran: a seed means nothing without it.
	GALE_COMMIT=$(git describe --always --dirty 2>/dev/null || true) \
		spawn dotnet tests/GaleLb.State.Tests/bin/Release/net10.0/GaleLb.State.Tests.dll "$@"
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
	if [[ $verb == bench ]]; then build_all release; fi # fuzzers build what they run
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

# source_files NAME... : the paths of files with such names, also of those that git does not know yet
source_files() {
	local name names=()
	for name; do names+=(-o -name "$name"); done
	find . \( -name '.?*' -o -name bin -o -name obj -o -name TestResults \) -prune -o -type f \( "${names[@]:1}" \) -print | sort
}

shell_scripts() { # by their extension or their first line
	{ source_files '*' && find .ci -type f; } | xargs -d '\n' \
		awk 'FNR == 1 && (FILENAME ~ /\.sh$/ || /^#!.*[\/ ](ba|da)?sh( |$)/) { print FILENAME } { nextfile }'
}

verb_fmt() {
	[[ $* == "" || $* == --check ]] || die 2 "fmt: unknown argument $1; only --check is known"
	command -v "$clang_format" >/dev/null || die 1 "fmt: $clang_format is missing; run: sudo ./build.sh deps"
	local c cs
	mapfile -t c < <(source_files '*.c' '*.h')
	mapfile -t cs < <(source_files '*.cs')
	if (($#)); then
		step "C" fmt-c check_c "${c[@]}"
		step "C#" fmt-cs check_cs "${cs[@]}"
	else
		step "C" fmt-c "$clang_format" -i "${c[@]}"
		step "C#" fmt-cs dotnet format GaleLb.sln
	fi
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
	elif compgen -G '/run/netns/gale*' >/dev/null; then
		echo "build.sh: namespaces of a killed run are still there; to remove them: sudo ./build.sh clean" >&2
	fi
	rm -rf .build bin
	find src tests e2e -type d \( -name bin -o -name obj \) -prune -exec rm -rf {} +
	show "clean" "done"
}

verb=${1:-help}
shift || true
if [[ ${1:-} == @(--help|-h) && $verb != sim ]]; then verb=help; fi # the simulator describes its own options
trap leave EXIT
trap 'interrupted 130' INT
trap 'interrupted 143' TERM
case $verb in
deps | build | package | check | test | coverage | mutants | paused | nightly | demo | e2e | kernels | bench | guides | kubernetes | sim | \
	slips | soak | upgrade | fuzz | fmt | clean)
	"verb_$verb" "$@"
	;;
help | -h | --help) usage ;;
*)
	usage >&2
	die 2 "unknown verb $verb"
	;;
esac
