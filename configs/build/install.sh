# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: installs the packages and tools.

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

# A later SDK can build, but tools and tests need the runtime 10.
has_dotnet() {
	[[ $'\n'$(dotnet --list-sdks 2>/dev/null) == *$'\n'[1-9][0-9].* && $(dotnet --list-runtimes) == *'Microsoft.AspNetCore.App 10.'* ]]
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

readonly build_packages=(libbpf-dev libelf-dev zlib1g-dev curl ca-certificates binutils xz-utils)
readonly test_packages=(iproute2 ethtool iputils-ping nftables tcpdump procps util-linux mount e2fsprogs python3 python3-grpcio python3-protobuf
	python3-scapy protobuf-compiler jq zsh ansible-core rpm cpio)
# Another version may format otherwise. Debian 12 and 13 and Ubuntu 24.04 package this one.
readonly clang_format=clang-format-19

missing_packages() { # build|loopback|demo|test : each needs what the one before needs, and more
	local package clang version wanted=("${build_packages[@]}")
	case $1 in
	loopback) wanted+=(jq python3) ;;
	demo | test) wanted+=("${test_packages[@]}") ;;
	esac
	for package in "${wanted[@]}"; do is_installed "$package" || echo "$package"; done
	if [[ $1 == test ]]; then
		for package in shellcheck yamllint ansible-lint flake8 mypy; do is_installed "$package" || echo "$package"; done
		command -v npm >/dev/null || echo npm
		# Where a distribution lacks this version, `lint` skips the formatting of C.
		is_installed "$clang_format" || ! has_candidate "$clang_format" || echo "$clang_format"
		# The smallest browser for tests of the dashboard (100 MB). Without one they are skipped.
		command -v chromium-headless-shell chromium google-chrome >/dev/null || ! has_candidate chromium-headless-shell || echo chromium-headless-shell
	fi
	[[ $1 == @(build|loopback) ]] || find_bpftool >/dev/null || first_candidate bpftool linux-tools-generic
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
readonly dotnet_version=10.0.401

die_without_dotnet() {
	die 1 "deps: the .NET SDK could not be downloaded. Unpack dotnet-sdk-$dotnet_version-$rid.tar.gz of its vendor into $dotnet_home," \
		"run ln -s $dotnet_home/dotnet /usr/local/bin/, and try again. Or set DOTNET_INSTALL_SCRIPT to another address of the script"
}

install_dotnet() { # ID VERSION
	local script=$root/.build/dotnet-install.sh libraries
	if has_candidate dotnet-sdk-10.0; then
		step ".NET SDK 10 from the distribution" deps-dotnet apt_install dotnet-sdk-10.0
		return
	fi
	echo "  $1 $2 does not package the .NET SDK: $dotnet_script puts it into $dotnet_home, /usr/local/bin/dotnet refers to it"
	mapfile -t libraries < <(apt-cache pkgnames libicu | grep -E '^libicu[0-9]+$')
	step "what the .NET SDK needs" deps-dotnet-libraries apt_install libssl3 libstdc++6 tzdata "${libraries[@]}"
	step "the vendor's script" deps-dotnet-script curl -fsSL --retry 3 -o "$script" "$dotnet_script" || die_without_dotnet
	step ".NET SDK 10 from its vendor" deps-dotnet bash "$script" --version "$dotnet_version" --install-dir "$dotnet_home" ||
		die_without_dotnet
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
	if [[ -f .build/bench/guide-redis/packages ]] || ((EUID != 0)); then return; fi
	step "Redis" deps-redis e2e/guides/run.sh redis --unpack
}

# Real servers behind the PROXY protocol.
install_servers() {
	if [[ -f .build/bench/servers/packages ]] || ((EUID != 0)); then return; fi
	source bench/packages.sh
	step "nginx, HAProxy and Postfix" deps-servers unpack_packages servers nginx haproxy postfix
}

install_all() {
	install_deps test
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

install_deps() { # build|loopback|demo|test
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
