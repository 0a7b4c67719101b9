#!/usr/bin/env bash
# sysroot.sh [--suite NAME] amd64|arm64 DIRECTORY PACKAGE... - unpacks packages of Debian 12, or of that suite, with all that they depend
# on, into DIRECTORY. dpkg-query --admindir DIRECTORY/var/lib/dpkg knows their versions and files.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
suites=(bookworm)
if [[ $1 == --suite ]]; then suites=("$2") && shift 2; fi
architecture=$1
cache=$root/.build/debian/${suites[0]}-$architecture tree=$(realpath -m "$2")
die() { echo "sysroot: $*" >&2 && exit 1; }
source "$root/eng/build/debian.sh"

update_lists
if [[ $tree/.packages -nt $cache/fresh && $(<"$tree/.packages") == "${*:3}" ]]; then exit; fi
rm -rf "$tree" "$cache"/archives/*.deb
private_apt apt-get install --download-only --yes --no-install-recommends "${@:3}"
mkdir -p "$tree/var/lib/dpkg/info"
for deb in "$cache"/archives/*.deb; do
	dpkg-deb --vextract "$deb" "$tree" | sed -n 's,^\.\(.*[^/]\)$,\1,p' >"$tree/var/lib/dpkg/info/$(dpkg-deb -f "$deb" Package).list"
	dpkg-deb -f "$deb" Package Version Architecture Maintainer Description
	printf 'Status: install ok installed\n\n'
done >"$tree/var/lib/dpkg/status"
# An absolute link would lead to a file of this machine.
find "$tree" -type l -lname '/*' | while read -r link; do ln -sfnr "$tree$(readlink "$link")" "$link"; done
echo "${*:3}" >"$tree/.packages"
