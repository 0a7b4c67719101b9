"""What the Python tests and benchmarks share. Their scripts put the directory e2e into PYTHONPATH.

    namespaces   moves a thread to a network namespace
    processes    runs commands, and measures processes
    machines     the namespaces of one run: commands, sockets and faults
    configs      writes lb.toml and other TOML files
    keys         cluster keys and tokens
    replicas     starts gale-lb, and reads its status and its log
    rest         calls HTTP APIs
    checks       waits and asserts
    etcd, keepalived   the options of these products
"""

import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = ROOT / "bin"
