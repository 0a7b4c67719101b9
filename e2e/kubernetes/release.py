"""GaleLB inside the cluster, as the Helm chart installs it."""

import base64
import contextlib
import json
import pathlib
from collections.abc import Sequence

from cluster import Cluster
from galelb import Replicas
from harness import ROOT
from harness.checks import becomes
from harness.processes import call
from harness.rest import Api, Json
from network import REPLICAS, network

CONFIGS = ROOT / "configs/kubernetes"
IMAGE = "localhost/gale-lb"
POOL = "10.98.2.100-10.98.2.120"
API_PORT = 7561


class Release(Replicas):
    """Replica n is the pod on worker n."""

    group = "kubernetes"

    def __init__(self, files: pathlib.Path, cluster: Cluster) -> None:
        super().__init__(files, {}, one_file=True)
        self.cluster = cluster

    def import_image(self) -> None:
        """Gives the image a second tag, for an upgrade."""
        image = self.files / call(ROOT / "eng/package/image.sh", ROOT / "bin", self.files).strip()
        for worker in self.cluster.workers:
            worker.ctr("images", "import", image)
            worker.ctr("images", "tag", f"{IMAGE}:latest", f"{IMAGE}:next")

    def helm(self, *arguments: object, text: str = "") -> str:
        options = (f"--kubeconfig={self.cluster.files}/admin.kubeconfig", "--namespace=kube-system")
        return network.on("client", "env", f"HOME={self.files}", "helm", *options, *arguments, text=text)

    def kubectl(self, *arguments: object, text: str = "") -> str:
        return self.cluster.kubectl("--namespace=kube-system", *arguments, text=text)

    def addresses(self, workers: Sequence[int] = REPLICAS) -> list[str]:
        return [self.cluster.worker(n).addresses[0] for n in workers]

    def install(self, workers: Sequence[int] = REPLICAS, pool: str = POOL) -> None:
        replicas = ",".join(self.addresses(workers))
        self.helm("install", "galelb", CONFIGS / "chart", "--set", f"replicas={{{replicas}}}", "--set", f"pool={pool}")
        self.wait_until_ready()

    def install_file(self, values: str) -> None:
        self.helm("install", "galelb", CONFIGS / "chart", "--values=-", text=values)
        self.wait_until_ready()

    def upgrade(self, **values: Json) -> None:
        self.helm("upgrade", "galelb", CONFIGS / "chart", "--reset-then-reuse-values", "--values=-", text=json.dumps(values))

    def uninstall(self) -> None:
        self.helm("uninstall", "galelb")
        self.wait_until_gone()

    def wait_until_gone(self) -> None:
        becomes("the workers with pods of GaleLB", lambda: list(self.pods()), [], seconds=90, pause=0.5)

    def wait_for_rollout(self) -> None:
        try:
            self.kubectl("rollout", "status", "daemonset/galelb", "--timeout=240s")
        finally:
            self.keep_logs()

    def wait_until_ready(self) -> None:
        self.wait_for_rollout()
        self.tokens["admin"] = self.secret("api-tokens").split()[1]

    def keep_logs(self) -> None:
        """A kubelet removes the logs of a pod with it."""
        for worker in self.cluster.workers:
            for log in (worker.files / worker.name / "var/log/pods").glob("kube-system_*/gale-*/*.log"):
                pod = log.parts[-3].split("_")[1]
                with contextlib.suppress(FileExistsError, FileNotFoundError):
                    (self.files / f"{log.parent.name}-{worker.name}-{pod}-{log.name}").hardlink_to(log)

    def secret(self, key: str) -> str:
        return base64.b64decode(self.cluster.api.get("/api/v1/namespaces/kube-system/secrets/galelb")["data"][key]).decode()

    def pods(self) -> dict[str, Json]:
        """Returns them by the names of their workers."""
        return {pod["spec"].get("nodeName"): pod for pod in self.cluster.api.get("/api/v1/namespaces/kube-system/pods")["items"]}

    def container(self, n: int, name: str) -> str:
        statuses = self.pods()[f"worker-{n}"]["status"]["containerStatuses"]
        return str([status for status in statuses if status["name"] == name][0]["containerID"].removeprefix("containerd://"))

    def members(self) -> dict[str, str]:
        """Returns the ids of the voters by their IP addresses."""
        return {m["address"].partition(":")[0]: m["id"] for m in self.get("cluster")["members"] if m["role"] in ("leader", "voter")}

    def galectl(self, *arguments: str) -> str:
        """Does what "kubectl exec" does, which needs the server of a kubelet."""
        return self.cluster.worker(1).ctr("tasks", "exec", "--exec-id=galectl", self.container(1, "gale-lb"), "galectl", *arguments)

    def api(self, n: int = 1, caller: str = "admin") -> Api:
        return network.api(self.cluster.worker(n).machine, "127.0.0.1", API_PORT, self.tokens[caller])

    def holder(self, address: str, asked: int = 1) -> int | None:
        host = super().holder(address, asked)
        return next((n for n, worker in enumerate(self.cluster.workers, 1) if worker.addresses[0].endswith(f".{host}")), None)

    def move(self, address: str, n: int) -> None:
        if self.holder(address) != n:
            self.galectl("addresses", "move", address, *self.addresses([n]))
        becomes(f"the holder of {address}", lambda: self.holder(address), n)

    def services(self, prefix: str = "") -> dict[str, Json]:
        return super().services(prefix.replace(self.cluster.name, "kubernetes", 1))

    def new_findings(self, expected: set[str]) -> list[str]:
        """Returns the unexpected findings that exist now. Only codes can be expected here."""
        try:
            return [f"the status: {code} {subject}" for code, subject in self.findings(1) if code not in expected]
        except OSError as error:
            return [f"the status, which cannot be read: {error}"]
