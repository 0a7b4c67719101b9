"""Writes configuration files. A file is a mapping of names to tables, or to lists of tables."""

import json
import pathlib
from collections.abc import Iterable, Mapping

from harness.rest import Json

Tables = Mapping[str, Json]


def member(ip: str, **keys: Json) -> dict[str, Json]:
    """Returns a replica's entry in the addresses of the quorum."""
    return {"ip": ip, "port": 9090, **keys}


def replica_tables(members: Iterable[Json], data: pathlib.Path | str, pins: pathlib.Path, key: pathlib.Path | None,
                   **quorum: Json) -> Tables:
    """Returns what each lb.toml needs, with the interfaces of e2e/topology.sh. merged() adds the settings of a test."""
    return {
        "private_interface": {"net_interface_private": "priv"},
        "public_interface": {"net_interface_public": "pub"},
        "load_balancer_quorum": {"addresses": list(members), "data_directory": data, **quorum},
        "data_plane": {"pin_path": pins},
        **({"security": {"cluster_key": key}} if key else {}),
    }


def merged(*files: Tables) -> Tables:
    """Joins the tables of equal names. A later key replaces an earlier one, and so does a later list of tables."""
    result: dict[str, Json] = {}
    for file in files:
        for name, value in file.items():
            result[name] = value if isinstance(value, list) else {**result.get(name, {}), **value}
    return result


def toml_value(value: Json) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {toml_value(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml_value, value)) + "]"
    return json.dumps(str(value) if isinstance(value, pathlib.Path) else value)


def toml_keys(table: Mapping[str, Json]) -> str:
    return "".join(f"{key} = {toml_value(value)}\n" for key, value in table.items())


def toml_tables(tables: Tables) -> str:
    parts = []
    for name, value in tables.items():
        if isinstance(value, list):
            parts += [f"[[{name}]]\n{toml_keys(table)}" for table in value]
        else:
            parts.append(f"[{name}]\n{toml_keys(value)}")
    return "\n".join(parts)
