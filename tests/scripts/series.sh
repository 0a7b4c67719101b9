#!/usr/bin/env bash
# series.sh COMMAND... - runs these commands of build.sh, such as lint or "test --rest", also after one of them has failed.
# The last line adds up their totals.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
output=$(mktemp)
trap 'rm -f "$output"' EXIT
passed=0 failed=0 skipped=0

for command; do
	read -ra words <<<"$command"
	echo "./build.sh $command"
	status=0 good=0 bad=0 ignored=0
	./build.sh "${words[@]}" | tee "$output" || status=$?
	if [[ $(tail -n 1 "$output") =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed,\ ([0-9]+)\ skipped$ ]]; then
		read -r good bad ignored <<<"${BASH_REMATCH[*]:1}"
	fi
	((status < 128)) || exit "$status"
	if ((status != 0 && bad == 0)); then bad=1; fi
	passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + ignored))
done
echo "All commands together:"
echo "$passed passed, $failed failed, $skipped skipped"
((failed == 0))
