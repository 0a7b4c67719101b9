#!/usr/bin/env bash
# rpm.sh DIRECTORY - makes an RPM package of each Debian package in a directory, beside it. Needs rpmbuild; called by `./build.sh package --rpm`.
# Files and dependencies on libraries are the same. What systemd and the kernel need to know is told by the scripts below.
set -euo pipefail
umask 022
directory=$(realpath "$1")
command -v rpmbuild >/dev/null || { echo "package: --rpm needs rpmbuild: apt-get install rpm" >&2 && exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

field() { dpkg-deb -f "$1" "$2"; }

scripts() { # NAME
	local units=() others=()
	case $1 in
	gale-lb)
		units=(gale-lb-backup.timer gale-lb-addresses.service gale-lb.service gale-lb-programs.service)
		others=(gale-lb-backup.service gale-lb-programs.socket)
		;;
	gale-node) units=(gale-node.service) ;;
	gale-kube) units=("'gale-kube@*.service'") ;;
	*) return 0 ;;
	esac
	cat <<-SCRIPTS
		%post
		systemd-sysusers $1.conf
		for saved in /etc/$1/*.toml.rpmsave; do
			if [ "\$1" = 1 ] && [ -f "\$saved" ]; then echo "$1: your configuration is in \$saved; move it back before the next start or boot"; fi
		done
		[ -d /run/systemd/system ] || exit 0
		if [ -f /usr/lib/sysctl.d/50-$1.conf ]; then sysctl --quiet --load=/usr/lib/sysctl.d/50-$1.conf 2>/dev/null || true; fi
		systemctl daemon-reload

		%posttrans
		# After an upgrade. A first installation starts nothing.
		[ ! -d /run/systemd/system ] || systemctl try-restart ${units[*]}

		%preun
		[ "\$1" = 0 ] || exit 0
		# The units stay enabled, so that they start at boot again after a reinstallation.
		if [ -d /run/systemd/system ]; then systemctl stop ${units[*]} ${others[*]}; fi
	SCRIPTS
	# Without the package, nobody could remove the programs from the interfaces.
	[[ $1 != gale-lb ]] || echo 'gale-lb --config /etc/gale-lb/lb.toml --detach || true'
	printf '\n%%postun\n[ ! -d /run/systemd/system ] || systemctl daemon-reload\n'
}

for deb in "$directory"/*.deb; do
	name=$(field "$deb" Package) tree=$work/$(field "$deb" Package)
	target=$(field "$deb" Architecture | sed 's/amd64/x86_64/; s/arm64/aarch64/')
	rm -rf "$tree"
	dpkg-deb -x "$deb" "$tree"
	rm -rf "$tree"/usr/share/{lintian,doc/"$name"/changelog.gz}
	if [[ -d $tree/usr/share/zsh ]]; then mv "$tree"/usr/share/zsh/{vendor-completions,site-functions}; fi
	{
		cat <<-SPEC
			Name: $name
			Version: $(field "$deb" Version)
			Release: 1
			Summary: $(field "$deb" Description | head -1)
			License: Apache-2.0
			Requires: libssl.so.3()(64bit)
			$([[ $name == galectl ]] || echo 'Requires: systemd')
			$([[ $name != gale-lb ]] || printf 'Requires: procps-ng\nRecommends: galectl')
			$(field "$deb" Breaks | sed -nE 's/^(.+) \(<< (.+)\)$/Conflicts: \1 < \2/p')

			%description
			$(field "$deb" Description | sed 1d)

			%install
			cp -a $tree/. %{buildroot}/

		SPEC
		scripts "$name"
		echo
		echo "%files"
		(cd "$tree" && find . \( -type f -o -type l \) -printf '/%P\n' | sort | sed 's,^/etc/,%config(noreplace) /etc/,')
		(cd "$tree" && find "usr/share/doc/$name" -type d -printf '%%dir /%p\n' | sort)
	} >"$work/$name.spec"
	# The executables have their managed code at their end: nothing may strip them.
	SOURCE_DATE_EPOCH=$(stat -c %Y "$tree/usr/bin/$name") rpmbuild -bb --quiet --target "$target" \
		-D "_topdir $work/rpm" -D "_rpmdir $directory" -D '_rpmfilename %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' -D '_build_id_links none' \
		-D 'debug_package %{nil}' -D '__os_install_post %{nil}' -D '_binary_payload w3.zstdio' -D '_buildhost localhost' \
		-D 'use_source_date_epoch_as_buildtime 1' -D 'clamp_mtime_to_source_date_epoch 1' "$work/$name.spec" | sed "/^Building /d"
	(cd "$directory" && ls "$name"-[0-9]*."$target".rpm)
done
