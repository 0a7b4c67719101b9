#!/usr/bin/env bash
# tools.sh DIRECTORY - links the programs of the test clusters into DIRECTORY/bin, and builds the image of their pods.
#
# A program comes from KUBE_TOOLS (at any depth), otherwise from PATH. If it is in neither, Kubernetes and Helm come from conda-forge
# by micromamba, and the others from packages of the distribution, which are only unpacked. Nothing is installed outside .build.
# Kubernetes comes from PATH only if kube-apiserver does: a kubectl alone can have any version.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=${here%/e2e/kubernetes}
source "$root/bench/packages.sh"

tools=${1:?usage: tools.sh DIRECTORY}
readonly version=1.34.3 helm_version=4.2.0
readonly from_conda=(kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl)
readonly from_packages=(etcd containerd containerd-shim-runc-v2 ctr runc ptp host-local loopback)
readonly packages=(etcd-server containerd runc containernetworking-plugins iptables)

die() {
	echo "kubernetes: $*" >&2
	exit 1
}

# find_below DIRECTORY PROGRAM : packages have init scripts with the names of their programs
find_below() { find "$1/" -name init.d -prune -o -name "$2" -xtype f -executable -print -quit; }

find_in_path() { PATH=${PATH//"$tools/bin:"/}:/usr/lib/cni:/opt/cni/bin command -v "$1"; } # PROGRAM

find_in_kubernetes() { # PROGRAM
	find_in_path kube-apiserver >/dev/null && find_in_path "$1" && return
	if [[ ! -x $tools/conda/bin/$1 ]]; then
		command -v micromamba >/dev/null || die "$1 is missing. Put ${from_conda[*]} into PATH or into the directory KUBE_TOOLS," \
			"or install micromamba, which gets them from conda-forge"
		echo "kubernetes: getting Kubernetes $version from conda-forge" >&2
		micromamba create --yes --quiet --prefix "$tools/conda" --override-channels --channel conda-forge \
			kubernetes-{server,node,client}="$version" >"$tools/conda.log" 2>&1 ||
			die "micromamba could not install Kubernetes; see $tools/conda.log"
	fi
	echo "$tools/conda/bin/$1"
}

find_helm() {
	find_in_path helm && return
	if [[ ! -x $tools/helm/bin/helm ]]; then
		command -v micromamba >/dev/null || die "helm is missing. Put it into PATH or into the directory KUBE_TOOLS, or install micromamba"
		echo "kubernetes: getting Helm $helm_version from conda-forge" >&2
		micromamba create --yes --quiet --prefix "$tools/helm" --override-channels --channel conda-forge \
			kubernetes-helm="$helm_version" >"$tools/helm.log" 2>&1 || die "micromamba could not install Helm; see $tools/helm.log"
	fi
	echo "$tools/helm/bin/helm"
}

unpacked() { unpack_packages kubernetes "${packages[@]}"; }

find_in_system() { # PROGRAM
	local directory
	find_in_path "$1" && return
	directory=$(unpacked) || exit
	find_below "$directory" "$1"
}

link() { # PROGRAM FALLBACK
	local path=''
	[[ -z ${KUBE_TOOLS:-} ]] || path=$(find_below "$KUBE_TOOLS" "$1")
	[[ -n $path ]] || path=$("$2" "$1")
	[[ -n $path ]] || die "$1 is missing; put it into PATH or into the directory KUBE_TOOLS"
	ln -sfn "$(realpath "$path")" "$tools/bin/$1"
}

# The unpacked iptables needs to be told where its libraries are.
wrap_iptables() {
	local directory name
	rm -f "$tools"/bin/ip*tables*
	hash -r
	command -v iptables >/dev/null && return
	directory=$(unpacked)
	for name in {iptables,ip6tables}{,-save,-restore}; do
		cat >"$tools/bin/$name" <<-SCRIPT
			#!/bin/sh
			export LD_LIBRARY_PATH='$(libraries_of "$directory")' XTABLES_LIBDIR='$(find "$directory" -type d -name xtables)'
			exec '$(find_below "$directory" xtables-nft-multi)' $name "\$@"
		SCRIPT
		chmod +x "$tools/bin/$name"
	done
}

# The case that compares with HAProxy and keepalived needs their libraries too.
wrap_balancers() {
	local directory name
	directory=$(unpack_packages kubernetes-balancers haproxy keepalived)
	for name in haproxy keepalived; do
		cat >"$tools/bin/$name" <<-SCRIPT
			#!/bin/sh
			LD_LIBRARY_PATH='$(libraries_of "$directory")' exec '$directory/usr/sbin/$name' "\$@"
		SCRIPT
		chmod +x "$tools/bin/$name"
	done
}

# The image localhost/answer:1, in the format of "docker save". It is the sandbox image too, so that no registry is ever asked.
build_image() {
	local compiler image=$tools/image digest
	[[ $here/answer.c -nt $tools/answer.tar ]] || return 0
	compiler=$(command -v cc clang-19 clang-18 clang | sed -n 1p || true)
	[[ -n $compiler ]] || die "there is no C compiler; run: sudo ./build.sh deps"
	"$compiler" -O2 -Wall -static -o "$tools/bin/answer" "$here/answer.c"
	mkdir -p "$image"
	tar -C "$tools" --owner=0 --group=0 -cf "$image/layer.tar" bin/answer
	digest=$(sha256sum <"$image/layer.tar" | cut -d' ' -f1)
	jq -n --arg id "sha256:$digest" '{architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$id]},
		config: {Env: ["PATH=/bin"], Cmd: ["answer"]}}' >"$image/config.json"
	jq -n '[{Config: "config.json", RepoTags: ["localhost/answer:1"], Layers: ["layer.tar"]}]' >"$image/manifest.json"
	tar -C "$image" -cf "$tools/answer.tar" manifest.json config.json layer.tar
	rm -r "$image"
}

if [[ -n ${KUBE_TOOLS:-} ]]; then
	[[ -d $KUBE_TOOLS ]] || die "KUBE_TOOLS: there is no directory $KUBE_TOOLS"
	KUBE_TOOLS=$(realpath "$KUBE_TOOLS")
fi
cd "$root"
mkdir -p "$tools/bin"
for program in "${from_conda[@]}"; do
	link "$program" find_in_kubernetes
done
for program in "${from_packages[@]}"; do
	link "$program" find_in_system
done
link helm find_helm
wrap_iptables
wrap_balancers
build_image
