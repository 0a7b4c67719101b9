#!/usr/bin/env python3
"""Ends with 0 if this process may load an XDP program, and otherwise prints why not. The program is attached to nothing."""

import ctypes
import os
import platform
import struct
import sys

BPF = {"x86_64": 321, "aarch64": 280}[platform.machine()]
PROG_LOAD, XDP = 5, 6
RETURN_PASS = bytes.fromhex("b700000002000000 9500000000000000")

program, license_ = ctypes.create_string_buffer(RETURN_PASS), ctypes.create_string_buffer(b"GPL")
request = struct.pack("IIQQ", XDP, len(RETURN_PASS) // 8, ctypes.addressof(program), ctypes.addressof(license_))
if ctypes.CDLL(None, use_errno=True).syscall(BPF, PROG_LOAD, request, len(request)) < 0:
    print(os.strerror(ctypes.get_errno()))
    sys.exit(1)
