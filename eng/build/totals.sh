# shellcheck shell=bash
# The last line and the exit status of each suite.

passed=0 failed=0 skipped=0

totals() {
	if ((passed + failed == 0)); then
		if ((skipped)); then echo "build.sh: all tests were skipped" >&2; else echo "build.sh: no test matches" >&2; fi
		failed=1
	fi
	echo "$passed passed, $failed failed, $skipped skipped"
	((failed == 0))
}
