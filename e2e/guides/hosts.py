"""Gives a reader of pages the hosts of e2e/hosts/systemd.sh."""

from harness import ROOT
from harness.processes import call
from pages import CLIENT, Reader

HOSTS = ROOT / "e2e/hosts/systemd.sh"


class HostReader(Reader):
    def shell(self, machine: int) -> list[object]:
        host = "control" if machine == CLIENT else f"new-{machine}"
        return [HOSTS, "in", host, "env", "-C", "/repository" if machine == 1 else "/root", "bash", "-euc"]

    def power_off(self, machine: int) -> None:
        call(HOSTS, "link", f"new-{machine}", "down")
        call(HOSTS, "crash", f"new-{machine}")

    def power_on(self, machine: int) -> None:
        call(HOSTS, "link", f"new-{machine}", "up")
        call(HOSTS, "start", f"new-{machine}")

    def admit_root(self, machine: int) -> None:
        """Lets root use scp between the machines. As on real ones, each has its own host key, which the others remember."""
        self.run(machine, "install -D -m 600 -t /root/.ssh /home/vagrant/.ssh/{authorized_keys,id_ed25519}")
        self.run(machine, "cat >/root/.ssh/config", "StrictHostKeyChecking accept-new\nUserKnownHostsFile ~/.ssh/known_hosts\n")
        self.run(machine, "cd /etc/ssh; rm ssh_host_*; ssh-keygen -t ed25519 -N '' -f ssh_host_ed25519_key; systemctl restart ssh")
