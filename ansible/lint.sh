#!/usr/bin/env bash
# Checks the playbooks and tests their templates. Exits with 1 if a check fails or its tool is missing.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
export ANSIBLE_NOCOLOR=1 ANSIBLE_LOCALHOST_WARNING=false ANSIBLE_INVENTORY_UNPARSED_WARNING=false
status=0

check() { # TOOL ARGUMENTS...
	if ! command -v "$1" >/dev/null; then
		echo "failed: $1 is not installed (apt-get install ${package[$1]})"
		status=1
	elif output=$("$@" 2>&1); then
		echo "passed: $*"
	else
		printf '%s\nfailed: %s\n' "$output" "$*"
		status=1
	fi
}

declare -A package=([yamllint]=yamllint [ansible-lint]=ansible-lint [ansible-playbook]=ansible-core)
check yamllint -c ansible/.yamllint ansible
check ansible-lint --offline -p ansible/playbooks/*.yml ansible/tests/{bird,floating,kube,node,services,shared}.yml
check ansible-playbook -i ansible/e2e-hosts.ini --syntax-check ansible/playbooks/*.yml
check ansible-playbook -i ansible/tests/hosts.yml ansible/tests/{bird,floating,kube,node,services,shared}.yml
exit $status
