# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: builds the programs and the tests.

readonly shared_inputs=(Directory.Build.props Directory.Packages.props .editorconfig)

case $HOSTTYPE in
x86_64) readonly own_architecture=amd64 ;;
aarch64) readonly own_architecture=arm64 ;;
*) die 2 "this machine is $HOSTTYPE; GaleLB needs x86-64 or ARM64" ;;
esac

# Sets for which machines publish builds. The programs go to $bin. For other machines than this one, $sysroot has their libraries.
select_architecture() { # amd64|arm64
	case $1 in
	amd64) rid=linux-x64 triplet=x86_64-linux-gnu ;;
	arm64) rid=linux-arm64 triplet=aarch64-linux-gnu ;;
	*) die 2 "$verb: --arch needs amd64 or arm64" ;;
	esac
	architecture=$1 bin=bin sysroot='' cross_options=()
	[[ $1 != "$own_architecture" ]] || return 0
	bin=.build/$1/bin sysroot=$root/.build/$1/sysroot
	cross_options=("-p:CrossArchitecture=${rid#linux-}" "-p:SysRoot=$sysroot" "-p:ObjCopyName=$triplet-objcopy")
	command -v "$triplet-objcopy" >/dev/null || die 1 "$verb: building for $1 needs: apt-get install binutils-${triplet/_/-}"
	step "libraries for $1" sysroot configs/build/sysroot.sh "$1" "$sysroot" libc6-dev libgcc-12-dev libbpf-dev libssl3
}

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
# for the demo and single tests: starts more slowly and is larger)
publish() {
	# Only lint runs the analyzers.
	local project=$1 binary=$2 kind=$3 inputs now out=$root/.build/publish/$2${sysroot:+-$architecture} linker
	local stamp=${out##*/} options=(-p:RunAnalyzers=false "${cross_options[@]}")
	mapfile -t inputs < <(closure "$project")
	inputs+=("${shared_inputs[@]}" src/*.props src/Executable proto)
	if [[ -d bpf ]]; then inputs+=(bpf); fi
	now=$(digest "$binary $kind${CLANG:-}" "${inputs[@]}")
	[[ -x $bin/$binary ]] && is_fresh "$stamp" "$now" && return
	if [[ $kind != release ]]; then
		# A better kind will do.
		[[ -x $bin/$binary ]] && is_fresh "$stamp" "$(digest "$binary release${CLANG:-}" "${inputs[@]}")" && return
		[[ -x $bin/$binary ]] && is_fresh "$stamp" "$(digest "$binary unoptimized${CLANG:-}" "${inputs[@]}")" && return
		out+=-$kind
	fi
	if [[ $kind == unoptimized ]]; then options+=(-p:OptimizeNative=false -p:NativeDebugSymbols=false); fi
	linker=$(installed_clang)
	if [[ $kind == quick ]]; then
		# Restored as for a release, since lock files name what that needs.
		step "packages of $binary" "restore-$binary" dotnet restore "$project" "-p:RuntimeIdentifier=$rid" -v quiet
		options+=(--no-restore -p:PublishTrimmed=false)
	fi
	step "$bin/$binary" "publish-$binary" \
		dotnet publish "$project" -c Release -r "$rid" -o "$out" -v quiet "-p:CppCompilerAndLinker=$linker" "${options[@]}"
	check_portable "$out/$binary"
	mkdir -p "$bin"
	# Renamed into place: a running gale-lb keeps the file it was started from.
	cp "$out/$binary" "$bin/.$binary.new"
	if [[ $kind == release ]]; then add_symbols "$out/$binary.dbg" "$bin/.$binary.new"; fi
	mv "$bin/.$binary.new" "$bin/$binary"
	mark_fresh "$stamp" "$now"
}

# The packages promise to run with the C library of RHEL 9, wherever they were built.
check_portable() { # PROGRAM
	local newer
	newer=$(readelf --wide --dyn-syms "$1" | awk 'split($8, part, /@GLIBC_2\./) == 2 && part[2] + 0 >= 35 { print $8 }')
	[[ -z $newer ]] || die 1 "${1##*/} must run with glibc 2.34, but needs ${newer//$'\n'/ }"
}

# Puts the names of all functions into a program, compressed (MiniDebugInfo). gdb and coredumpctl read them there, in every kind of package.
add_symbols() { # DEBUG-FILE PROGRAM
	"$triplet-nm" --defined-only --format=posix "$1" | awk '$2 ~ /^[TtW]$/ { print $1 }' >"$1.functions"
	"$triplet-objcopy" --strip-all --keep-symbols="$1.functions" "$1" "$1.mini"
	xz -3 --threads=1 --force "$1.mini"
	"$triplet-objcopy" --add-section ".gnu_debugdata=$1.mini.xz" "$2"
}

verb_build() {
	case $* in
	"") build_all release ;;
	--arch | "--arch "*)
		select_architecture "${*:2}"
		build_all release
		;;
	--for-tests) build_all unoptimized ;;
	--unoptimized | --quick)
		build_all "${1#--}"
		publish src/GaleLb.Kube gale-kube quick
		;;
	*) die 2 "build: unknown argument $*; --arch, --unoptimized, --for-tests and --quick are known" ;;
	esac
}

declare -rA project_of=([gale-lb]=LoadBalancer [gale-node]=Node [gale-kube]=Kube [galectl]=Cli)

build_all() { # KIND [PROGRAM...] : KIND is as for publish
	local name names=(gale-lb gale-node galectl)
	if [[ $1 == release ]]; then names+=(gale-kube); fi
	if (($# > 1)); then names=("${@:2}"); fi
	has_dotnet || die 1 "the .NET 10 SDK is missing; run: sudo ./build.sh deps"
	build_bpf
	for name in "${names[@]}"; do publish "src/GaleLb.${project_of[$name]}" "$name" "$1"; done
	show "build" "up to date"
}

solution_digest() { digest tests src proto tests e2e bench bpf GaleLb.sln "${shared_inputs[@]}"; }

build_tests() { # [PROJECT_DIRECTORY...] : those, or all
	local project now options=(-c Release -v quiet -p:RunAnalyzers=false)
	now=$(solution_digest)
	is_fresh tests "$now" && return
	if (($#)); then
		for project; do step "build $(basename "$project")" build dotnet build "$project" "${options[@]}"; done
		return
	fi
	step "all projects and tests" build dotnet build GaleLb.sln "${options[@]}"
	mark_fresh tests "$now"
}
