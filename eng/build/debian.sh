# shellcheck shell=bash disable=SC2154
# Gets packages of Debian for any suite and architecture, without installing them. The caller sets cache (a directory), suites and
# architecture, and defines die. GALE_KERNELS_MIRROR names a mirror, where this machine's apt has none.

readonly lists_days=7

# apt with a state of its own, which knows the suites and nothing of this machine.
private_apt() { "$1" -c "$cache/apt.conf" "${@:2}"; }

update_lists() {
	local mirror suite
	[[ -z $(find "$cache/fresh" -mtime "-$lists_days" 2>/dev/null) ]] || return 0
	# shellcheck disable=SC2016 # apt's own variable
	mirror=${GALE_KERNELS_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' 'Component: main' |
		grep -v security | sed -n 1p || true)}
	[[ -n $mirror ]] || die "this machine's apt knows no mirror of Debian; set GALE_KERNELS_MIRROR"
	mkdir -p "$cache/lists/partial" "$cache/archives/partial" "$cache/debs"
	: >"$cache/status"
	for suite in "${suites[@]}"; do
		echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main"
	done >"$cache/sources.list"
	cat >"$cache/apt.conf" <<-CONF
		Dir::State "$cache";
		Dir::State::status "$cache/status";
		Dir::State::lists "$cache/lists";
		Dir::Cache "$cache";
		Dir::Etc::sourcelist "$cache/sources.list";
		Dir::Etc::sourceparts "-";
		APT::Architecture "$architecture";
		#clear APT::Architectures;
		APT::Architectures { "$architecture"; };
		Acquire::Languages "none";
		APT::Sandbox::User "root";
	CONF
	private_apt apt-get update >"$cache/update.log" 2>&1 || die "no package lists: $(tail -n 1 "$cache/update.log")"
	touch "$cache/fresh"
}
