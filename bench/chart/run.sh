#!/usr/bin/env bash
# bench/chart/run.sh - prints the table of wins and losses of docs/reference/benchmarks.md, and draws its chart.
#
#   run.sh [--svg FILE] [RESULTS...]
#
# RESULTS are the files that --json has written for packets (with --katran and --ten-million), wire --offload, flood, recovery
# and raft. A benchmark without a file keeps the rows that the page has.
# --svg: where the chart goes; by default, docs/images/benchmarks.svg
# It needs the package python3-matplotlib.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
/usr/bin/python3 -c 'import importlib.util as u; exit(not u.find_spec("matplotlib"))' || {
	echo "bench chart: Matplotlib is missing; run: sudo apt-get install python3-matplotlib" >&2
	exit 1
}
PYTHONPATH=bench exec /usr/bin/python3 -B -m chart.draw "$@"
