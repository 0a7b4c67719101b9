#!/usr/bin/env bash
# arm64.sh KERNEL DIRECTORY - for run.sh --arm64: boots an unpacked kernel with arm64-init. The guest is lb-3 and node-2 of a cluster whose
# other machines are namespaces here. Afterwards it runs the packet cases. Prints results as lib.sh describes them.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
kernel=$1 work=$2 prefix=${GALE_E2E_PREFIX:-galee2e-} address=10.98.1.50
topology=("$root/e2e/topology.sh" -p "$prefix" -l 3 -n 2)
export GALE_FAILOVER=arp GALE_MOVING_SOURCES=1 GALE_FLOWS=16384 GALE_XDP_MODE=tc
# An emulated machine is slow.
export GALE_FAILOVER_TIME=5s GALE_CHECKS_TIMEOUT=30s GALE_NODE_CHECK_INTERVAL=10s GALE_NODE_CHECK_TIMEOUT=10s
trap '"${topology[@]}" down >>"$work/checks.log" 2>&1' EXIT
trap 'exit 143' TERM

in_ns() { nsenter --net="/run/netns/$prefix$1" "${@:2}"; }
daemon() { (in_ns "$@" >>"$work/$1.log" 2>&1 &); } # NAMESPACE COMMAND...
ask() { in_ns "lb-$1" curl -fsS --max-time 20 "http://127.0.0.1:5555$2"; } # REPLICA PATH

check() { # NAME COMMAND...
	if "${@:2}" >>"$work/checks.log" 2>&1; then echo "1 0 0 $1"; else echo "0 1 0 $1: $(tail -n 1 "$work/checks.log")"; fi
}
eventually() { # COMMAND...
	local deadline=$((SECONDS + 600))
	until "$@"; do
		((SECONDS < deadline)) && kill -0 "$guest" || return 1
		sleep 2
	done
}

make_initramfs() {
	local stage=$work/stage name file
	"$root/eng/build/sysroot.sh" arm64 "$root/.build/arm64/guest" busybox-static iproute2 libssl3 libstdc++6 >"$work/packages.log"
	cp -a "$root/.build/arm64/guest" "$stage"
	rm -rf "${stage:?}"/usr/{share,lib/*/gconv} "${stage:?}/var"
	mkdir -p "$stage"/{proc,sys,dev,run,tmp,var/run}
	cp -a "$root/.build/arm64/tests" "$stage/"
	cp "$root"/.build/arm64/bin/* "$stage/usr/bin/"
	cp "$root/e2e/kernels/arm64-init" "$stage/init"
	cp "$root/configs/kube.toml" "$stage/"
	"${topology[@]}" lb-config 3 /tmp >"$stage/lb.toml"
	"${topology[@]}" node-config 2 >"$stage/node.toml"
	for name in virtio_pci virtio_net sch_ingress cls_bpf; do
		mkdir -p "$stage/modules/$name"
		modprobe -d "$kernel" -S "${kernel##*/}" --show-depends "$name" | awk '$1 == "insmod" { print NR, $2 }' |
			while read -r number file; do xz -dcf "$file" >"$stage/modules/$name/$number.ko"; done
	done
	(cd "$stage" && find . | cpio -o -H newc --quiet) >"$work/initramfs"
	rm -rf "$stage"
}

# The namespace lb-3 only connects the guest to the switches.
connect_guest() {
	local side card
	in_ns node-2 ip link set priv down
	for side in pub priv; do
		in_ns lb-3 ip address flush dev "$side"
		in_ns lb-3 ip link add "br-$side" up type bridge mcast_snooping 0
		in_ns lb-3 ip link set "$side" master "br-$side"
	done
	for card in 0:pub 1:priv 2:priv; do
		side=${card#*:} card=tap${card%:*}
		in_ns lb-3 ip tuntap add "$card" mode tap
		in_ns lb-3 ip link set "$card" master "br-$side" up
		cards+=(-netdev "tap,id=$card,ifname=$card,script=no,downscript=no,vnet_hdr=off" -device "virtio-net-pci,netdev=$card,romfile=")
	done
}

# Kernels with 16 KB pages get the processor of a Raspberry Pi 5. The others get that of a Raspberry Pi 4, which has no LSE atomics.
boot() {
	local cpu=cortex-a72
	[[ $kernel != *-16k ]] || cpu=cortex-a76
	in_ns lb-3 qemu-system-aarch64 -M virt -accel tcg,thread=single -cpu "$cpu" -smp 2 -m 2048 -nodefaults -no-reboot -display none \
		-serial stdio "${cards[@]}" -kernel "$(find "$kernel" -name 'vmlinuz*')" -initrd "$work/initramfs" \
		-append "console=ttyAMA0 quiet panic=-1 nowatchdog cryptomgr.notests rdinit=/init" <>"$work/keyboard" 2>&1 |
		tee "$work/console.log" | sed -un 's/^result: //p'
}

digests_are_equal() {
	ask 1 /api/v1/status | jq -e '.nodes.routable == 2' && ask 1 /api/v1/cluster | jq -e '
		[.members[] | select(.reachable and .table_digest) | [.applied_index, .table_digest]] | length == 3 and (unique | length) == 1'
}
is_held_here() { [[ $(ask 1 /metrics && ask 2 /metrics) == *"galelb_service_address_held{address=\"$address\"} 1"* ]]; }
both_nodes_answer() {
	[[ $(for _ in {1..30}; do in_ns client curl -fsS --max-time 10 "http://$address:8080/" || echo failed; echo; done |
		sort -u | xargs) == "node-1 node-2" ]]
}
guest_forwards() {
	in_ns lb-1 "$root/bin/galectl" addresses move "$address" 10.98.2.3 && ! is_held_here && both_nodes_answer && ! is_held_here
}

# The server of node-1 keeps connections open.
connection_survives() {
	in_ns client python3 - "$address" "${prefix}lb-3" <<-'PYTHON'
		import http.client, subprocess, sys, time
		def ask(connection):
		    connection.request("GET", "/")
		    return connection.getresponse().read().strip()
		connections = (http.client.HTTPConnection(sys.argv[1], 8080, timeout=200) for _ in range(50))
		held = next(connection for connection in connections if ask(connection) == b"node-1")
		held.auto_open = False
		time.sleep(10)  # for its copy
		for card in "tap0", "tap1":
		    subprocess.run(["ip", "-n", sys.argv[2], "link", "set", card, "nomaster"], check=True)
		sys.exit(ask(held) != b"node-1")
	PYTHON
}

cards=()
make_initramfs
"${topology[@]}" up >"$work/checks.log"
connect_guest
mkfifo "$work/keyboard"
boot &
guest=$!
for n in 1 2; do
	"${topology[@]}" lb-config "$n" "$work" >"$work/lb-$n.toml"
	daemon "lb-$n" "$root/bin/gale-lb" --config "$work/lb-$n.toml"
done
"${topology[@]}" node-config 1 >"$work/node.toml"
daemon node-1 "$root/e2e/servers/http_node.py" node-1 0.0.0.0 8080
daemon node-1 "$root/bin/gale-node" --config "$work/node.toml"

check "replicas and nodes of both architectures: equal digests" eventually digests_are_equal
check "the ARM64 replica takes an address, and forwards to both nodes" eventually guest_forwards
check "a connection survives the loss of that replica" connection_survives
check "an x86-64 replica holds the address, and forwards" eval 'is_held_here && both_nodes_answer'
echo 1<>"$work/keyboard"
wait "$guest"
