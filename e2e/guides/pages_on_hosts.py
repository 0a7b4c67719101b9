"""Follows docs/tutorial.md, and then docs/peer-list.md and first_month.py, on new hosts of e2e/hosts/systemd.sh with .build/packages."""

import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))  # for the harness; no run.sh starts this program
from first_month import MACHINES, OWN_ADDRESSES, FirstMonth  # noqa: E402
from harness import ROOT  # noqa: E402
from harness.checks import Failed  # noqa: E402
from harness.processes import call  # noqa: E402
from hosts import HOSTS, HostReader  # noqa: E402
from pages import PEER_LIST, TUTORIAL  # noqa: E402


def main() -> int:
    # The hosts have no compilers. The suite has built the packages.
    own_values = {**OWN_ADDRESSES, "./build.sh deps --build": "true", "./build.sh package": "true"}
    reader = HostReader(own_values, ROOT / ".build/hosts")
    try:
        for page in (TUTORIAL, PEER_LIST):
            for n in MACHINES:
                call(HOSTS, "erase", f"new-{n}")
                reader.power_on(n)
                reader.admit_root(n)
            reader.follow(page)
            print(f"{page} does what it says", flush=True)
        FirstMonth(reader).run()
        print("the recipes of the first month do what they say", flush=True)
    except (Failed, OSError) as failure:
        print(f"FAILED  {failure}", flush=True)
        for n in MACHINES:  # one that is off says so
            subprocess.run([HOSTS, "in", f"new-{n}", "journalctl", "--no-pager", "-n", "40"], check=False)
        return 1
    finally:
        for n in MACHINES:
            call(HOSTS, "erase", f"new-{n}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
