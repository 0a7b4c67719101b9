#!/bin/sh
# Prints galelb.yaml from the chart. Run it after each change of the chart: eng/package/manifest.sh >configs/kubernetes/galelb.yaml
set -eu
chart=$(dirname "$0")/../../configs/kubernetes/chart
objects=$(helm template galelb "$chart" --namespace kube-system --set existingSecret=galelb \
	--set-string 'nodeSelector.galelb\.io/replica=true' --set 'replicas={192.0.2.1,192.0.2.2,192.0.2.3}' \
	--set 'sourceAddresses={192.0.2.51,192.0.2.52,192.0.2.53}' --set pool=192.0.2.100-192.0.2.150)
cat <<'HEAD'
# GaleLB on three nodes of a cluster, without Helm. eng/package/manifest.sh writes this file from the chart.
#
# 1. In a copy, replace the addresses in the ConfigMap: those of the nodes, an unused source address in their subnet for each, and the pool.
# 2. kubectl label node NODE NODE NODE galelb.io/replica=true
# 3. ./secret.sh ADDRESS ADDRESS ADDRESS | kubectl -n kube-system create -f -
# 4. kubectl apply -f galelb.yaml
#
# Later changes of pools need only step 4. Set join_only when you add replicas. After a change of replicas, wait until all pods are ready,
# and run: kubectl -n kube-system rollout restart daemonset/galelb
HEAD
printf '%s\n' "$objects" | sed '/^# Source: /d;/managed-by: Helm$/d;/helm.sh.chart: /d;/^$/d'
