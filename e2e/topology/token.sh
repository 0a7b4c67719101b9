#!/usr/bin/env bash
# token.sh NAMESPACE ROLE GALECTL [OPTION...] - prints a new token from the replica in a network namespace.
#
# The cluster may have just been started. It takes tokens once it has a leader, and that leader has raised the state version.
set -euo pipefail

exec 3>&1
until errors=$(nsenter "--net=/run/netns/$1" "${@:3}" --timeout 1m tokens create "$2s" "$2" 2>&1 >&3); do
	if ((SECONDS >= 60)); then
		echo "$errors" >&2
		exit 1
	fi
	sleep 0.2
done
