"""Stands in for a network plugin: attaches a program at TCX in both directions, until this process ends.

The program sets the mark of each packet to 1. SIGUSR1 moves it to the first place. Needs Linux 6.6.
"""

import argparse
import ctypes
import os
import platform
import signal
import socket
import struct

PROG_LOAD, LINK_CREATE, SCHED_CLS, INGRESS, EGRESS, BEFORE = 5, 28, 3, 46, 47, 8
VERDICTS = {"accept": 0, "next": -1}


def bpf(command: int, fields: bytes) -> int:
    number = {"x86_64": 321, "aarch64": 280}[platform.machine()]
    result: int = ctypes.CDLL(None, use_errno=True).syscall(number, command, ctypes.create_string_buffer(fields, 128), 128)
    if result < 0:
        raise OSError(ctypes.get_errno(), f"bpf command {command}")
    return result


def load(verdict: int) -> int:
    # r0 = 1; skb->mark = r0; r0 = verdict; exit
    instructions = [(0xb7, 0, 0, 1), (0x63, 1, 8, 0), (0xb7, 0, 0, verdict), (0x95, 0, 0, 0)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("<BBhi", *one) for one in instructions))
    terms = ctypes.create_string_buffer(b"Dual BSD/GPL")
    fields = struct.pack("<IIQQ24x16s", SCHED_CLS, len(instructions), ctypes.addressof(code), ctypes.addressof(terms), b"network_plugin")
    return bpf(PROG_LOAD, fields)


def main() -> None:
    usage = argparse.ArgumentParser(description=__doc__)
    usage.add_argument("verdict", choices=VERDICTS, help="accept ends the chain, as Cilium's programs do")
    usage.add_argument("interfaces", nargs="+")
    options = usage.parse_args()
    program, flags = load(VERDICTS[options.verdict]), 0
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    while True:
        links = [bpf(LINK_CREATE, struct.pack("<IIII", program, socket.if_nametoindex(name), hook, flags))
                 for name in options.interfaces for hook in (INGRESS, EGRESS)]
        print("listening", flush=True)
        signal.sigwait([signal.SIGUSR1])
        for link in links:
            os.close(link)
        flags = BEFORE


main()
