#!/usr/bin/env bash
# worker.sh STATE IMAGE KUBELET-OPTION... - containerd and the kubelet of a worker, as process 1 of a box. STATE has their files.
set -euo pipefail
state=$1 image=$2

containerd --config "$state/containerd.toml" --log-level warn &
until [[ -S /run/containerd/containerd.sock ]]; do
	kill -0 $!
	sleep 0.1
done
ctr --namespace k8s.io images import "$image"
kubelet --config "$state/kubelet.json" "${@:3}" &
wait
