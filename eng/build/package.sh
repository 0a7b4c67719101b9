# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: makes the packages.

verb_package() {
	local check=false rpm=false image=false out=.build/packages options=() names=() target=$own_architecture
	while (($#)); do
		case $1 in
		--check) check=true ;;
		--rpm) rpm=true ;;
		--image) image=true ;;
		gale-lb | gale-node | gale-kube | galectl) names+=("$1") ;;
		--arch)
			[[ -n ${2:-} ]] || die 2 "package: --arch needs amd64 or arm64"
			target=$2
			shift
			;;
		--suffix)
			[[ -n ${2:-} ]] || die 2 "package: --suffix needs a text, which is appended to the version"
			options=(-s "$2")
			shift
			;;
		*) die 2 "package: unknown argument $1; --arch A, --check, --suffix S, --rpm, --image and names of programs are known" ;;
		esac
		shift
	done
	if $image || $check; then
		[[ -z ${names[*]} && $target == "$own_architecture" ]] ||
			die 2 "package: --image and --check need all programs, for this machine; release makes an image for both architectures"
	fi
	# Compilers that stay for the next project would keep their memory while the native compiler needs it.
	if ((${#names[@]})); then export UseSharedCompilation=false MSBUILDDISABLENODEREUSE=1; fi
	if [[ $target != "$own_architecture" ]]; then
		build_all quick galectl # it writes its completions
		out=.build/$target/packages
	fi
	select_architecture "$target"
	build_all release "${names[@]}"
	rm -rf "$out"
	step "packages" package eng/package/build.sh "${options[@]}" -a "$target" "$bin" "$out" "${names[@]}"
	sed "s,^,    $out/," "$logs/package.log"
	if $rpm; then
		step "RPM packages" package-rpm eng/package/rpm.sh "$out"
		sed "s,^,    $out/," "$logs/package-rpm.log"
	fi
	if $image; then
		step "OCI image" package-image eng/package/image.sh bin "$out"
		sed "s,^,    $out/," "$logs/package-image.log"
	fi
	if $check; then spawn eng/package/check.sh "$out"; fi
}

verb_release() {
	(($# == 0)) || die 2 "release: takes no arguments"
	local out=.build/dist.new target other=arm64
	[[ $own_architecture == amd64 ]] || other=amd64
	hash rpmbuild python3 || die 1 "release: needs: apt-get install rpm python3"
	select_architecture "$other" # fails early if a tool is missing
	rm -rf "$out" .build/dist
	for target in "$own_architecture" "$other"; do
		select_architecture "$target"
		build_all release
		step "Debian packages and tarball for $target" package eng/package/build.sh -a "$target" "$bin" "$out"
	done
	step "RPM packages" package-rpm eng/package/rpm.sh "$out"
	step "OCI image" package-image eng/package/image.sh bin "$out" "$other" "$bin" "$sysroot"
	step "Helm chart" package-chart eng/package/chart.sh "$out"
	step "bundled components" package-components eng/package/components.py "$out" / "$sysroot"
	(cd "$out" && files=(*) && sha256sum "${files[@]}" >SHA256SUMS)
	mv "$out" .build/dist
	printf '    %s\n' .build/dist/*
}
