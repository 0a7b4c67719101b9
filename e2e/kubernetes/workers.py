"""The workers of a cluster, and the plain pods of those that have no kubelet."""

import dataclasses
import json
import pathlib
from collections.abc import Iterable

from harness.checks import becomes
from harness.processes import Process, call
from harness.rest import Json
from network import HERE, PREFIX, ROUTER, TOOLS, network, private_addresses

IMAGE = "localhost/answer:1"
# Each change of pods makes every kube-proxy work, here on the processors of the replicas. Those of further workers yield to the rest.
PROMPT_WORKERS = 4
MASQUERADE = """
table inet pods {
    chain leaving {
        type nat hook postrouting priority 110
        ip saddr 10.100.0.0/16 ip daddr != 10.100.0.0/16 masquerade
        ip6 saddr fd98:100::/32 ip6 daddr != fd98:100::/32 masquerade
    }
}
"""
CONTAINERD = """
version = 2
disabled_plugins = [
    "io.containerd.internal.v1.opt",
    "io.containerd.snapshotter.v1.aufs",
    "io.containerd.snapshotter.v1.btrfs",
    "io.containerd.snapshotter.v1.zfs",
]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{image}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{ bin_dir = "{tools}/bin", conf_dir = "{state}/cni" }}
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "enableServer": False,
    "authentication": {"webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
    "cgroupDriver": "cgroupfs",
    "failCgroupV1": False,
    "failSwapOn": False,
    "protectKernelDefaults": True,
    "makeIPTablesUtilChains": False,
    "oomScoreAdj": 0,
    "resolvConf": "",
    "volumePluginDir": "/var/lib/volume-plugins",
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"memory.available": "0%", "nodefs.available": "0%", "imagefs.available": "0%"},
}


@dataclasses.dataclass(frozen=True)
class Pod:
    """A process in a network namespace behind a worker. The namespace and the answers have its name."""

    name: str
    worker: str
    ipv4: str
    ipv6: str


class Worker:
    box: Process

    def __init__(self, index: int, number: int, files: pathlib.Path, proxy_mode: str, kind: str) -> None:
        self.name = f"worker-{index}"
        self.low_priority = index > PROMPT_WORKERS
        self.number = number
        self.files = files
        self.proxy_mode = proxy_mode
        self.machine = f"{kind}-{number}"
        self.cgroup = f"{PREFIX}box-{number}"
        self.addresses = private_addresses(self.machine)
        self.pod_networks = (f"10.100.{number}.0/24", f"fd98:100:{number}::/64")
        self.pods: dict[int, Pod] = {}
        self.proxy: Process | None = None

    def node(self) -> Json:
        """Returns the Node that a kubelet would register."""
        addresses = [{"type": "InternalIP", "address": address} for address in self.addresses]
        return {"metadata": {"name": self.name}, "status": {"addresses": addresses, "conditions": [{"type": "Ready", "status": "True"}]}}

    def route_pods(self, workers: Iterable["Worker"]) -> None:
        """Does the work of a network plugin: routes to the pods of other workers, and masquerading for the rest."""
        network.forward(self.machine)
        routes = [pair for other in workers if other is not self for pair in zip(other.pod_networks, other.addresses)]
        network.ip(self.machine, *(f"route add {pods} via {address}" for pods, address in routes))
        network.on(self.machine, "nft", "-f", "-", text=MASQUERADE)

    def start_proxy(self, kubeconfig: pathlib.Path, health_address: str = "[::]") -> None:
        # The zeros keep kube-proxy from changing this machine's limits of connection tracking.
        self.proxy = network.start(
            self.machine, self.files / f"kube-proxy-{self.name}.log", "kube-proxy", f"--kubeconfig={kubeconfig}",
            f"--hostname-override={self.name}", f"--proxy-mode={self.proxy_mode}", "--cluster-cidr=10.100.0.0/16,fd98:100::/32",
            f"--healthz-bind-address={health_address}:10256", "--nodeport-addresses=primary", "--oom-score-adj=0",
            "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
            low_priority=self.low_priority)

    def stop_proxy(self) -> None:
        if self.proxy:
            self.proxy.kill()
            self.proxy.wait()

    def restart_proxy(self) -> None:
        self.stop_proxy()
        self.start_proxy(self.files / "worker.kubeconfig")
        self.wait_for_proxy()

    def wait_for_proxy(self) -> None:
        health = network.api(ROUTER, self.addresses[0], 10256, token="")
        becomes(f"/healthz of kube-proxy on {self.name}", lambda: health.status_of("GET", "/healthz"), 200, seconds=180)

    def start_kubelet(self, kubeconfig: pathlib.Path) -> None:
        state = self.files / self.name
        (state / "cni").mkdir(parents=True)
        addresses = {
            "type": "host-local",
            "ranges": [[{"subnet": pods}] for pods in self.pod_networks],
            "routes": [{"dst": "0.0.0.0/0"}, {"dst": "::/0"}],
        }
        plugins = {"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": addresses}]}
        (state / "cni/pods.conflist").write_text(json.dumps(plugins))
        (state / "containerd.toml").write_text(CONTAINERD.format(image=IMAGE, tools=TOOLS, state=state))
        (state / "kubelet.json").write_text(json.dumps(KUBELET))
        self.box = network.start(
            self.machine, self.files / f"kubelet-{self.name}.log", HERE / "box.sh", "run", self.cgroup, state,
            HERE / "worker.sh", state, TOOLS / "answer.tar",
            f"--kubeconfig={kubeconfig}", f"--hostname-override={self.name}", f"--node-ip={','.join(self.addresses)}")

    def run(self, *command: object) -> str:
        """Runs a command with the files and the processes that the kubelet sees."""
        return call("nsenter", f"--target={self.box.pid}", "--mount", "--net", f"--pid=/proc/{self.box.pid}/ns/pid_for_children", *command)

    def ctr(self, *arguments: object) -> str:
        return self.run("ctr", "--namespace=k8s.io", *arguments)

    def pod(self, n: int = 1) -> Pod:
        """Returns a plain pod, which starts when it is first asked for."""
        if n not in self.pods:
            self.pods[n] = self.start_pod(n)
        return self.pods[n]

    def start_pod(self, n: int) -> Pod:
        pod = Pod(f"pod-{self.number}-{n}", self.name, f"10.100.{self.number}.{1 + n}", f"fd98:100:{self.number}::{1 + n}")
        gateway = f"10.100.{self.number}.1"
        call("ip", "netns", "add", PREFIX + pod.name)
        network.on(pod.name, "sysctl", "-qw", "net.ipv6.conf.default.accept_dad=0")
        network.ip(
            self.machine, f"link add pod{n} type veth peer name eth0 netns {PREFIX}{pod.name}",
            f"address add {gateway}/32 dev pod{n}", f"address add fe80::1/64 dev pod{n} nodad", f"link set pod{n} up",
            f"route add {pod.ipv4} dev pod{n}", f"route add {pod.ipv6} dev pod{n}")
        network.ip(
            pod.name, f"address add {pod.ipv4}/32 dev eth0", f"address add {pod.ipv6}/128 dev eth0 nodad",
            "link set lo up", "link set eth0 up",
            f"route add default via {gateway} dev eth0 onlink", "route add default via fe80::1 dev eth0")
        network.start(pod.name, self.files / "pods.log", "answer", pod.name, 0)
        for address in (pod.ipv4, pod.ipv6):
            becomes(f"port 8080 of {address}", lambda: network.connect(self.machine, address, 8080, timeout=2).close(), None, pause=0.02)
        return pod
