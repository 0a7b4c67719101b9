#!/usr/bin/env bash
# chart.sh OUT - the Helm chart as an archive in the directory OUT. With GALE_REGISTRY, it names the image that publish.sh uploads.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -rL "$(dirname "${BASH_SOURCE[0]}")/../../configs/kubernetes/chart" "$work/galelb"
version=$(sed -n 's/^version: //p' "$work/galelb/Chart.yaml")
if [[ -n ${GALE_REGISTRY:-} ]]; then
	sed -i "s|^  repository: .*|  repository: $GALE_REGISTRY/${GITHUB_REPOSITORY,,}|" "$work/galelb/values.yaml"
fi
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX --mtime=@0 -c galelb | gzip -9n >"$1/galelb-$version.tgz"
