#!/bin/sh
# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
# bpf/clang.sh: print the path of the compiler. That is CLANG if it is set, otherwise the first suitable one in PATH.
set -eu
oldest=18

is_suitable() { # COMMAND
	major=$("$1" --version 2>/dev/null | sed -n 's/.*clang version \([0-9][0-9]*\).*/\1/p')
	[ "${major:-0}" -ge "$oldest" ]
}

if [ -n "${CLANG:-}" ]; then
	is_suitable "$CLANG" && command -v "$CLANG" && exit
	echo "bpf/clang.sh: CLANG=$CLANG: expected the name or the path of clang $oldest or newer" >&2
	exit 1
fi
# The tests use 19. `./build.sh kernels --compilers` tries the others.
for candidate in clang-19 clang-18 clang-20 clang-21 clang-22 clang; do
	is_suitable "$candidate" && command -v "$candidate" && exit
done
echo "bpf/clang.sh: there is no clang $oldest or newer in PATH; run: sudo ./build.sh deps --build" >&2
exit 1
