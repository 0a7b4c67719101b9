#!/bin/sh
# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
# bpf/build.sh [DIRECTORY [x64|arm64]]: compile the packet programs, by default for this machine,
# into DIRECTORY (default .build/bpf of the repository): galelb.bpf.o for
# replicas, galelb_trace.bpf.o for replicas that trace packets, galelb_tc.bpf.o and galelb_tc_trace.bpf.o the same with clients' packets in TC,
# flow_migration.bpf.o for a start that changes the size of the table of flows, flow_copies.bpf.o to copy flows between replicas,
# redirect_errors.bpf.o to count failed XDP redirects, galenode.bpf.o for nodes, machine_check.bpf.o to try a machine.
# What is up to date is not rebuilt.
# clang.sh chooses the compiler. limits.awk refuses objects that need more stack, call frames or maps than kernels allow.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
directory=${1:-$here/../.build/bpf}
clang=$(sh "$here/clang.sh")
compiler=$("$clang" --version | sed -n 1p)
case ${2:-$(uname -m)} in
x64 | x86_64) arm64= ;;
arm64 | aarch64) arm64=1 compiler="$compiler for ARM64" ;;
*) echo "bpf/build.sh: ${2:-$(uname -m)}: expected x64 or arm64" >&2 && exit 2 ;;
esac

# Objects that are older than this file are from another compiler.
stamp=$directory/compiler
mkdir -p "$directory"
if [ ! -f "$stamp" ] || [ "$(cat "$stamp")" != "$compiler" ]; then echo "$compiler" >"$stamp"; fi

compile() { # SOURCE
	source=$1
	name=$(basename "$source" .c).o
	out=$directory/$name
	if [ -f "$out" ] && [ -z "$(find "$here" "$stamp" \( -name '*.[ch]' -o -name '*.sh' -o -name '*.awk' -o -name compiler \) -newer "$out")" ]; then
		return
	fi
	# Through a temporary name: an object that is incomplete or refused must not look up to date.
	"$clang" -O2 -g -Wall -Werror -target bpf -mcpu=v3 "-I/usr/include/$(uname -m)-linux-gnu" -idirafter /usr/include "-I$here" \
		${arm64:+-DGALE_ARM64} -c "$source" -o "$out.tmp"
	if ! od -An -v -td4 "$out.tmp" | awk -v "name=$name" -v "arm64=$arm64" -f "$here/limits.awk"; then
		rm -f "$out.tmp" "$out"
		echo "bpf/build.sh: $name is not usable as $compiler has compiled it; CLANG selects another compiler" >&2
		exit 1
	fi
	mv "$out.tmp" "$out"
}

jobs=
for source in "$here"/*.bpf.c; do
	compile "$source" &
	jobs="$jobs $!"
done
status=0
for job in $jobs; do wait "$job" || status=1; done
exit "$status"
