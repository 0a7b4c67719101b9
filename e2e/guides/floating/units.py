"""Checks and programs in the packaged units. A fifth address has programs that record their calls."""

import time

from floating.failures import GALE, WITNESS, Pair
from floating.traffic import ADDRESSES, NET
from harness.checks import wait
from pages import FILE, REPLICAS

ADDRESS = f"{NET}54"
CALLS = "/var/log/calls"
RECORD = f"""#!/bin/sh
echo "$1 $GALE_NAME $GALE_ADDRESSES" >>{CALLS}
"""
SECTION = f"""
[[floating]]
name = "recorded"
addresses = ["{ADDRESS}"]
prefer = ["{NET}2", "{NET}1"]
exec = ["/usr/bin/pgrep", "-x", "watched"]
check = {{ interval = "1s", rise = 2, fall = 2 }}
on_hold = ["/usr/sbin/record", "hold"]
on_release = ["/usr/sbin/record", "release"]
"""
NODE = f"""
[load_balancer]
addresses = [{{ ip = "{NET}1" }}, {{ ip = "{NET}2" }}]
[security]
node_token_file = "/etc/gale-node/token"
[health_check]
interval = "1s"
"""
# It outlives gale-lb in a shutdown, so that no failed check causes on_release there.
START_WATCHED = "systemd-run -p DefaultDependencies=no --collect --unit watched --uid nobody /usr/bin/watched 3600"


class Units:
    """Begins with all addresses on new-2, and leaves those of the guide on new-1."""

    def __init__(self, pair: Pair) -> None:
        self.pair, self.hosts, self.report, self.say = pair, pair.hosts, pair.report, pair.network.say
        self.expected: dict[int, list[str]] = {1: [], 2: []}

    def run(self) -> None:
        self.add_address()
        self.fail_check()
        self.restart_programs()
        self.reboot()
        self.pause()
        self.check_node()

    def expect_calls(self, what: str, calls: dict[int, str]) -> None:
        """Waits until each server has had exactly the earlier calls and this one."""
        for n, call in calls.items():
            self.expected[n].append(f"{call} recorded {ADDRESS}")

        def recorded() -> bool:
            found = {n: self.hosts.run(n, f"cat {CALLS}").splitlines() for n in self.expected}
            if found != self.expected:
                raise OSError(f"the calls are {found}")
            return True

        wait(what, recorded, 60)
        self.report.require(what, True)

    def add_address(self) -> None:
        self.say("a reload adds an address")
        for n in REPLICAS:
            self.hosts.run(n, f"cat >/usr/sbin/record; chmod +x /usr/sbin/record; touch {CALLS}; cp /usr/bin/{{sleep,watched}}", RECORD)
            self.hosts.run(n, f"cat >>{FILE}", SECTION)
        self.hosts.run(2, START_WATCHED)
        for n in REPLICAS:
            self.hosts.run(n, "systemctl reload gale-lb")
        self.expect_calls("pgrep as exec finds a process of another user, and on_hold runs", {2: "hold"})
        self.hosts.run(1, START_WATCHED)

    def fail_check(self) -> None:
        self.hosts.run(2, "systemctl stop watched")
        self.expect_calls("a failed exec moves the address", {2: "release", 1: "hold"})
        self.hosts.run(2, START_WATCHED)
        self.expect_calls("the address returns to the preferred replica", {1: "release", 2: "hold"})

    def restart_programs(self) -> None:
        began = self.say("gale-lb-programs restarts")
        for n in self.expected:
            self.hosts.run(n, "systemctl restart gale-lb-programs.service")
        time.sleep(6)  # longer than the checks need to fall, and than a lease
        self.expect_calls("a restart of gale-lb-programs runs no program", {})
        answers = {each.answer for client in self.pair.clients.values() for each in client.since(began)}
        self.report.require("a restart of gale-lb-programs moves no address", "new-1" not in answers)

    def reboot(self) -> None:
        with self.pair.measure(GALE, "reboot", 1):
            self.hosts.run(2, "touch /run/former-boot; systemctl --no-block start reboot.target --job-mode=replace-irreversibly")
        self.hosts.enter(2, "test ! -e /run/former-boot && systemctl is-active gale-lb  # → active")
        self.pair.recover(GALE, "reboot", 2)
        self.expect_calls("a reboot of the holder runs on_release, and the boot runs nothing", {2: "release", 1: "hold"})

    def pause(self) -> None:
        """The watchdog would end the pause after 10 s, so the process must still be stopped after on_release."""
        self.say("gale-lb hangs")
        process = int(self.hosts.run(1, "systemctl show --value -p MainPID gale-lb"))
        self.hosts.run(1, f"test {process} -gt 0; kill -STOP {process}")
        self.expect_calls("SIGSTOP of gale-lb runs on_release", {1: "release"})
        self.report.require("gale-lb still hangs then", self.hosts.run(1, f"ps -o state= {process} || true").strip() == "T")
        moving = ("nginx", "dnsmasq", "OpenVPN")
        wait("the addresses leave a hanging gale-lb", lambda: all(self.pair.clients[name].last() == "new-2" for name in moving))
        self.expect_calls("on_hold runs again after the watchdog has restarted gale-lb", {1: "hold"})
        self.pair.wait_until_answered()
        for name in moving:
            self.hosts.enter(1, f"galectl addresses move {ADDRESSES[name]} {NET}1 && echo moved  # → moved")
        self.pair.recover(GALE, "SIGSTOP and moves", 2)

    def check_node(self) -> None:
        self.say("gale-node checks a unit and a process")
        token = self.hosts.run(1, "galectl tokens create nodes node")
        self.hosts.run(WITNESS, "apt-get install -y ~/gale-node_*.deb")
        self.hosts.run(WITNESS, "install -m 640 -g gale-node /dev/stdin /etc/gale-node/token", token)
        for key in ("unit", "process"):
            self.hosts.run(WITNESS, "cat >/etc/gale-node/node.toml; systemctl restart gale-node", f'{NODE}{key} = "watched"\n')
            for command, routable in ((START_WATCHED, 1), ("systemctl stop watched", 0)):
                self.hosts.run(WITNESS, command)
                self.hosts.enter(1, f"galectl status  # → {routable} of 1 routable")
            self.report.require(f"the packaged gale-node follows its check of a {key}", True)
        self.hosts.run(WITNESS, "apt-get purge -y gale-node")
