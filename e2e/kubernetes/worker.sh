#!/usr/bin/env bash
# worker.sh STATE IMAGE KUBELET-OPTION... - containerd and the kubelet of a worker, as process 1 of a box. STATE has their files.
set -euo pipefail
state=$1 image=$2

# For the pods of GaleLB. Their log is in memory, because a disk that compilers use may take seconds for a sync.
mount -t bpf -o mode=700 bpf /sys/fs/bpf
mkdir -p /var/lib/gale-lb-pods
mount -t tmpfs -o mode=755 tmpfs /var/lib/gale-lb-pods

containerd --config "$state/containerd.toml" --log-level warn &
until [[ -S /run/containerd/containerd.sock ]]; do
	kill -0 $!
	sleep 0.1
done
ctr --namespace k8s.io images import "$image"
kubelet --config "$state/kubelet.json" "${@:3}" &
wait
