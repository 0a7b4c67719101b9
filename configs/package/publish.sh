#!/usr/bin/env bash
# publish.sh DIRECTORY TAG - publishes the files of `./build.sh release` as a release of GITHUB_REPOSITORY, with gh and GH_TOKEN.
# With GALE_REGISTRY, skopeo also copies the image there, under the name of the repository and as the user GITHUB_ACTOR.
set -euo pipefail
(($# == 2)) || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2; }
cd "$1"
tag=$2 version=${2#v} repository=${GITHUB_REPOSITORY:?expected OWNER/NAME}
image=gale-lb-$version-oci.tar
[[ -f $image ]] || { echo "publish: the files in $1 are not those of $tag; see VersionPrefix in Directory.Build.props" >&2 && exit 1; }
sha256sum --check --quiet SHA256SUMS

if [[ -n ${GALE_REGISTRY:-} ]]; then
	skopeo login --username "$GITHUB_ACTOR" --password-stdin "$GALE_REGISTRY" <<<"$GH_TOKEN"
	skopeo copy --all "oci-archive:$image" "docker://$GALE_REGISTRY/${repository,,}:$version"
fi
gh release create "$tag" --repo "$repository" --verify-tag --title "GaleLB $version" \
	--notes "docs/reference/release-notes.md lists the changes, and docs/reference/packages.md describes the files." ./*
