"""etcd, for Patroni and Kubernetes."""

from collections.abc import Iterable


def etcd_options(own: str, members: Iterable[str]) -> list[str]:
    """Returns the options of the member at an address."""
    clients, peers = f"http://{own}:2379", f"http://{own}:2380"
    return [f"--name={own}", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}", "--initial-cluster=" + ",".join(f"{each}=http://{each}:2380" for each in members)]
