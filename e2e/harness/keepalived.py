"""keepalived with advertisements every 0.1 s."""

import pathlib

INSTANCE = """
vrrp_instance service {{
    interface {interface}
    version 3
    advert_int 0.1
    virtual_router_id 51
    priority {priority}
    virtual_ipaddress {{
        {address}/24
    }}
}}
"""


def command(file: pathlib.Path, interface: str, address: str, preferred: bool) -> list[object]:
    """Writes the file of one machine, and returns the command that runs it."""
    file.write_text(INSTANCE.format(interface=interface, address=address, priority=101 if preferred else 100))
    return ["keepalived", "--vrrp", "--dont-fork", "--log-console", "--no-syslog", "-f", file, "-p", f"{file}.pid", "-r", f"{file}.vrrp"]
