#!/usr/bin/env bash
# compilers.sh - what is checked inside a kernel that run.sh --compilers has booted: the programs of each compiler load.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=e2e/kernels/lib.sh
source "$root/e2e/kernels/lib.sh"

start_machine
directories=() # the newest compiler first
for directory in "$root"/.build/kernels/objects/*/; do directories=("$directory" "${directories[@]}"); done
dotnet "$root/tests/GaleLb.Bpf.Tests/bin/Release/net10.0/GaleLb.Bpf.Tests.dll" load "${directories[@]}" >"$results" ||
	say "0 1 0 loading the packet programs ended with status $?"
check "the kernel has warned of nothing" is_unharmed
finish
