#!/usr/bin/env bash
# image.sh BIN OUT - an OCI image of all programs in the directory OUT, for `podman load -i FILE`. It needs no registry: the image
# has the executables of the directory BIN, and the libraries of this machine that they load. Called by `./build.sh package --image`.
set -euo pipefail
umask 022
(($# == 2)) || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2; }
bin=$(realpath "$1")
version=$("$bin/gale-lb" --version | cut -d' ' -f2)
out=$(realpath "$2")/gale-lb-${version%%+*}-oci.tar
time=${SOURCE_DATE_EPOCH:-$(date +%s)}
created=$(date -u -d "@$time" +%Y-%m-%dT%H:%M:%SZ)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree blobs=$work/image/blobs/sha256
mkdir -p "$blobs" "$tree"/{etc/gale-lb,etc/gale-node,etc/gale-kube,proc,sys,dev,run,tmp,var/lib/gale-lb,usr/bin,usr/lib,usr/share/zoneinfo}
chmod 1777 "$tree/tmp"
ln -s usr/lib "$tree/lib64"

# The executables load those of the second line by name. Each library goes to a directory that the loader searches by itself.
libraries() {
	local file
	for file in "$bin"/{gale-lb,gale-node,gale-kube,galectl} "$(library libbpf.so.1)" "$(library libssl.so.3)" "$(library libcrypto.so.3)"; do
		echo "$file"
		ldd "$file" | sed -n 's/.* => \(\/[^ ]*\) .*/\1/p; s/^\t\(\/[^ ]*\) .*/\1/p'
	done | sort -u
}
library() { # NAME : its path here
	local path
	path=$(ldconfig -p | sed -n "s,^\t${1//./\\.} .*x86-64.* => ,,p" | head -1)
	[[ $path ]] || { echo "package: --image needs $1 on this machine" >&2 && exit 1; }
	echo "$path"
}
files=$(libraries)
while read -r file; do
	case $file in
	"$bin"/*) install -m 755 "$file" "$tree/usr/bin/" ;;
	*) install -m 755 "$(realpath "$file")" "$tree/usr/lib/${file##*/}" ;;
	esac
done <<<"$files"
install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$tree/etc/ssl/certs/ca-certificates.crt"
printf 'root:x:0:0:root:/:/sbin/nologin\n' >"$tree/etc/passwd"
printf 'root:x:0:\n' >"$tree/etc/group"

blob() { # FILE : moved to its place; its digest
	local digest
	digest=$(sha256sum "$1" | cut -d' ' -f1)
	mv "$1" "$blobs/$digest"
	echo "$digest"
}
size() { stat -c %s "$blobs/$1"; }

tar -C "$tree" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$time" -cf "$work/layer.tar" .
content=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
gzip -1n "$work/layer.tar"
layer=$(blob "$work/layer.tar.gz")
cat >"$work/config" <<JSON
{"created":"$created","architecture":"amd64","os":"linux","config":{"Entrypoint":["/usr/bin/gale-lb"],"Cmd":["--config","/etc/gale-lb/lb.toml"],
"Env":["PATH=/usr/bin","DOTNET_EnableDiagnostics=0","DOTNET_BUNDLE_EXTRACT_BASE_DIR=/tmp"],"StopSignal":"SIGTERM",
"Labels":{"org.opencontainers.image.title":"gale-lb","org.opencontainers.image.version":"$version","org.opencontainers.image.licenses":"Apache-2.0"}},
"rootfs":{"type":"layers","diff_ids":["sha256:$content"]},"history":[{"created":"$created","created_by":"configs/package/image.sh"}]}
JSON
config=$(blob "$work/config")
cat >"$work/manifest" <<JSON
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
"config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"sha256:$config","size":$(size "$config")},
"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+gzip","digest":"sha256:$layer","size":$(size "$layer")}]}
JSON
manifest=$(blob "$work/manifest")
cat >"$work/image/index.json" <<JSON
{"schemaVersion":2,"manifests":[{"mediaType":"application/vnd.oci.image.manifest.v1+json","digest":"sha256:$manifest","size":$(size "$manifest"),
"annotations":{"org.opencontainers.image.ref.name":"localhost/gale-lb:latest"}}]}
JSON
echo '{"imageLayoutVersion":"1.0.0"}' >"$work/image/oci-layout"
tar -C "$work/image" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$time" -cf "$out" oci-layout index.json blobs
echo "${out##*/}"
