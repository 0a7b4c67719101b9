#!/usr/bin/env bash
# e2e/kubernetes/run.sh - GaleLB in front of real Kubernetes clusters in network namespaces. Needs root.
#
#   run.sh test [NAME|NUMBER...] [--proxy-mode iptables] [--list]   the cases, by default all
#   run.sh demo [--once]                                            a Service through a rolling update and a failover
#   run.sh up [--workers N] [--kubelets] [--without-galelb]         a cluster for use by hand; it stays until "down"
#   run.sh kubectl ARGUMENT...                                      as the administrator of that cluster
#   run.sh galectl ARGUMENT...                                      on its first replica
#   run.sh down                                                     removes it, and what a killed run has left
#
# GALE_KUBE_PREFIX (galekube-) begins the names of namespaces and cgroups. Files and logs are in .build/kubernetes/PREFIX.
# KUBE_TOOLS is a directory with the programs of Kubernetes; see tools.sh.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=${here%/e2e/kubernetes}
export GALE_KUBE_PREFIX=${GALE_KUBE_PREFIX:-galekube-}
prefix=$GALE_KUBE_PREFIX
files=$root/.build/kubernetes/${prefix%-}
tools=$root/.build/kubernetes/tools
export PATH=$tools/bin:$PATH:/usr/sbin:/sbin PYTHONPATH=$root/e2e

usage() { sed -n '2,/^set -/{/^set -/d;s/^# \{0,1\}//;p}' "$0"; }

need_root() {
	((EUID == 0)) && return
	echo "kubernetes: needs root, for network namespaces" >&2
	exit 1
}

down() {
	"$root/e2e/topology.sh" -p "$prefix" down
	"$here/box.sh" remove "$prefix"
	rm -rf "/dev/shm/${prefix}data"
}

command=${1:-}
case $command in
test | demo | up)
	/usr/bin/python3 -B "$here/main.py" --check-arguments "$@"
	[[ " $* " != *" --list "* && " $* " != *" --help "* ]] || exit 0
	need_root
	"$here/tools.sh" "$tools"
	cd "$root"
	# The runtime of .NET has aborts that print nothing, so only a core file explains them.
	ulimit -c hard
	# In an empty network namespace, the harness reaches only the machines that it enters.
	exec unshare --net /usr/bin/python3 -B -u "$here/main.py" "$@"
	;;
kubectl)
	need_root
	exec nsenter "--net=/run/netns/${prefix}client" kubectl --kubeconfig "$files/up/prod/admin.kubeconfig" \
		--cache-dir "$files/up/prod/cache" "${@:2}"
	;;
galectl)
	need_root
	GALECTL_TOKEN_FILE=$files/up/admin.token exec nsenter "--net=/run/netns/${prefix}lb-1" "$root/bin/galectl" "${@:2}"
	;;
down)
	need_root
	down
	;;
-h | --help) usage ;;
*)
	usage >&2
	exit 2
	;;
esac
