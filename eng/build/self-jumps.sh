#!/usr/bin/env bash
# self-jumps.sh PROGRAM SYMBOLS - fails if a managed method of a program for x86-64 removes its frame and then jumps to its own start.
# A garbage collection that begins there overwrites the stack (docs/decisions/0022). SYMBOLS is the file with the names of the methods.
set -euo pipefail
(($# == 2)) || { sed -n '2,3s/^# //p' "$0" >&2 && exit 2; }
export LC_ALL=C

# A search for bytes would also find them in operands, so this decodes the instructions.
x86_64-linux-gnu-objdump --disassemble --no-show-raw-insn --dwarf=no-follow-links --section=__managedcode "$1" |
	awk -v program="${1##*/}" '
		NR == FNR { sub(/^0+/, "", $1); name[$1 ":"] = $3; next }
		$1 in name { start = $1; methods++ }
		$2 == "jmp" && removes_frame {
			sub(/^0x/, "", $3)
			if ($3 ":" == start && !found[start]++) { print name[start]; faulty++ }
		}
		{ removes_frame = $2 == "pop" || ($2 ~ /^(add|lea)$/ && $3 ~ /,%rsp$/) }
		END {
			if (!methods) print program ": no managed method was found, so nothing is checked"
			if (faulty) print program ": " faulty " methods jump to their own start; see docs/decisions/0022"
			exit !methods || faulty
		}' <(x86_64-linux-gnu-nm --defined-only "$2" | grep ' [TtW] ') -
