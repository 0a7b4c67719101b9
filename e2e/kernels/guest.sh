#!/usr/bin/env bash
# guest.sh - what is checked inside a kernel that run.sh has booted: programs, packet cases, and forwarding by every mode.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
export GALE_XDP_MODE=native GALE_DECAPSULATION=xdp
# shellcheck source=e2e/kernels/lib.sh
source "$root/e2e/kernels/lib.sh"

# A redirect into a veth needs its peer's NAPI, which before 5.13 only an XDP program turns on; since then topology.sh's GRO does. A card has
# no such need. The nodes' program, told of no address, passes everything.
wake_far_ends() {
	local side
	[[ $(printf '5.13\n%s\n' "$(uname -r)" | sort -V | head -n 1) != 5.13 ]] || return 0
	for side in pub priv; do
		in_ns "switch-$side" ip link set dev lb-1 xdpdrv object "$root/.build/bpf/galenode.bpf.o" section xdp || return
	done
}

bring_up() {
	"${topology[@]}" up && wake_far_ends || return
	start_replica
	start_nodes
	await_nodes
}

is_native() { # NAMESPACE INTERFACE : with a program in the driver, not behind it
	local link
	link=$(ip -n "$prefix$1" link show dev "$2")
	[[ $link == *' xdp '* ]] || {
		echo "$link"
		return 1
	}
}

# tcp ADDRESS:PORT NODE : requests on new connections, answered by the node; one of many packets
tcp() {
	local _ answer
	for _ in {1..20}; do
		answer=$(in_ns client curl -gsS --max-time 30 "http://$1/") || return
		[[ $answer == "$2" ]] || {
			echo "$1 answered '$answer', not '$2'"
			return 1
		}
	done
	answer=$(in_ns client curl -gsS --max-time 60 "http://$1/bytes/200000" | wc -c)
	((answer == 200000)) || {
		echo "$1 gave $answer of 200000 bytes"
		return 1
	}
}

# udp ADDRESS NODE [CLIENT] : datagrams, some in fragments, each answered by the node with what was asked. The replica does not fragment: it tells the client of a
# smaller way, whose next datagram fits.
udp() {
	in_ns "${3:-client}" python3 - "$1" "$2" <<-'PYTHON'
		import errno, socket, sys
		address, node = sys.argv[1:]
		for size in [20] * 20 + [4000] * 5:
		    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as asking:
		        asking.settimeout(30)
		        asking.connect((address, 8080))
		        question = b"q" * size
		        for is_last in False, True:
		            try:
		                asking.send(question)
		                answer = asking.recv(65535)
		                break
		            except OSError as error:
		                if is_last or error.errno != errno.EMSGSIZE:
		                    raise
		        if answer != node.encode() + b" " + question:
		            sys.exit(f"{address}: another answer to {size} bytes: {answer[:40]}")
	PYTHON
}

forward() { # IN WORDS
	local family node address
	for family in 4 6; do
		node=node-$((family == 4 ? 1 : 2))
		for mode in 1:L4 2:L2 3:L3; do
			address=$(service "${mode%:*}" "$family")
			[[ $family == 4 ]] || address="[$address]"
			check "TCP over IPv$family forwarded by ${mode#*:}$1" tcp "$address:8080" "$node"
		done
		check "UDP over IPv$family forwarded by L4$1" udp "$(service 1 "$family")" "$node"
		check "UDP over IPv$family forwarded by L2$1" udp "$(service 2 "$family")" "$node"
		check "ping of a service address$1, IPv$family" in_ns client ping -n -c 3 -W 20 "$(service 1 "$family")"
	done
}

goes_on() {
	kill -KILL "$lb"
	wait "$lb"
	! status || return
	tcp 10.98.9.1:8080 node-1 && tcp '[fd98:9::1]:8080' node-2
}

# What the killed process left, taken over by one whose clients' packets are seen in TC.
take_over_in_tc() {
	sed -i 's/^xdp_mode = .*/xdp_mode = "tc"/' "$work/lb.toml"
	daemon lb-1 lb-1 "$root/bin/gale-lb" --config "$work/lb.toml"
	within 400 both_routable && status | jq -e '.data_plane.mode == "tc"' >/dev/null && ! is_native lb-1 pub >/dev/null || {
		tail -n 5 "$work/lb-1.log"
		return 1
	}
}

# Senders leave checksums to the card from here on, but where an XDP program reads what they send.
leave_checksums() {
	local place
	for place in client:pub switch-pub:client switch-pub:lb-1 switch-priv:lb-1 node-{1,2}:p{ub,riv} switch-pub:node-{1,2}; do
		in_ns "${place%:*}" ethtool -K "${place#*:}" tx on tso on >/dev/null || return
	done
}

# are_half_done INTERFACE : whether TCP that comes to the replica by it has its checksum for a card to finish (TP_STATUS_CSUMNOTREADY)
are_half_done() {
	local watcher
	in_ns lb-1 timeout 100 python3 - "$1" <<-'PYTHON' &
		import socket, struct, sys
		sol_packet, packet_auxdata, checksum_not_ready = 263, 8, 8
		all_protocols = 3 # those who ask for one protocol see packets after the programs
		with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(all_protocols)) as interface:
		    interface.setsockopt(sol_packet, packet_auxdata, 1)
		    interface.bind((sys.argv[1], all_protocols))
		    while True:
		        packet, beside, _, sender = interface.recvmsg(100, 100)
		        if sender[1] == 0x0800 and sender[2] != socket.PACKET_OUTGOING and packet[9] == socket.IPPROTO_TCP:
		            break
		if not struct.unpack("I", beside[0][2][:4])[0] & checksum_not_ready:
		    sys.exit(f"{sys.argv[1]}: the checksum is whole")
	PYTHON
	watcher=$!
	within 100 eval "download 10.98.9.1:8080; ! kill -0 $watcher 2>/dev/null" && wait "$watcher"
}

count_of() { # REASON : packets
	in_ns lb-1 curl -fsS --max-time 10 http://127.0.0.1:5555/metrics | awk -v name="galelb_packets_total{reason=\"$1\"}" '$1 == name { print $2 }'
}

# counts_more REASON COMMAND... : whether it succeeds, and more packets than before had that reason
counts_more() {
	local reason=$1 before
	shift
	before=$(count_of "$reason") && "$@" && (($(count_of "$reason") > before))
}

upload() { # ADDRESS NODE
	local answer
	answer=$(head -c 200000 /dev/zero | in_ns client curl -gsS --max-time 120 -H Expect: --data-binary @- "http://$1/take/200000") && [[ $answer == "$2" ]]
}

download() { # ADDRESS
	local bytes
	bytes=$(in_ns client curl -gsS --max-time 120 "http://$1/bytes/200000" | wc -c) && ((bytes == 200000))
}

is_refused() { # ADDRESS : a connection to it, and a datagram, by an error rather than by silence
	in_ns client python3 - "$1" <<-'PYTHON'
		import socket, sys
		address = sys.argv[1]
		family = socket.AF_INET6 if ":" in address else socket.AF_INET
		for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
		    with socket.socket(family, kind) as asking:
		        asking.settimeout(30)
		        try:
		            asking.connect((address, 8080))
		            asking.send(b"q" * 100)
		            asking.recv(100)
		        except ConnectionRefusedError:
		            continue
		        sys.exit(f"{address} answers")
	PYTHON
}

# The replica resets the handshake of a probe, once it has seen the answer.
sees_handshakes() {
	in_ns lb-1 curl -fsS --max-time 30 http://127.0.0.1:5555/metrics | grep 'step="completed"} [1-9]' &&
		in_ns node-1 nstat -as TcpExtEmbryonicRsts | grep Embryonic && ! grep 'PathWatcher failed' "$work/lb-1.log"
}

none_routable() { status | jq -e '.nodes.routable == 0 and .data_plane.applied_index >= .raft.applied_index' >/dev/null; }

# What the programs answer themselves, to packets whose checksums are half done. A change of the way is heard of a moment later. Who has been told
# of a size asks for no larger ones either: the larger size comes first.
answer() {
	local family node address web
	for family in 4 6; do
		node=$((family == 4 ? 1 : 2))
		address=$(service 1 "$family")
		web=$([[ $family == 4 ]] && echo "$address:8080" || echo "[$address]:8080")
		ip -n "${prefix}lb-1" link set pub mtu 1400
		check "IPv$family segments too big for the way to the client: the node is told" within 60 counts_more answered_too_big download "$web"
		ip -n "${prefix}lb-1" link set pub mtu 1500
		ip -n "${prefix}lb-1" "-$family" route add "$(own "$node" "$family")" dev priv mtu 1300
		check "IPv$family segments too big for the way to the node: the client is told" within 60 counts_more answered_too_big upload "$web" "node-$node"
		ip -n "${prefix}lb-1" "-$family" route del "$(own "$node" "$family")" dev priv
	done
	kill "${agents[@]}"
	check "both nodes leave" within 400 none_routable
	for family in 4 6; do
		check "a service without nodes refuses TCP and UDP, IPv$family" is_refused "$(service 1 "$family")"
	done
}

start_machine
dotnet "$root/tests/GaleLb.Bpf.Tests/bin/Release/net10.0/GaleLb.Bpf.Tests.dll" kernel >"$results" ||
	say "0 1 0 the packet programs' checks ended with status $?"
check "gale-lb with native XDP and two gale-node: both nodes routable" bring_up
check "native XDP on the replica's public interface" is_native lb-1 pub
check "native XDP on the nodes' interfaces, which unwrap" eval 'is_native node-1 priv && is_native node-2 priv'
forward ''
check "handshakes are counted, and probes are answered" within 120 sees_handshakes
check "forwarding goes on after kill -9 of gale-lb" goes_on
check "gale-lb takes over with clients' packets in TC" take_over_in_tc
forward ' in TC'
check "senders leave checksums to the card" leave_checksums
check "checksums of clients' packets come half done" are_half_done pub
check "checksums of nodes' packets come half done" are_half_done priv
forward ' in TC, checksums half done'
answer
# shellcheck source=e2e/kernels/shared.sh
. "$root/e2e/kernels/shared.sh"
check "a replica on a shared machine" start_shared plain:plain
check "a client outside reaches nodes on that machine and on others" moves_shared_bulk client
check "a client on that machine reaches both" moves_shared_bulk lb-1
if [[ $(uname -r) == 5.1[01].* ]]; then
	say "0 0 1 large datagrams to the machine's own address: this kernel drops them"
else
	check "large datagrams to the machine's own address" eval 'udp 10.98.1.1 here lb-1 && udp fd98:1::1 here lb-1'
fi
# shellcheck source=e2e/kernels/wireguard.sh
. "$root/e2e/kernels/wireguard.sh"
over_wireguard
# shellcheck source=e2e/kernels/tunnels.sh
. "$root/e2e/kernels/tunnels.sh"
over_tunnel_devices
check "the kernel has warned of nothing" is_unharmed
finish
