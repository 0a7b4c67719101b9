#!/usr/bin/env bash
# build.sh - everything one does with this repository. `./build.sh help --all` lists the verbs; docs/HACKING.md explains them.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"
set -euo pipefail
unset CDPATH
root=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
cd "$root"

logs=$root/.build/logs
stamps=$root/.build/stamps
readonly last_release=0250af76
# Another prefix lets a second clone run beside this one.
export GALE_DEMO_PREFIX=${GALE_DEMO_PREFIX:-galedemo-} GALE_E2E_PREFIX=${GALE_E2E_PREFIX:-galee2e-}
# The scripts read numbers and the messages of apt and dotnet. LANGUAGE would override LC_ALL.
export LC_ALL=C.UTF-8 DOTNET_CLI_UI_LANGUAGE=en
unset LANGUAGE
PATH=$PATH:/usr/sbin:/sbin # su and ordinary users lack them
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false

usage() {
	cat <<'USAGE'
usage: ./build.sh VERB [arguments]
  demo [--once]                 run a cluster, and let nodes and replicas fail; with sudo, it installs its tools and forwards packets
  test [--all | NAME]           run the short tests, all tests, or those of one project; with sudo, also those that need root
  deps                          install all compilers, test tools and linters; needs sudo
  build                         compile gale-lb, gale-node, gale-kube and galectl into bin
  package                       make Debian packages and a tarball in .build/packages
  check                         before a commit: run the linters, and the unit tests that need no root

./build.sh help --all lists all verbs and options. docs/HACKING.md describes the test suites.
USAGE
}

full_usage() {
	cat <<'USAGE'
usage: ./build.sh VERB [arguments]
  deps [--build]                install what is missing with apt (needs root), or list it where there is no apt; --build: without
                                what only tests and the demo need
  build [--unoptimized | --for-tests | --quick]
                                the BPF programs, bin/gale-lb, bin/gale-node, bin/gale-kube, bin/galectl; --unoptimized: sooner;
                                --for-tests: also without gale-kube; --quick: without native code, as for the demo
  build --arch amd64|arm64      the same for other machines, in .build/ARCH/bin; gets their libraries from Debian 12
  package [--check] [--suffix S] [--rpm] [--image] [--arch amd64|arm64] [PROGRAM...]
                                Debian packages and a tarball in .build/packages; --check: as lintian and others see them;
                                --rpm: RPM packages too; --image: an OCI image too, without a registry; PROGRAM: only these
  release                       all packages and the image for both architectures, the chart, licences and checksums, in .build/dist
  lint                          analyzers, formatting and linters
  native                        release builds of all programs, tests of their packages, and a short end-to-end run; needs root
  advisories                    fails if a NuGet package has a known vulnerability
  check                         before a commit: lint, and the unit tests that need no root
  test [--all | --rest]         the short tests of each project, and the demo; --all: also slow and end-to-end tests; --rest: only those.
                                It skips the tests that this machine does not allow, unless GALE_FULL=1 is set
  test [NAME...] [--filter F]   all tests of the projects whose name contains a NAME, or that test such a library
                                --filter: only tests whose full name contains F, or any expression of dotnet test --filter
                                --shuffle: in a random order, which GALE_SHUFFLE_SEED repeats
  coverage [NAME...] [COMMIT]   the conditions in src that no unit test takes both ways; with NAME, those of one project and its own
                                tests; with COMMIT, only those changed since
  mutants [NAME...] [--since COMMIT] [--seed S] [--count N]
                                plants a random sample of small faults, in the files whose path contains a NAME, and lists those that
                                no unit test notices
  paused [NAME...]              the tests that need no root, while their processes are stopped for 3 s at random moments
  elsewhere VERB [arguments]    that command in a copy without git, in a closed directory with blanks, and in German; needs root
  nightly [--list] [--part K/N] [TEXT...]
                                each suite of docs/HACKING.md, or those that contain a TEXT; logs stay in .build/nightly; needs root
  demo [--once]                 three replicas, three nodes and a client in network namespaces; without root or BPF, on loopback
  demo --kubernetes [--once]    a Service of a real cluster, through a rolling update and a failover; needs root
  e2e [FILTER]                  the tests against real processes; needs root
  e2e --hosts systemd|INVENTORY [--keep] [-K] [--source | FILTER]
                                the tests of what the playbooks install, on hosts made on this machine (root) or your own;
                                --source: two of them build what they run; -K: ask for the password of sudo there
  kernels [VERSION...]          other kernels, booted by QEMU: programs load, packet cases pass, requests are forwarded; needs root
  kernels --interfaces[=PUBLIC:PRIVATE,...] [--igb] [VERSION...]
                                bulk traffic over bridges, macvlan, VLANs, bonds and cards on either side, by default in 6.12;
                                --igb: only the cards, as emulated Intel 82576 instead of virtio
  kernels --compilers [VERSION...]
                                the packet programs of clang 18 to 22 load, by default in 5.10 and 6.1; gets the compilers itself
  kernels --arm64 [VERSION...]  the packet cases on ARM64, and a cluster of both architectures, by default in 6.1 and 6.12-16k
  bench NAME [--quick] [--json FILE]
                                a benchmark; --quick: only to see that it works
  bench release [COMMIT]        fails if packets, traffic or writes are clearly slower than in the last release, or in COMMIT; needs root
  bench recovery [--programs DIRECTORY]
                                fails if clients notice too much of a dying server or balancer, beside HAProxy with keepalived;
                                --programs: those of that directory, without building any; needs root
  guides [NAME...] [--config FILE | --import]
                                the files of configs/examples with real servers, beside HAProxy; gets its packages itself; needs root.
                                --config: another lb.toml for one guide
  kubernetes [NAME|NUMBER...] [--proxy-mode iptables] [--list]
                                Services of type LoadBalancer on real clusters; gets its programs itself; needs root
  sim [--seeds N] [--seed S]    the deterministic simulator of address leases; sim --help lists all options
  slips [FILTER]                mistakes in networks, firewalls, servers and files, each of which must be named or harmless; needs root
  partitions [VARIANT...] [SET...] [--lanes N] [--watch SECONDS] [--programs DIRECTORY] [--json FILE]
                                sets of failed links, such as 12+1N, with which clients must be served and health must be right;
                                docs/internals/partitions.md has the names; --lanes: so many clusters at a time; --watch: each set
                                at least so long; --programs: those of that directory, without building any; needs root
  soak [MINUTES] [SEED] [--events all|N|KIND,...] [--release COMMIT]
                                random set-ups under random events, as clients see them; --events: only these of one seed;
                                --release: with the programs of that commit; needs root
  upgrade [COMMIT]              rolling upgrades under load from the last release, or from COMMIT, which it builds; needs root
  fuzz packets [--packets N] [--seed S] [--hook xdp|tc]
                                damaged packets through the packet programs; needs root
  fuzz conversations [--seeds N] [--seed S]
                                TCP and UDP flows through two replicas, with lost, late and stray packets and moves; needs root
  fuzz consensus [--seeds N] [--seed S] [--prove-plants]
                                replicas on the consensus engine under random faults of network, machines and disks
  fuzz memory-order             models of the fences that ARM64 needs, with herd7, which it gets itself
  fmt [--check]                 format C# and C, or only say what is not formatted
  clean                         remove what was built, and namespaces and pins that a killed run left behind
USAGE
}

source eng/build/common.sh
source eng/build/totals.sh
source eng/build/install.sh
source eng/build/compile.sh
source eng/build/lint.sh
source eng/build/test.sh
source eng/build/suites.sh
source eng/build/package.sh

select_architecture "$own_architecture"
use_dotnet
verb=${1:-help}
shift || true
if [[ ${1:-} == @(--help|-h) && $verb != sim ]]; then # the simulator describes its own options
	verb=help
	set -- --all
fi
trap leave EXIT
trap 'interrupted 130' INT
trap 'interrupted 143' TERM
case $verb in
deps | build | package | lint | advisories | check | test | coverage | mutants | paused | nightly | demo | e2e | kernels | bench | guides | \
	release | native | elsewhere | kubernetes | sim | slips | partitions | soak | upgrade | fuzz | fmt | clean)
	"verb_$verb" "$@"
	;;
help | -h | --help) if (($#)); then full_usage; else usage; fi ;;
*)
	usage >&2
	die 2 "unknown verb $verb"
	;;
esac
