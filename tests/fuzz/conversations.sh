#!/usr/bin/env bash
# tests/fuzz/conversations.sh [--seeds N] [--seed S]: random TCP and UDP conversations through the packet programs of two replicas
# (tests/GaleLb.Bpf.Tests/Conversations). The packet fuzzer's program runs them. Needs root.
exec "$(dirname "${BASH_SOURCE[0]}")/packets.sh" conversations "$@"
