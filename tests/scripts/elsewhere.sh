#!/usr/bin/env bash
# elsewhere.sh ARGUMENT... - runs build.sh with these arguments in a copy of the last commit as people have it: from a ZIP file, below a
# directory src, with a blank in a long path, in a closed home directory, and in German. ./build.sh elsewhere calls it.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
top=$(mktemp -d)
trap 'if (($?)); then echo "elsewhere: the copy stays in $top" >&2; else rm -rf --one-file-system "$top"; fi' EXIT
copy="$top/home/src/my projects/with a name that makes the path of a socket too long/galelb"
fail() { echo "elsewhere: $*" >&2 && exit 1; }

chmod 755 "$top"
localedef -i de_DE -f UTF-8 "$top/de_DE.UTF-8" || fail "the sources of locales are missing: apt-get install locales"
umask 077
mkdir -p "$copy"
git -c "safe.directory=$root" -C "$root" archive HEAD | tar -x --no-same-permissions -C "$copy"
chown -R nobody: "$top/home"
cd "$copy"
find . -type f -print0 | xargs -0 sha256sum >"$top/sums"
list_outside() { find "$top/home" -path "$copy" -prune -o -print | sort; }
outside=$(list_outside)

command=(./build.sh "$@")
[[ $* != test ]] || command=(tests/scripts/series.sh test "test --rest")
env -u LC_ALL LOCPATH="$top" LANG=de_DE.UTF-8 LANGUAGE=de SUDO_UID="$(id -u nobody)" SUDO_GID="$(id -g nobody)" "${command[@]}"

sha256sum --quiet -c "$top/sums" || fail "build.sh has changed files of the sources"
! grep -F "$top" /proc/mounts || fail "build.sh has left these mounts"
diff <(echo "$outside") <(list_outside) || fail "build.sh has left files beside the sources"
