#!/usr/bin/env bash
# bench/release/run.sh - compares this build with the last release, and fails if it is clearly slower. Needs root.
#
#   ./build.sh bench release [COMMIT | --against CLONE] [--quick] [--json FILE] [--rounds N] [--only packets,traffic,writes]
#     COMMIT           compare with this commit, not with the last release. build.sh builds it once
#     --against CLONE  compare with a clone in which ./build.sh build has run; with "." this build is compared with itself
#     --quick          one round, to see that the benchmark works: no comparison
#
# It runs the benchmarks packets, wire and raft with both builds. A figure that seems more than 5 % slower is measured again with new
# processes. Exit status: 0 if nothing is clearly slower, 1 if something is, 2 for wrong arguments, 3 if a comparison could not be made.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PYTHONPATH=bench exec python3 -B bench/release/compare.py "$@"
