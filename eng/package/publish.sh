#!/usr/bin/env bash
# publish.sh DIRECTORY TAG - publishes the files of `./build.sh release` as a release of GITHUB_REPOSITORY, with gh and GH_TOKEN.
# With GALE_REGISTRY, skopeo also copies the image there, under the name of the repository and as the user GITHUB_ACTOR.
# The chart is published only if everybody can pull its image.
set -euo pipefail
(($# == 2)) || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2; }
cd "$1"
tag=$2 version=${2#v} repository=${GITHUB_REPOSITORY:?expected OWNER/NAME}
image=gale-lb-$version-oci.tar chart=galelb-$version.tgz
[[ -f $image ]] || { echo "publish: the files in $1 are not those of $tag; see VersionPrefix in Directory.Build.props" >&2 && exit 1; }
sha256sum --check --quiet SHA256SUMS

if [[ -n ${GALE_REGISTRY:-} ]]; then
	[[ $(tar -xOf "$chart" galelb/values.yaml) == *"repository: $GALE_REGISTRY/${repository,,}"$'\n'* ]] ||
		{ echo "publish: $chart names another image; run ./build.sh release with the same GALE_REGISTRY" >&2 && exit 1; }
	skopeo login --username "$GITHUB_ACTOR" --password-stdin "$GALE_REGISTRY" <<<"$GH_TOKEN"
	skopeo copy --all "oci-archive:$image" "docker://$GALE_REGISTRY/${repository,,}:$version"
	skopeo inspect --raw --no-creds "docker://$GALE_REGISTRY/${repository,,}:$version" >/dev/null ||
		{ echo "publish: the chart's image cannot be pulled without a login; make it public, and publish again" >&2 && exit 1; }
else
	echo "publish: the chart is left out, because GALE_REGISTRY names no registry for its image" >&2
	rm -f "$chart"
	sed -i "/ $chart\$/d" SHA256SUMS
fi
gh release create "$tag" --repo "$repository" --verify-tag --title "GaleLB $version" \
	--notes "docs/reference/release-notes.md lists the changes, and docs/reference/packages.md describes the files." ./*
