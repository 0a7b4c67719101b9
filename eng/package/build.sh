#!/usr/bin/env bash
# build.sh [-a ARCH] [-s SUFFIX] [-z LEVEL] BIN OUT [NAME...] - the Debian packages gale-lb, gale-node, gale-kube and galectl
# and a tarball of all, made from the executables in the directory BIN, in the directory OUT.
# Called by `./build.sh package`; needs no root.
#
#   NAME        only these packages, and no tarball
#   -a ARCH     of the executables: amd64 or arm64. If this machine has the other one, bin/galectl writes the completions
#   -s SUFFIX   appended to the version, for packages of the same sources that must differ, and for sources without their repository
#   -z LEVEL    of compression, 0 (none, and no tarball) to 9 (default 6)
#
# In a clone a package's version says of which commit it is, and a later build of other sources has a later one as Debian orders them:
# 0.2.0+git20260131120000.1a2b3c4, by the commit's time (UTC), or by the present and with ".dirty" where sources were changed since.
set -euo pipefail
umask 022 # directories and files are packaged with the rights that they are made with
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)

own=$(dpkg --print-architecture)
suffix='' level=6 architecture=$own
while getopts a:s:z: option; do
	case $option in
	a) architecture=$OPTARG ;;
	s) suffix=+$OPTARG ;;
	z) level=$OPTARG ;;
	*) sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2 ;;
	esac
done
shift $((OPTIND - 1))
(($# >= 2)) || { sed -n '2,/^set/{/^set/d;s/^# \{0,1\}//;p}' "$0" >&2 && exit 2; }
compression=(-Zxz -z"$level")
if ((level == 0)); then compression=(-Znone); fi
bin=$(realpath "$1")
mkdir -p "$2"
out=$(realpath "$2")
work=$(mktemp -d "$out/.build.XXXXXX")
chmod g-s "$work"
trap 'rm -rf "$work"' EXIT

version=$(sed -n 's/.*<VersionPrefix>\(.*\)<.*/\1/p' "$root/Directory.Build.props")
[[ $version =~ ^[0-9]+(\.[0-9]+)+$ ]] || { echo "package: Directory.Build.props has no VersionPrefix" >&2 && exit 1; }
release=$version
[[ $suffix =~ ^(\+[a-z0-9.]+)?$ ]] || { echo "package: -s ${suffix#+}: lower-case letters, digits and dots expected" >&2 && exit 2; }
# The same sources make the same packages, byte for byte.
if [[ -e $root/.git ]]; then
	repository() { git --no-optional-locks -c 'safe.directory=*' -C "$root" "$@"; }
	time=$(repository log -1 --format=%ct) commit=$(repository log -1 --format=%h)
	if [[ -n $(repository status --porcelain) ]]; then time=$(date +%s) commit+=.dirty; fi
	version+=+git$(date -u -d "@$time" +%Y%m%d%H%M%S).$commit
else
	time=$(stat -c %Y "$root/Directory.Build.props")
fi
version+=$suffix
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$time}
maintainer=${GALE_MAINTAINER:-The GaleLB authors <galelb@localhost.localdomain>}
day=$(LC_ALL=C date -u -d "@$SOURCE_DATE_EPOCH" '+%B %-d, %Y')

put() { # MODE SOURCE TARGET : into the tree of the package at hand
	install -D -m "$1" "$2" "$tree/$3"
}
manual() { # TARGET : from standard input, dated
	mkdir -p "$tree/usr/share/man/$(dirname "$1")"
	sed "s/^\.Dd .*/.Dd $day/" | gzip -9n >"$tree/usr/share/man/$1.gz"
}
manual_of_keys() { # PROGRAM FILE
	awk -v "program=$1" -v "file=$2" -f "$here/config-man.awk" "$root/docs/reference/configuration.md" | manual "man5/$1.toml.5"
}

gale_lb() {
	put 755 "$bin/gale-lb" usr/bin/gale-lb
	put 644 "$root/configs/lb.toml" etc/gale-lb/lb.toml
	put 644 "$root/configs/lb.schema.json" usr/share/gale-lb/lb.schema.json
	put 644 "$here/gale-lb/gale-lb.service" "usr/lib/systemd/system/gale-lb.service"
	put 644 "$here/gale-lb/gale-lb-pins.service" usr/lib/systemd/system/gale-lb-pins.service
	put 644 "$here/gale-lb/gale-lb-programs.socket" usr/lib/systemd/system/gale-lb-programs.socket
	put 644 "$here/gale-lb/gale-lb-programs.service" usr/lib/systemd/system/gale-lb-programs.service
	put 644 "$here/gale-lb/gale-lb-addresses.service" usr/lib/systemd/system/gale-lb-addresses.service
	put 644 "$here/gale-lb/gale-lb-backup.service" usr/lib/systemd/system/gale-lb-backup.service
	put 644 "$here/gale-lb/gale-lb-backup.timer" usr/lib/systemd/system/gale-lb-backup.timer
	put 644 "$here/gale-lb/sysusers.conf" usr/lib/sysusers.d/gale-lb.conf
	put 644 "$root/configs/package/gale-lb/sysctl.conf" usr/lib/sysctl.d/50-gale-lb.conf
	put 644 "$root/configs/monitoring/alerts.yml" usr/share/gale-lb/monitoring/alerts.yml
	put 644 "$root/configs/monitoring/grafana.json" usr/share/gale-lb/monitoring/grafana.json
	put 644 "$here/completion/services.bash" usr/share/bash-completion/completions/gale-lb
	put 644 "$here/completion/_gale-lb" usr/share/zsh/vendor-completions/_gale-lb
	manual man8/gale-lb.8 <"$root/docs/man/gale-lb.8"
	manual_of_keys gale-lb /etc/gale-lb/lb.toml
}

gale_node() {
	put 755 "$bin/gale-node" usr/bin/gale-node
	put 644 "$root/configs/node.toml" etc/gale-node/node.toml
	put 644 "$root/configs/node.schema.json" usr/share/gale-node/node.schema.json
	put 644 "$here/gale-node/gale-node.service" usr/lib/systemd/system/gale-node.service
	put 644 "$here/gale-node/sysusers.conf" usr/lib/sysusers.d/gale-node.conf
	put 644 "$here/gale-node/l2.conf" usr/share/doc/gale-node/examples/l2.conf
	put 644 "$here/gale-node/l3.conf" usr/share/doc/gale-node/examples/l3.conf
	put 644 "$here/gale-node/service.conf" usr/share/doc/gale-node/examples/service.conf
	put 644 "$here/completion/services.bash" usr/share/bash-completion/completions/gale-node
	put 644 "$here/completion/_gale-node" usr/share/zsh/vendor-completions/_gale-node
	manual man8/gale-node.8 <"$root/docs/man/gale-node.8"
	manual_of_keys gale-node /etc/gale-node/node.toml
}

gale_kube() {
	put 755 "$bin/gale-kube" usr/bin/gale-kube
	put 644 "$root/configs/kube.toml" etc/gale-kube/example.toml
	put 644 "$here/gale-kube/gale-kube@.service" usr/lib/systemd/system/gale-kube@.service
	put 644 "$here/gale-kube/sysusers.conf" usr/lib/sysusers.d/gale-kube.conf
	put 644 "$root/configs/kubernetes/rbac.yaml" usr/share/gale-kube/rbac.yaml
	put 755 "$root/configs/kubernetes/kubeconfig.sh" usr/share/gale-kube/kubeconfig.sh
	put 644 "$here/completion/services.bash" usr/share/bash-completion/completions/gale-kube
	put 644 "$here/completion/_gale-kube" usr/share/zsh/vendor-completions/_gale-kube
	manual man8/gale-kube.8 <"$root/docs/man/gale-kube.8"
	manual_of_keys gale-kube /etc/gale-kube/NAME.toml
}

galectl() {
	local runnable=$bin/galectl
	[[ $architecture == "$own" ]] || runnable=$root/bin/galectl
	put 755 "$bin/galectl" usr/bin/galectl
	mkdir -p "$tree"/usr/share/{bash-completion/completions,zsh/vendor-completions}
	"$runnable" completion bash >"$tree/usr/share/bash-completion/completions/galectl"
	# An autoloaded function's file is run at its first use: it defines itself, and then has to answer.
	{ echo '#compdef galectl' && "$runnable" completion zsh && echo '_galectl "$@"'; } >"$tree/usr/share/zsh/vendor-completions/_galectl"
	manual man1/galectl.1 <"$root/docs/man/galectl.1"
}

# The runtime inside loads the system's libssl by itself, whichever it finds.
libraries='libc6 (>= 2.34), libssl3 | libssl3t64'
declare -A depends=(
	[gale-lb]="$libraries, libelf1 | libelf1t64, procps, systemd (>= 249), zlib1g"
	[gale-node]="$libraries, libelf1 | libelf1t64, systemd (>= 249), zlib1g"
	[gale-kube]="$libraries, systemd (>= 249)"
	[galectl]="$libraries"
) recommends=([gale-lb]='galectl, ethtool, iproute2' [gale-node]='' [gale-kube]='' [galectl]='') summaries=(
	[gale-lb]='clustered layer-4 load balancer: a replica'
	[gale-node]='clustered layer-4 load balancer: heartbeats of a node'
	[gale-kube]='clustered layer-4 load balancer: Services of Kubernetes'
	[galectl]='clustered layer-4 load balancer: command line'
) descriptions=(
	[gale-lb]=' Three or five replicas agree by Raft on which nodes may take traffic; each
 forwards in its own kernel with XDP and TC, also while this program restarts.'
	[gale-node]=' Checks the services of this machine and reports them to one replica of
 gale-lb after the other.'
	[gale-kube]=' Runs beside each replica of gale-lb, and serves the Services of type
 LoadBalancer of Kubernetes clusters.'
	[galectl]=' Shows the state of a cluster of gale-lb and changes it, through the REST
 interface of any replica.'
)

# The backup timer of gale-lb runs galectl. That of an older release cannot read the backups, and up to 0.4.0 saves none.
declare -A breaks=([gale-lb]="galectl (<< $release)")

control() { # NAME
	cat <<CONTROL
Package: $1
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$tree" | cut -f1)
Depends: ${depends[$1]}
${recommends[$1]:+Recommends: ${recommends[$1]}
}${breaks[$1]:+Breaks: ${breaks[$1]}
}Section: net
Priority: optional
Description: ${summaries[$1]}
${descriptions[$1]}
CONTROL
}

package() { # NAME
	local name=$1 script
	tree=$work/$name
	mkdir -p "$tree"
	"${name//-/_}"
	"$here/manual.py" "$tree/usr/share/doc/$name" # messages, help texts and configuration files name its pages
	cp -a "$tree/." "$work/all/"
	put 644 "$here/copyright" "usr/share/doc/$name/copyright"
	mkdir -p "$tree/DEBIAN"
	cat <<CHANGELOG | gzip -9n >"$tree/usr/share/doc/$name/changelog.gz"
$name ($version) unstable; urgency=medium

  * This version. What changed since the one before is in the repository's log.

 -- $maintainer  $(LC_ALL=C date -u -R -d "@$SOURCE_DATE_EPOCH")
CHANGELOG
	cat "$here/lintian" >"$work/lintian"
	if [[ -f $here/$name/lintian ]]; then cat "$here/$name/lintian" >>"$work/lintian"; fi
	put 644 "$work/lintian" "usr/share/lintian/overrides/$name"
	control "$name" >"$tree/DEBIAN/control"
	(cd "$tree" && find etc -type f -printf '/%p\n' 2>/dev/null | sort) >"$tree/DEBIAN/conffiles" || true
	[[ -s $tree/DEBIAN/conffiles ]] || rm "$tree/DEBIAN/conffiles"
	(cd "$tree" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$tree/DEBIAN/md5sums"
	for script in postinst prerm postrm; do
		if [[ -f $here/$name/$script ]]; then install -m 755 "$here/$name/$script" "$tree/DEBIAN/$script"; fi
	done
	dpkg-deb --root-owner-group "${compression[@]}" --build "$tree" "$out/${name}_${version}_$architecture.deb" >/dev/null
	echo "${name}_${version}_$architecture.deb"
}

mkdir -p "$work/all"
names=(gale-lb gale-node gale-kube galectl)
if (($# > 2)); then names=("${@:3}"); fi
for name in "${names[@]}"; do package "$name"; done

if ((level == 0 || $# > 2)); then exit; fi
# The tarball is unpacked over / (docs/operations/install.md), also over an older one: the configurations in it must not take the place of
# yours.
top=gale-lb-$version-linux-${architecture/amd64/x64}
install -D -m 644 "$root/LICENSE" "$work/all/usr/share/doc/gale-lb/LICENSE"
tar -C "$work/all" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" --transform "s,^\./,$top/,;s,\.toml$,.toml.sample," \
	-cf - ./etc ./usr | gzip -n"$level" >"$out/$top.tar.gz"
echo "$top.tar.gz"
