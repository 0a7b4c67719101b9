"""Tests the files of replicas by reading them back."""

import pathlib
import tomllib
import unittest

from harness.configs import member, merged, replica_tables, toml_tables

PINS = pathlib.Path("/sys/fs/bpf/gale")


class ConfigTests(unittest.TestCase):
    def test_Merged_SettingsOfATest_ExtendTablesAndReplaceLists(self) -> None:
        common = replica_tables([member("10.98.2.1", role="witness")], "/data", PINS, pathlib.Path("/key"), failover_time="1s")
        own = {"public_interface": {"net_interface_public": "priv"}, "data_plane": {"shared_machines": True}, "nodes": [{"name": "new"}]}
        self.assertEqual(tomllib.loads(toml_tables(merged({"nodes": [{"name": "old"}]}, common, own))), {
            "private_interface": {"net_interface_private": "priv"},
            "public_interface": {"net_interface_public": "priv"},
            "load_balancer_quorum": {
                "addresses": [{"ip": "10.98.2.1", "port": 9090, "role": "witness"}], "data_directory": "/data", "failover_time": "1s"},
            "data_plane": {"pin_path": "/sys/fs/bpf/gale", "shared_machines": True},
            "security": {"cluster_key": "/key"},
            "nodes": [{"name": "new"}],
        })

    def test_ReplicaTables_WithoutAKey_HaveNoSecurity(self) -> None:
        self.assertNotIn("security", replica_tables([member("10.98.2.1")], "/data", PINS, None))
