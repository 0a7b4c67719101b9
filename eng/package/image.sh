#!/usr/bin/env bash
# image.sh BIN OUT - an OCI image of all programs in the directory OUT, for `podman load -i FILE`. It needs no registry: the image
# has the executables of the directory BIN, and the libraries of this machine that they load. Called by `./build.sh package --image`.
# image.sh BIN OUT ARCH OTHER-BIN SYSROOT - the same for a second architecture too, with the libraries below SYSROOT.
set -euo pipefail
umask 022
(($# == 2 || $# == 5)) || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2; }
bin=$(realpath "$1")
version=$("$bin/gale-lb" --version | cut -d' ' -f2)
out=$(realpath "$2")/gale-lb-${version%%+*}-oci.tar
time=${SOURCE_DATE_EPOCH:-$(date +%s)}
created=$(date -u -d "@$time" +%Y-%m-%dT%H:%M:%SZ)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree blobs=$work/image/blobs/sha256
mkdir -p "$blobs"

# Each library goes to a directory that the loader searches by itself.
add_library() { # SYSROOT TRIPLET NAME
	local file=$1/usr/lib/$2/$3
	[[ ! -e $tree/usr/lib/$3 ]] || return 0
	[[ -e $file ]] || file=$1/lib/$2/$3
	[[ -e $file ]] || { echo "package: the image needs $file" >&2 && exit 1; }
	install -m 755 "$file" "$tree/usr/lib/$3"
	add_needed "$1" "$2" "$file"
}
add_needed() { # SYSROOT TRIPLET FILE
	local name names
	names=$(LC_ALL=C readelf --dynamic "$3" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p')
	for name in $names; do add_library "$1" "$2" "$name"; done
}

make_tree() { # ARCH BIN SYSROOT
	local name triplet=x86_64-linux-gnu
	[[ $1 == amd64 ]] || triplet=aarch64-linux-gnu
	rm -rf "$tree"
	mkdir -p "$tree"/{etc/gale-lb,etc/gale-node,etc/gale-kube,proc,sys,dev,run,tmp,var/lib/gale-lb,usr/bin,usr/lib,usr/share/zoneinfo}
	chmod 1777 "$tree/tmp"
	ln -s usr/lib "$tree/lib"
	ln -s usr/lib "$tree/lib64"
	for name in gale-lb gale-node gale-kube galectl; do
		install -m 755 "$2/$name" "$tree/usr/bin/"
		add_needed "$3" "$triplet" "$2/$name"
	done
	add_library "$3" "$triplet" libssl.so.3 # the executables load it by name
	install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$tree/etc/ssl/certs/ca-certificates.crt"
	printf 'root:x:0:0:root:/:/sbin/nologin\n' >"$tree/etc/passwd"
	printf 'root:x:0:\n' >"$tree/etc/group"
}

store() { # TYPE FILE : moves the file to its place, and sets descriptor to the fields that refer to it
	local digest
	digest=$(sha256sum "$2" | cut -d' ' -f1)
	printf -v descriptor '"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s' "$1" "$digest" "$(stat -c %s "$2")"
	mv "$2" "$blobs/$digest"
}

store_image() { # ARCH BIN SYSROOT : sets descriptor
	local content layer
	make_tree "$@"
	tar -C "$tree" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$time" -cf "$work/layer.tar" .
	content=$(sha256sum "$work/layer.tar" | cut -d' ' -f1)
	gzip -1n "$work/layer.tar"
	store layer.v1.tar+gzip "$work/layer.tar.gz"
	layer=$descriptor
	cat >"$work/config" <<-JSON
		{"created":"$created","architecture":"$1","os":"linux",
		"config":{"Entrypoint":["/usr/bin/gale-lb"],"Cmd":["--config","/etc/gale-lb/lb.toml"],
		"Env":["PATH=/usr/bin","DOTNET_EnableDiagnostics=0","DOTNET_BUNDLE_EXTRACT_BASE_DIR=/tmp"],"StopSignal":"SIGTERM",
		"Labels":{"org.opencontainers.image.title":"gale-lb","org.opencontainers.image.version":"$version",
		"org.opencontainers.image.licenses":"Apache-2.0"}},"rootfs":{"type":"layers","diff_ids":["sha256:$content"]},
		"history":[{"created":"$created","created_by":"eng/package/image.sh"}]}
	JSON
	store config.v1+json "$work/config"
	cat >"$work/manifest" <<-JSON
		{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{$descriptor},"layers":[{$layer}]}
	JSON
	store manifest.v1+json "$work/manifest"
	descriptor+=",\"platform\":{\"architecture\":\"$1\",\"os\":\"linux\"}"
}

index() { printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json","manifests":[%s]}\n' "$1"; }

store_image "$(dpkg --print-architecture)" "$bin" ''
if (($# == 5)); then
	first=$descriptor
	store_image "${@:3}"
	index "{$first},{$descriptor}" >"$work/both"
	store index.v1+json "$work/both"
fi
index "{$descriptor,\"annotations\":{\"org.opencontainers.image.ref.name\":\"localhost/gale-lb:latest\"}}" >"$work/image/index.json"
echo '{"imageLayoutVersion":"1.0.0"}' >"$work/image/oci-layout"
tar -C "$work/image" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$time" -cf "$out" oci-layout index.json blobs
echo "${out##*/}"
