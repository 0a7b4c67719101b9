# shellcheck shell=bash disable=SC2034,SC2154 # the parts of build.sh share their variables
# A part of build.sh: makes the packages.

verb_package() {
	local check=false rpm=false image=false out=.build/packages options=()
	while (($#)); do
		case $1 in
		--check) check=true ;;
		--rpm) rpm=true ;;
		--image) image=true ;;
		--suffix)
			[[ -n ${2:-} ]] || die 2 "package: --suffix needs a text, which is appended to the version"
			options=(-s "$2")
			shift
			;;
		*) die 2 "package: unknown argument $1; --check, --suffix S, --rpm and --image are known" ;;
		esac
		shift
	done
	build_all release
	rm -rf "$out"
	step "packages" package configs/package/build.sh "${options[@]}" bin "$out"
	sed 's,^,    .build/packages/,' "$logs/package.log"
	if $rpm; then
		step "RPM packages" package-rpm configs/package/rpm.sh "$out"
		sed 's,^,    .build/packages/,' "$logs/package-rpm.log"
	fi
	if $image; then
		step "OCI image" package-image configs/package/image.sh bin "$out"
		sed 's,^,    .build/packages/,' "$logs/package-image.log"
	fi
	if $check; then spawn configs/package/check.sh "$out"; fi
}
