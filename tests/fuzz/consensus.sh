#!/usr/bin/env bash
# tests/fuzz/consensus.sh [--seeds N] [--seed S] [--parallel N] [--plant BUG] [--prove-plants]: clusters on the consensus engine under random faults (tests/GaleLb.Consensus.Tests/Campaign).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
log=$(dotnet build tests/GaleLb.Consensus.Tests -c Release -v quiet --nologo 2>&1) || {
	echo "$log" >&2
	exit 1
}
exec dotnet tests/GaleLb.Consensus.Tests/bin/Release/net10.0/GaleLb.Consensus.Tests.dll "$@"
