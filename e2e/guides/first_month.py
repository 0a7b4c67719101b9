"""Continues on the tutorial's cluster with the recipes of docs/operations, and checks that their results survive a reboot."""

from harness.checks import Failed
from harness.processes import call
from hosts import HOSTS, HostReader
from pages import CLIENT, MONITOR, REPLICAS

REPLACED, OBSERVER = 3, 4
MEMBERS = (*REPLICAS, OBSERVER)
MACHINES = (*MEMBERS, MONITOR)
# One host is both the machine of Prometheus and the server of the second service.
OWN_ADDRESSES = {"10.0.0.10": f"10.0.0.{MONITOR}", "10.0.0.11": f"10.0.0.{MONITOR}", "10.0.0.": "10.97.2."}
DEMO, FLOATING, SHOP = "10.0.0.50", "10.0.0.60", "10.0.0.70"
QUERY = "promtool query instant http://127.0.0.1:9090"
WEB_UNIT = """\
[Service]
ExecStart=python3 -m http.server -d /srv 8080
[Install]
WantedBy=multi-user.target
"""


class FirstMonth:
    def __init__(self, reader: HostReader) -> None:
        self.reader = reader

    def run(self) -> None:
        for n in (*REPLICAS, MONITOR):
            self.install_web_server(n)
        steps = (
            self.add_service, self.add_floating_address, self.add_observer, self.set_up_prometheus, self.reinstall_package,
            self.replace_machine, self.reboot_all, self.check_units_of_all_packages)
        for step in steps:
            step()
            print(f"ok  {step.__name__.replace('_', ' ')}", flush=True)

    def add_service(self) -> None:
        self.reader.follow_recipe("scheduling.md", "The nodes of a service")
        self.copy_and_reload()
        self.expect_services()

    def add_floating_address(self) -> None:
        self.reader.follow_recipe("floating.md", "Add an address")
        self.copy_and_reload()
        self.expect_servers(FLOATING, 1)

    def add_observer(self) -> None:
        self.reader.follow_recipe("maintenance.md", "Observers")
        self.expect_members()
        self.enter(1, f"galectl addresses move {SHOP} 10.0.0.{OBSERVER} && echo moved  # → moved")
        self.enter(1, f"galectl addresses | grep {SHOP}  # → 10.0.0.{OBSERVER}:")
        self.expect_services()

    def set_up_prometheus(self) -> None:
        self.reader.follow_recipe("monitoring.md", "Prometheus")
        self.enter(1, "systemctl stop web")
        self.expect_alert("GaleLbRisk", code="node_failed", node="demo-1")
        self.expect_alert("GaleLbPreferredReplicaFails", floating="web", address=FLOATING, replica="10.0.0.1")
        self.expect_servers(FLOATING, 2)
        self.enter(1, "systemctl start web")
        self.expect_services()

    def reinstall_package(self) -> None:
        self.reader.follow_recipe("recovery.md", "Every day")
        self.reader.follow_recipe("install.md", "Remove")
        self.expect_members()

    def replace_machine(self) -> None:
        self.reader.power_off(REPLACED)
        call(HOSTS, "erase", f"new-{REPLACED}")
        self.expect_servers(DEMO, 1, 2)
        self.reader.power_on(REPLACED)
        self.reader.admit_root(REPLACED)
        self.install_web_server(REPLACED)
        self.reader.follow_recipe("recovery.md", "Replacing a replica")
        self.expect_members()
        self.expect_services()

    def reboot_all(self) -> None:
        for action in ("stop", "start"):
            for n in MACHINES:
                call(HOSTS, action, f"new-{n}")
        booted = self.reader.run(MONITOR, "date +%s").strip()
        self.expect_members()
        self.expect_services()
        self.expect_servers(FLOATING, 1)
        self.enter(2, "systemctl is-active gale-lb-backup.timer && systemctl start gale-lb-backup && ls /var/backups/gale-lb/*.backup")
        self.enter(MONITOR, f"{QUERY} 'sum(up and timestamp(up) > {booted})'  # → => 3")
        self.enter(1, "galectl health  # → OK")

    def check_units_of_all_packages(self) -> None:
        """A first installation enables and starts nothing, a reinstallation keeps what was enabled, and a purge forgets it."""
        names = "gale{-lb,-node,-kube,ctl}"
        install = f"apt-get install -y /repository/.build/packages/{names}_*.deb"
        units = ("gale-kube@one.service", "gale-lb-addresses.service", "gale-lb-backup.timer", "gale-lb.service", "gale-node.service")
        self.expect_enabled_after(install)
        self.enter(MONITOR, "! systemctl list-units --plain --no-legend 'gale-*' | grep .")
        self.expect_enabled_after(f"systemctl enable {' '.join(units)}; apt-get remove -y {names}; {install}", *units)
        self.expect_enabled_after(f"apt-get purge -y {names}")

    def expect_enabled_after(self, command: str, *units: str) -> None:
        self.enter(MONITOR, command)
        links = self.reader.run(MONITOR, "find /etc/systemd/system -type l -name 'gale-*' -printf '%f '").split()
        if set(links) != set(units):
            raise Failed(f"after {command}, the enabled units are {units}, and not {links}")

    def expect_alert(self, name: str, **labels: str) -> None:
        """A pending alert counts too; tests/alerts checks when it fires."""
        selector = ",".join(f'{label}="{value}"' for label, value in labels.items())
        self.enter(MONITOR, f"{QUERY} 'ALERTS{{{selector}}}'  # → {name}")

    def expect_members(self) -> None:
        for n in MEMBERS:
            self.enter(n, "curl -fsS http://127.0.0.1:5555/readyz  # → ready")
        roles = """jq -c '.members | sort_by(.address) | map(.role | sub("leader"; "voter"))'  # → ["voter","voter","voter","observer"]"""
        self.enter(1, f"galectl cluster -o json | {roles}")

    def expect_services(self) -> None:
        self.expect_servers(DEMO, *REPLICAS)
        self.expect_servers(SHOP, MONITOR)

    def expect_servers(self, address: str, *machines: int) -> None:
        """Waits until exactly these machines answer 40 requests, of which none fails."""
        requests = f"for n in $(seq 40); do curl -fsS -m 2 http://{address}:8080/ || {{ echo failed; break; }}; done"
        names = " ".join(f"new-{n}" for n in machines)
        self.enter(CLIENT, f'echo "[$({requests} | sort -u | xargs)]"  # → [{names}]')

    def install_web_server(self, machine: int) -> None:
        self.reader.run(machine, "cat >/etc/systemd/system/web.service; hostname >/srv/index.html; systemctl enable --now web", WEB_UNIT)

    def copy_and_reload(self) -> None:
        self.reader.follow_recipe("changes.md", "Edit, copy, reload", ["sh"])

    def enter(self, machine: int, line: str) -> None:
        self.reader.enter(machine, self.reader.with_own_values(line))
