"""A Kubernetes cluster: etcd, API servers and workers."""

import contextlib
import json
import pathlib
import re
import secrets
from collections.abc import Iterator, Sequence

from harness import ROOT
from harness.checks import becomes
from harness.etcd import etcd_options
from harness.processes import Process, call
from harness.rest import Api
from network import REPLICAS, network, private_addresses
from workers import Worker

API_SERVICE_ADDRESS = "10.98.1.250"
KEEPALIVED_ADDRESS = "10.98.1.251"
ROLE = ROOT / "configs/kubernetes/rbac.yaml"


def supports_watch_cache() -> bool:
    """With an older etcd, the watch cache of the API server lags behind, and watches fail."""
    version = tuple(map(int, re.findall(r"\d+", call("etcd", "--version"))[:3]))
    return version >= (3, 5, 13) or (3, 4, 31) <= version < (3, 5, 0)


class Cluster:
    """The first control machine runs etcd and the controllers. Each control machine can run an API server.

    A shared cluster is on the machines of the replicas. Each of them runs etcd and an API server.
    """

    def __init__(self, name: str, files: pathlib.Path, controls: Sequence[int], workers: Sequence[int], proxy_mode: str,
                 shared: bool = False) -> None:
        kind = "lb" if shared else "node"
        self.name = name
        self.files = files / name
        self.controls = [f"{kind}-{number}" for number in controls]
        self.etcd_members = REPLICAS if shared else (1,)
        self.workers = [Worker(n, number, self.files, proxy_mode, kind) for n, number in enumerate(workers, 1)]
        self.admin_token = secrets.token_hex(16)
        self.api = self.api_at(self.control_address(1))
        self.api_servers: dict[int, Process] = {}

    def control_address(self, n: int) -> str:
        return private_addresses(self.controls[n - 1])[0]

    def api_at(self, address: str) -> Api:
        return network.api("client", address, 6443, self.admin_token, self.files / "ca.crt")

    def worker(self, n: int) -> Worker:
        return self.workers[n - 1]

    def start_control_plane(self) -> None:
        self.files.mkdir()
        self.write_credentials()
        for n in self.etcd_members:
            options = etcd_options(self.control_address(n), map(self.control_address, self.etcd_members))
            self.start(n, "etcd", f"--data-dir={self.files}/etcd-{n}", "--unsafe-no-fsync", "--log-level=warn", *options)
        for n in self.etcd_members:
            self.start_api_server(n)

    def start_api_server(self, n: int, *options: str) -> None:
        files = self.files
        etcd = self.control_address(n if n in self.etcd_members else 1)
        self.api_servers[n] = self.start(
            n, "kube-apiserver", f"--etcd-servers=http://{etcd}:2379", f"--advertise-address={self.control_address(n)}",
            f"--cert-dir={files}", f"--tls-cert-file={files}/server.crt", f"--tls-private-key-file={files}/server.key",
            f"--token-auth-file={files}/tokens.csv", "--authorization-mode=RBAC", f"--service-account-issuer=https://{self.name}.test",
            f"--service-account-key-file={files}/accounts.key", f"--service-account-signing-key-file={files}/accounts.key",
            "--service-cluster-ip-range=10.98.16.0/20,fd98:16::/112", "--disable-admission-plugins=ServiceAccount",
            f"--watch-cache={supports_watch_cache()}", *options)
        api = self.api_at(self.control_address(n))
        becomes(f"/readyz of API server {n} of {self.name}", lambda: api.status_of("GET", "/readyz"), 200, seconds=180, pause=0.3)

    def kill_api_server(self, n: int) -> None:
        process = self.api_servers.pop(n)
        process.kill()
        process.wait()

    @contextlib.contextmanager
    def api_server_killed(self, n: int) -> Iterator[None]:
        self.kill_api_server(n)
        try:
            yield
        finally:
            self.start_api_server(n)
            self.restart_proxies()  # they would wait for up to a minute before they call again

    @contextlib.contextmanager
    def administered_through(self, n: int) -> Iterator[None]:
        usual, self.api = self.api, self.api_at(self.control_address(n))
        try:
            yield
        finally:
            self.api = usual

    def kill(self) -> None:
        for machine in (*self.controls, *(worker.machine for worker in self.workers)):
            network.kill_processes(machine)

    def restart_proxies(self) -> None:
        for worker in self.workers:
            worker.restart_proxy()

    def start_workers(self, kubelets: bool = False, server: str = "") -> None:
        """Without kubelets, the workers run only kube-proxy, and a case writes the EndpointSlices."""
        kubeconfig = self.write_kubeconfig("worker", self.admin_token, server)
        if kubelets:
            options = (f"--kubeconfig={kubeconfig}", "--leader-elect=false", "--secure-port=0")
            self.start(1, "kube-scheduler", *options)
            self.start(1, "kube-controller-manager", *options, f"--root-ca-file={self.files}/ca.crt",
                       f"--flex-volume-plugin-dir={self.files}/volume-plugins")
        for worker in self.workers:
            worker.route_pods(self.workers)
            if kubelets:
                worker.start_kubelet(kubeconfig)
            else:
                self.api.send("POST", "/api/v1/nodes", worker.node())
        becomes(f"the ready nodes of {self.name}", self.count_ready_nodes, len(self.workers), seconds=180, pause=0.3)
        for worker in self.workers:
            worker.start_proxy(kubeconfig)
        for worker in self.workers:
            worker.wait_for_proxy()

    def count_ready_nodes(self) -> int:
        nodes = self.api.get("/api/v1/nodes")["items"]
        return sum(c["type"] == "Ready" and c["status"] == "True" for node in nodes for c in node["status"].get("conditions", []))

    def create_account(self, server: str = "") -> pathlib.Path:
        """Applies the role that GaleLB ships, and returns a kubeconfig of its account."""
        self.kubectl("apply", "-f", ROLE)
        request = {"spec": {"expirationSeconds": 86400}}
        answer = self.api.send("POST", "/api/v1/namespaces/kube-system/serviceaccounts/galelb/token", request)
        return self.write_kubeconfig("galelb", answer["status"]["token"], server)

    def kubectl(self, *arguments: object, text: str = "") -> str:
        options = (f"--kubeconfig={self.files}/admin.kubeconfig", f"--cache-dir={self.files}/cache")
        return network.on("client", "kubectl", *options, *arguments, text=text)

    def start(self, n: int, program: str, *arguments: str) -> Process:
        return network.start(self.controls[n - 1], self.files / f"{program}-{n}.log", program, *arguments)

    def write_credentials(self) -> None:
        files = self.files
        addresses = [API_SERVICE_ADDRESS, KEEPALIVED_ADDRESS, *(private_addresses(machine)[0] for machine in self.controls)]
        addresses.append("10.98.16.1")  # the Service "kubernetes"
        request = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 2)
        call(*request, "-subj", f"/CN={self.name}", "-keyout", files / "ca.key", "-out", files / "ca.crt",
             "-addext", "keyUsage=critical,keyCertSign")
        call(*request, "-subj", "/CN=kube-apiserver", "-keyout", files / "server.key", "-out", files / "server.crt",
             "-CA", files / "ca.crt", "-CAkey", files / "ca.key", "-addext", "basicConstraints=CA:FALSE",
             "-addext", "subjectAltName=" + ",".join(f"IP:{address}" for address in addresses))
        call("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", files / "accounts.key")
        (files / "tokens.csv").write_text(f"{self.admin_token},admin,admin,system:masters\n")
        self.write_kubeconfig("admin", self.admin_token)

    def write_kubeconfig(self, user: str, token: str, server: str = "") -> pathlib.Path:
        path = self.files / f"{user}.kubeconfig"
        path.touch(mode=0o600)
        path.write_text(f"""\
apiVersion: v1
kind: Config
current-context: {self.name}
clusters:
- name: {self.name}
  cluster:
    server: https://{server or self.control_address(1)}:6443
    certificate-authority: {json.dumps(str(self.files / "ca.crt"))}
users:
- name: {user}
  user:
    token: "{token}"
contexts:
- name: {self.name}
  context:
    cluster: {self.name}
    user: {user}
""")
        return path
