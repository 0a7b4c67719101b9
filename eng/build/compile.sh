# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: builds the programs and the tests.

readonly shared_inputs=(Directory.Build.props Directory.Packages.props global.json .editorconfig)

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
	step "libraries for $1" sysroot eng/build/sysroot.sh "$1" "$sysroot" libc6-dev libgcc-12-dev libbpf-dev libssl3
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

declare -rA project_of=([gale-lb]=src/GaleLb.LoadBalancer [gale-node]=src/GaleLb.Node [gale-kube]=src/GaleLb.Kube [galectl]=src/GaleLb.Cli)

# write_solution_filter FILE PROJECT_DIRECTORY... : for a file in .build. With it, one run of dotnet builds all these projects.
write_solution_filter() {
	local project files=() list
	for project in "${@:2}"; do files+=("$project"/*.csproj); done
	printf -v list '"%s",' "${files[@]}"
	mkdir -p .build
	printf '{ "solution": { "path": "../GaleLb.sln", "projects": [%s] } }\n' "${list%,}" >"$1"
}

program_digest() { # KIND PROGRAM
	local inputs
	mapfile -t inputs < <(closure "${project_of[$2]}")
	digest "$2 $1${CLANG:-}" "${inputs[@]}" "${shared_inputs[@]}" src/*.props proto bpf
}
program_stamp() { echo "$1${sysroot:+-$architecture}"; } # PROGRAM

is_published() { # KIND PROGRAM : a better kind will do
	local kind
	[[ -x $bin/$2 ]] || return 1
	for kind in release unoptimized quick; do
		is_fresh "$(program_stamp "$2")" "$(program_digest "$kind" "$2")" && return
		[[ $kind != "$1" ]] || return 1
	done
}

# publish KIND PROGRAM... : KIND is release, unoptimized (native code that is compiled sooner, for tests), or quick (no native code,
# for the demo and single tests: starts more slowly and is larger)
publish() {
	local kind=$1 name outdated=() out
	local -A digests
	for name in "${@:2}"; do
		is_published "$kind" "$name" || outdated+=("$name") digests[$name]=$(program_digest "$kind" "$name")
	done
	if [[ $kind == quick ]] && ((${#outdated[@]})); then compile_quick "${outdated[@]}"; fi
	for name in "${outdated[@]}"; do
		out=$root/.build/publish/$(program_stamp "$name")
		[[ $kind == release ]] || out+=-$kind
		if [[ $kind == quick ]]; then
			install -D "${project_of[$name]}/bin/Release/net10.0/$rid/publish/$name" "$out/$name"
		else
			compile_native "$kind" "$name" "$out"
		fi
		mkdir -p "$bin"
		# Renamed into place: a running gale-lb keeps the file it was started from.
		cp "$out/$name" "$bin/.$name.new"
		if [[ $kind == release ]]; then add_symbols "$out/$name.dbg" "$bin/.$name.new"; fi
		mv "$bin/.$name.new" "$bin/$name"
		mark_fresh "$(program_stamp "$name")" "${digests[$name]}"
	done
}

compile_quick() { # PROGRAM...
	local name projects=() filter=.build/programs.slnf
	for name; do projects+=("${project_of[$name]}"); done
	write_solution_filter "$filter" "${projects[@]}"
	# Restored as for a release, since lock files name what that needs.
	step "NuGet packages" restore dotnet restore "$filter" "-p:RuntimeIdentifier=$rid" -v quiet
	step "$*" publish dotnet publish "$filter" -c Release -r "$rid" -v quiet --no-restore -p:PublishTrimmed=false
}

compile_native() { # KIND PROGRAM DIRECTORY
	local linker options=("${cross_options[@]}")
	if [[ $1 == unoptimized ]]; then options+=(-p:OptimizeNative=false -p:NativeDebugSymbols=false); fi
	linker=$(installed_clang)
	step "$bin/$2" "publish-$2" \
		dotnet publish "${project_of[$2]}" -c Release -r "$rid" -o "$3" -v quiet "-p:CppCompilerAndLinker=$linker" "${options[@]}"
	check_portable "$3/$2"
	if [[ $1 == release && $architecture == amd64 ]]; then
		step "epilogs of $2" "epilogs-$2" eng/build/self-jumps.sh "$3/$2" "$3/$2.dbg"
	fi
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
		publish quick gale-kube
		;;
	*) die 2 "build: unknown argument $*; --arch, --unoptimized, --for-tests and --quick are known" ;;
	esac
}

build_all() { # KIND [PROGRAM...] : KIND is as for publish
	local names=(gale-lb gale-node galectl)
	if [[ $1 == release ]]; then names+=(gale-kube); fi
	if (($# > 1)); then names=("${@:2}"); fi
	has_dotnet || die 1 "the .NET 10 SDK is missing; run: sudo ./build.sh deps"
	build_bpf
	publish "$1" "${names[@]}"
	show "build" "up to date"
}

solution_digest() { digest tests src proto tests e2e bench bpf GaleLb.sln "${shared_inputs[@]}"; }

build_tests() { # [PROJECT_DIRECTORY...] : those, or all
	local now options=(-c Release -v quiet)
	now=$(solution_digest)
	is_fresh tests "$now" && return
	case $# in
	0)
		step "all projects and tests" build dotnet build GaleLb.sln "${options[@]}"
		mark_fresh tests "$now"
		;;
	1) step "build ${1##*/}" build dotnet build "$1" "${options[@]}" ;;
	*)
		write_solution_filter .build/tests.slnf "$@"
		step "build $# test projects" build dotnet build .build/tests.slnf "${options[@]}"
		;;
	esac
}
