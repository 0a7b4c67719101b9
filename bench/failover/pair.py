"""Two balancers with keepalived, nftables and conntrackd: what GaleLB is compared with."""

import os
import signal

from gale import TIMEOUT
from harness.checks import wait

INTERFACES = {"pub": "10.98.1.60", "priv": "10.98.2.60"}  # the service address, and the one to which nodes answer
ADDRESSES = ", ".join(INTERFACES.values())

# Connections follow conntrackd's manual: TCP windows are not checked, and packets of unknown connections do not create an entry.
SETTINGS = ["net.ipv4.ip_forward=1", "net.netfilter.nf_conntrack_tcp_be_liberal=1", "net.netfilter.nf_conntrack_tcp_loose=0"]

RULES = f"""
table ip balancer {{
    chain before {{
        type nat hook prerouting priority dstnat
        ip daddr {INTERFACES["pub"]} tcp dport 8080 dnat to jhash ip saddr . tcp sport mod 3 \\
            map {{ 0 : 10.98.2.11, 1 : 10.98.2.12, 2 : 10.98.2.13 }}
    }}
    chain after {{
        type nat hook postrouting priority srcnat
        oifname "priv" ip daddr 10.98.2.11-10.98.2.13 snat to {INTERFACES["priv"]}
    }}
    chain unknown {{
        type filter hook input priority filter
        ip daddr {{ {ADDRESSES} }} meta l4proto tcp drop
    }}
}}
"""

KEEPALIVED = """
global_defs {{
    script_user root
    enable_script_security
    vrrp_version 3
}}
vrrp_sync_group balancer {{
    group {{
        pub
        priv
    }}
    notify_master "{conntrackd} -C {config} -B"
    notify_backup "{conntrackd} -C {config} -n"
}}
"""

INSTANCE = """
vrrp_instance {interface} {{
    state BACKUP
    nopreempt
    interface {interface}
    virtual_router_id {id}
    priority {priority}
    advert_int 0.1
    virtual_ipaddress {{
        {address}/24 dev {interface}
    }}
}}
"""

CONNTRACKD = """
Sync {{
    Mode NOTRACK {{
        DisableExternalCache On
        DisableInternalCache On
    }}
    UDP {{
        IPv4_address 10.98.2.{own}
        IPv4_Destination_Address 10.98.2.{peer}
        Port 3780
        Interface priv
        SndSocketBuffer 4194304
        RcvSocketBuffer 4194304
        Checksum on
    }}
}}
General {{
    HashSize 32768
    HashLimit 131072
    LockFile {data}/conntrackd-{own}.lock
    UNIX {{
        Path {data}/conntrackd-{own}.control
    }}
    NetlinkBufferSize 4194304
    NetlinkBufferSizeMaxGrowth 8388608
    Filter From Userspace {{
        Protocol Accept {{
            TCP
        }}
        Address Ignore {{
            IPv4_address 127.0.0.1
        }}
    }}
}}
"""


class Pair:
    """The machines are those behind the replicas of gale-lb."""

    address = INTERFACES["pub"]

    def __init__(self, options):
        self.network, self.data, self.programs = options.network, options.data, options.keepalived
        self.machines = (options.replicas + 1, options.replicas + 2)
        self.daemons = {}
        for n in self.machines:
            self.configure(n, self.machines[n == self.machines[0]])
            self.run(n, "sysctl", "-qw", *SETTINGS)
            (self.data / "nft").write_text(RULES)
            self.run(n, "nft", "-f", self.data / "nft")
            self.daemons[n] = {"conntrackd": self.start(n, "conntrackd", "-C", self.data / f"conntrackd-{n}")}
            self.restart(n)

    def configure(self, n, peer):
        config = self.data / f"conntrackd-{n}"
        config.write_text(CONNTRACKD.format(own=n, peer=peer, data=self.data))
        text = KEEPALIVED.format(conntrackd=self.programs / "conntrackd", config=config)
        for number, (interface, address) in enumerate(INTERFACES.items(), 51):
            text += INSTANCE.format(interface=interface, id=number, priority=100 + n, address=address)
        (self.data / f"keepalived-{n}").write_text(text)

    def run(self, n, *command):
        return self.network.on(f"lb-{n}", *command)

    def start(self, n, program, *arguments):
        # In a session of its own, so that its children can be signalled too.
        return self.network.launch(f"lb-{n}", self.data / "log", "setsid", self.programs / program, *arguments)

    def restart(self, n):
        if "keepalived" in self.daemons[n]:
            self.daemons[n]["keepalived"].wait()
        self.daemons[n]["keepalived"] = self.start(
            n, "keepalived", "--vrrp", "--dont-fork", "--log-console", "--no-syslog", "-f", self.data / f"keepalived-{n}",
            "-p", self.data / f"keepalived-{n}.pid", "-r", self.data / f"vrrp-{n}.pid")

    def holders(self):
        return [n for n in self.machines if self.address in self.run(n, "ip", "-4", "-brief", "address", "show", "dev", "pub")]

    def holder(self):
        return self.holders()[0]

    def prepare(self, leads):
        wait("keepalived gives the address to one machine", lambda: len(self.holders()) == 1, TIMEOUT)

    def signal(self, n, number):
        """To all processes if they are paused or continue, otherwise to keepalived."""
        for name, daemon in self.daemons[n].items():
            if name == "keepalived" or number in (signal.SIGSTOP, signal.SIGCONT):
                os.killpg(daemon.pid, number)

    def stop(self):
        for n in self.machines:
            for daemon in self.daemons[n].values():
                daemon.stop()
            self.run(n, "nft", "delete", "table", "ip", "balancer")
