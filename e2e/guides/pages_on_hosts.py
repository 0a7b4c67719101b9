"""Follows docs/tutorial.md on three new hosts of e2e/hosts/systemd.sh, with the packages in .build/packages."""

import sys

from lab import ROOT, Stuck, call
from pages import CLIENT, REPLICAS, TUTORIAL, Reader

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
        """Lets root use scp between the machines."""
        self.run(machine, "install -D -m 600 -t /root/.ssh /home/vagrant/.ssh/{authorized_keys,id_ed25519}")


def main() -> int:
    # The hosts have no compilers. The suite has built the packages.
    own_values = {"10.0.0.": "10.97.2.", "./build.sh deps --build": "true", "./build.sh package": "true"}
    reader = HostReader(own_values, ROOT / ".build/hosts")
    try:
        for n in REPLICAS:
            reader.power_on(n)
            reader.admit_root(n)
        reader.follow(TUTORIAL)
        print(f"{TUTORIAL} does what it says", flush=True)
    except Stuck as stuck:
        print(f"FAILED  {stuck}")
        for n in sorted(set(REPLICAS) - reader.off):
            print(reader.run(n, "journalctl --no-pager -n 40"))
        return 1
    finally:
        for n in REPLICAS:
            call(HOSTS, "erase", f"new-{n}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
