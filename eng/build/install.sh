# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: installs the packages and tools.

has_apt() { apt-get --version &>/dev/null; }
# Not by a pipe into grep -q: it ends at the first match, and whoever still writes then fails the pipeline.
has_candidate() { [[ $(apt-cache policy "$1" 2>/dev/null) == *'Candidate: '[!\(]* ]]; }
first_candidate() { # PACKAGE... : the first that apt has, or else the first of all
	local package
	for package; do has_candidate "$package" && echo "$package" && return; done
	echo "$1"
}

# The distribution's compiler. CLANG applies only to the packet programs.
installed_clang() { CLANG='' bpf/clang.sh; }

has_dotnet() { # [PROGRAM] : whether it has an SDK that global.json accepts
	local dotnet=${1:-dotnet}
	[[ $'\n'$("$dotnet" --list-sdks 2>/dev/null) == *$'\n'10.0.* && $("$dotnet" --list-runtimes) == *'Microsoft.AspNetCore.App 10.'* ]]
}

# sudo takes an SDK in the user's home directory out of PATH.
users_dotnet() { echo "${DOTNET_ROOT:-$(getent passwd "${SUDO_UID:-$EUID}" | cut -d: -f6)/.dotnet}"; }

# Prefers the SDK in PATH, then the user's, and then the one that install_dotnet has put into this clone.
use_dotnet() {
	local directory
	for directory in "$(users_dotnet)" "$dotnet_home"; do
		if has_dotnet "$directory/dotnet" && ! has_dotnet; then export PATH=$directory:$PATH DOTNET_ROOT=$directory; fi
	done
}

# Ubuntu's bpftool is a script that fails without the tools of the running kernel. Those of any other kernel work too.
find_bpftool() {
	local tool
	for tool in "$(command -v bpftool)" /usr/sbin/bpftool /usr/lib/linux-tools/*/bpftool; do
		"$tool" version &>/dev/null && echo "$tool" && return
	done
	return 1
}

use_bpftool() {
	local tool
	if tool=$(find_bpftool) && [[ $tool != "$(command -v bpftool)" ]]; then PATH=${tool%/*}:$PATH; fi
}

# Another version may format otherwise. Debian 12 and 13 and Ubuntu 24.04 package this one.
readonly clang_format=clang-format-19

# Each entry is a tool as has_tool takes it, followed by its Debian package if that has another name.
readonly compile_tools=(clang awk:mawk bpf/bpf_helpers.h:libbpf-dev linux/bpf.h:linux-libc-dev libbpf.so.1:libbpf1 libicu curl
	ca-certificates)
readonly native_tools=(libelf.h:libelf-dev zlib.h:zlib1g-dev readelf:binutils xz:xz-utils)
readonly demo_tools=(jq python3)
readonly namespace_tools=(ip:iproute2 tc:iproute2 ethtool sysctl:procps nsenter:util-linux mount)
readonly suite_tools=(ping:iputils-ping nft:nftables bpftool tcpdump mkfs.ext4:e2fsprogs python3/grpc:python3-grpcio
	python3/google.protobuf:python3-protobuf python3/scapy:python3-scapy protoc:protobuf-compiler zsh ansible-playbook:ansible-core
	rpmbuild:rpm cpio git)
readonly lint_tools=(shellcheck yamllint ansible-lint flake8 mypy npm)

has_library() { [[ $(ldconfig -p 2>/dev/null) == *"$1"* ]]; }

has_tool() { # PROGRAM|HEADER|LIBRARY|python3/MODULE
	case $1 in
	clang) installed_clang ;;
	bpftool) find_bpftool ;;
	ca-certificates) command -v update-ca-certificates update-ca-trust ;;
	libicu) has_library libicuuc.so || (ulimit -c 0 && dotnet --version) ;; # the SDK needs it, unless it has its own
	python3) has_tool python3/asyncio ;;
	python3/*) /usr/bin/python3 -c "import importlib.util, sys; sys.exit(not importlib.util.find_spec('${1#*/}'))" ;;
	*.h) [[ -f /usr/include/$1 || -f /usr/local/include/$1 ]] ;;
	*.so.*) has_library "$1" ;;
	*) command -v "$1" ;;
	esac &>/dev/null
}

missing_tools() { # build|demo|test|suites|hosts|all
	local entry wanted=("${compile_tools[@]}")
	case $1 in
	build) wanted+=("${native_tools[@]}") ;;
	demo)
		wanted+=("${demo_tools[@]}")
		((EUID != 0)) || wanted+=("${namespace_tools[@]}")
		;;
	test)
		wanted+=("${demo_tools[@]}" xz:xz-utils)
		((EUID != 0)) || wanted+=("${namespace_tools[@]}" ping:iputils-ping)
		;;
	hosts) wanted+=("${native_tools[@]}" "${namespace_tools[@]}" debootstrap) ;;
	suites | all) wanted+=("${native_tools[@]}" "${demo_tools[@]}" "${namespace_tools[@]}" "${suite_tools[@]}") ;;
	esac
	if [[ $1 == all ]]; then
		wanted+=("${lint_tools[@]}")
		# Where a distribution lacks this version, `lint` skips the formatting of C.
		if has_candidate "$clang_format"; then wanted+=("$clang_format"); fi
		# The smallest browser for tests of the dashboard (100 MB). Without one they are skipped.
		command -v chromium google-chrome >/dev/null || ! has_candidate chromium-headless-shell || wanted+=(chromium-headless-shell)
	fi
	for entry in "${wanted[@]}"; do has_tool "${entry%:*}" || echo "$entry"; done
}

missing_packages() { # PURPOSE : as for missing_tools
	local entry
	for entry in $(missing_tools "$1"); do
		case $entry in
		clang) first_candidate clang-19 clang-18 clang ;;
		bpftool) first_candidate bpftool linux-tools-generic ;;
		libicu) apt-cache pkgnames libicu | sed -n '/^libicu[0-9][0-9]*$/p' ;;
		*) echo "${entry#*:}" ;;
		esac
	done | sort -u
}

describe_missing() { # PURPOSE : one indented line for each tool
	missing_tools "$1" | sed -E 's/^clang$/clang 18 or newer/; s/:(.*)/ (Debian has it in \1)/; s/^/    /'
	has_dotnet || echo "    the .NET SDK 10.0"
}

apt_install() { DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@"; }

# The vendor's own script, as its page for Debian describes it; another address, of a mirror say, by the environment.
readonly dotnet_script=${DOTNET_INSTALL_SCRIPT:-https://dot.net/v1/dotnet-install.sh} dotnet_home=$root/.build/dotnet
readonly dotnet_version=10.0.401

die_without_dotnet() {
	die 1 "deps: the .NET SDK could not be downloaded. Unpack dotnet-sdk-$dotnet_version-$rid.tar.gz of its vendor into" \
		"$(users_dotnet), and try again. Or set DOTNET_INSTALL_SCRIPT to another address of the script"
}

install_dotnet() {
	local script=$root/.build/dotnet-install.sh
	# The distribution's package could hide or replace another version that the user has.
	if ! command -v dotnet "$(users_dotnet)/dotnet" >/dev/null && has_candidate dotnet-sdk-10.0; then
		step ".NET SDK 10 from the distribution" deps-dotnet apt_install dotnet-sdk-10.0
		return
	fi
	echo "  $dotnet_script puts the .NET SDK into $dotnet_home. Only build.sh uses it."
	step "the vendor's script" deps-dotnet-script curl -fsSL --retry 3 -o "$script" "$dotnet_script" || die_without_dotnet
	step ".NET SDK 10 from its vendor" deps-dotnet bash "$script" --version "$dotnet_version" --install-dir "$dotnet_home" ||
		die_without_dotnet
	use_dotnet
	has_dotnet || die 1 "deps: $dotnet_script ran, but there is no .NET 10 SDK in $dotnet_home; its output is in .build/logs/deps-dotnet.log"
}

# What checks the OpenAPI document, a generated client and the dashboard's scripts, as its lock file pins it.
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
	cd "$1" || return
	apt-get download "$2" || return
	dpkg-deb --fsys-tarfile "$2"_*.deb | tar -x --wildcards --transform 's,.*/,,' "$3" || return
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
	if [[ -f .build/bench/guide-redis/packages ]] || ((EUID != 0)) || ! has_apt; then return; fi
	step "Redis" deps-redis e2e/guides/run.sh redis --unpack
}

# Real servers behind the PROXY protocol.
install_servers() {
	if [[ -f .build/bench/servers/packages ]] || ((EUID != 0)) || ! has_apt; then return; fi
	source bench/packages.sh
	step "nginx, HAProxy and Postfix" deps-servers unpack_packages servers nginx haproxy postfix
}

install_all() {
	install_deps all
	install_validator
	install_promtool
	install_bird
	install_redis
	install_servers
}

verb_deps() {
	case $* in
	"") install_all ;;
	--build) install_deps build ;;
	*) die 2 "deps: unknown argument $*; --build is known" ;;
	esac
}

install_deps() { # PURPOSE : as for missing_tools
	local missing packages again=$verb
	[[ $1 != build ]] || again="deps --build"
	missing=$(describe_missing "$1")
	if [[ -z $missing ]]; then
		show "dependencies" "all present"
		return
	fi
	has_apt || die 1 "$verb: this machine has no apt. Install these with its package manager, and try again:"$'\n'"$missing"
	((EUID == 0)) || die 1 "$verb: these are missing; sudo ./build.sh $again installs them:"$'\n'"$missing"
	step "package lists" deps-update apt-get update ||
		echo "build.sh: not all package lists could be updated; the installation goes on with those that apt has" >&2
	mapfile -t packages < <(missing_packages "$1")
	if ((${#packages[@]})); then step "install ${#packages[@]} packages" deps-install apt_install "${packages[@]}"; fi
	has_dotnet || install_dotnet
	missing=$(describe_missing "$1")
	[[ -z $missing ]] || die 1 "$verb: apt has not provided these. Install them in another way, and try again:"$'\n'"$missing"
}
