# shellcheck shell=bash
# unpack_packages NAME PACKAGE... : unpacks packages of the distribution into .build/bench/NAME and prints its path. They are not
# installed: where systemd runs, they would start their services on this machine.
unpack_packages() {
	local directory=$PWD/.build/bench/$1 package
	if [[ ! -f $directory/packages || $(<"$directory/packages") != "${*:2}" ]]; then
		rm -rf "$directory.new"
		mkdir -p "$directory.new/partial"
		apt-get install --download-only --reinstall --yes --no-install-recommends -o "Dir::Cache::archives=$directory.new" "${@:2}" >"$directory.log" 2>&1 || {
			echo "bench: ${*:2} cannot be downloaded; try apt-get update:" >&2
			tail -n 3 "$directory.log" >&2
			return 1
		}
		for package in "$directory.new"/*.deb; do dpkg-deb --extract "$package" "$directory.new"; done
		echo "${*:2}" >"$directory.new/packages"
		rm -rf "$directory"
		mv "$directory.new" "$directory"
	fi
	echo "$directory"
}

# libraries_of DIRECTORY : for LD_LIBRARY_PATH
libraries_of() { find "$1" -name '*.so.*' -printf '%h\n' | sort -u | paste -sd:; }
