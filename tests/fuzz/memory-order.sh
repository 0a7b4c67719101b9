#!/usr/bin/env bash
# ./build.sh fuzz memory-order - lets herd7 try every order that ARM64 allows, in models of docs/internals/memory-order.md.
# A model passes if its wrong outcome is impossible with all fences, and possible without any one of them.
# The models are not derived from the programs. If herd7 is not in PATH, it is unpacked from Debian unstable.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cache=$root/.build/debian/herd7
die() { echo "memory-order: $*" >&2 && exit 1; }
source "$root/eng/build/debian.sh"
source "$root/eng/build/totals.sh"
mkdir -p "$cache"

herd=(herd7)
if ! command -v herd7 >/dev/null; then
	if [[ ! -d $cache/tree ]]; then
		architecture=$(dpkg --print-architecture) suites=(sid)
		update_lists
		(cd "$cache/debs" && private_apt apt-get -qq download herdtools7 libc6 libgmp10)
		for deb in "$cache"/debs/*.deb; do dpkg-deb -x "$deb" "$cache/tree.new"; done
		mv "$cache/tree.new" "$cache/tree"
	fi
	libraries=$cache/tree/usr/lib/$HOSTTYPE-linux-gnu
	herd=("$libraries"/ld-linux-*.so.? --library-path "$libraries" "$cache/tree/usr/bin/herd7")
	herd+=(-set-libdir "$(find "$cache/tree" -name aarch64.cat -printf %h -quit)")
fi

# What the kernel makes of cpu_fence, with and without LSE atomics, and of atomic_add. X8 points to the stack.
readonly with_lse='LDADDAL W9,W10,[X8]' without_lse='DMB ISH' atomic_add='STADD W9,[X8]'

expect() { # Never|Sometimes NAME CODE OUTCOME
	local seen
	{
		echo 'AArch64 model'
		echo '{ 0:X1=a; 0:X2=b; 0:X3=c; 0:X8=stack0; 0:X11=1; 0:X12=2; 1:X1=a; 1:X2=b; 1:X3=c; 1:X8=stack1; }'
		echo 'P0 | P1 ;'
		paste -d'|' <(tr ';' '\n' <<<"${3%|*}") <(tr ';' '\n' <<<"${3#*|}") | sed 's/$/ ;/'
		echo "exists ($4)"
	} >"$cache/model.litmus"
	seen=$("${herd[@]}" "$cache/model.litmus" | awk '$1 == "Observation" { print $3 }')
	if [[ $seen == "$1" ]]; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $2: ${seen:-no result}, expected $1: $3"
	fi
}

model() { # NAME WRITER READER WRONG-OUTCOME
	local code="$2|$3" n
	echo "  $1"
	expect Never "$1" "${code//fence/$with_lse}" "$4"
	expect Never "$1" "${code//fence/$without_lse}" "$4"
	expect Sometimes "$1" "${code//fence/$atomic_add}" "$4"
	for n in $(seq "$(grep -o fence <<<"$code" | wc -l)"); do
		expect Sometimes "$1" "$(sed "s/fence/NOP/$n; s/fence/$with_lse/g" <<<"$code")" "$4"
	done
}

# X1 is the version of a slot, and X2 and X3 are its fields.
replace='STR W11,[X1]; fence; STR W11,[X2]; STR W11,[X3]; fence; STR W12,[X1]'
mixture='(1:X4=0 /\ 1:X7=0 /\ (1:X5=1 \/ 1:X6=1)) \/ (1:X4=2 /\ 1:X7=2 /\ (1:X5=0 \/ 1:X6=0))'
model 'a slot, read by a program' "$replace" 'LDR W4,[X1]; fence; LDR W5,[X2]; LDR W6,[X3]; fence; LDR W7,[X1]' "$mixture"
model 'a slot, read by C#' "$replace" 'LDAR W4,[X1]; LDR W5,[X2]; LDR W6,[X3]; DMB ISH; LDAR W7,[X1]' "$mixture"

# X1 is a mark that announces the data in X2.
publish='STR W11,[X2]; fence; STR W11,[X1]' read_mark='LDR W4,[X1]; fence; LDR W5,[X2]' stale='1:X4=1 /\ 1:X5=0'
model 'a mark, read by a program' "$publish" "$read_mark" "$stale"
model 'a mark, read by C#' "$publish" 'LDAR W4,[X1]; LDR W5,[X2]' "$stale"
model 'a mark, written by C#' 'STR W11,[X2]; STLR W11,[X1]' "$read_mark" "$stale"
totals
