"""A network with GaleLB and the cluster "prod". Cases that need the same layout share one."""

import contextlib
import dataclasses
import json
import pathlib
import shutil
import tomllib

import routing
from cluster import API_SERVICE_ADDRESS, Cluster
from galelb import Controllers, Replicas
from harness import ROOT
from harness.processes import call
from network import HERE, PREFIX, REPLICAS, network
from release import Release

FILES = ROOT / ".build/kubernetes" / PREFIX[:-1]


@dataclasses.dataclass(frozen=True)
class Layout:
    name: str
    workers: int = 4
    kubelets: bool = False
    api_behind_galelb: bool = False
    shared: bool = False  # the machines of the replicas are the control machines and the workers
    chart: bool = False  # GaleLB runs in pods on the workers
    routed: bool = False  # the chart has failover = "bgp", and BIRD runs on the replicas' workers and on the router


PLAIN = Layout("plain")
API_SERVERS = Layout("api-servers", api_behind_galelb=True)
SHARED = Layout("shared", workers=3, api_behind_galelb=True, shared=True)
KUBELETS = Layout("kubelets", kubelets=True)
CHART = Layout("chart", workers=5, kubelets=True, chart=True)
ROUTED = Layout("routed", kubelets=True, chart=True, routed=True)
LARGE = Layout("large", workers=20)


class Lab:
    """node-1 to node-3 are the control machines of prod. node-4 to node-6 wait for the cluster "staging". Workers of prod follow."""

    controllers: Controllers

    def __init__(self, layout: Layout, proxy_mode: str) -> None:
        self.layout = layout
        self.files: pathlib.Path = FILES / layout.name
        first = 1 if layout.shared else 7
        self.prod = Cluster("prod", self.files, (1, 2, 3), range(first, first + layout.workers), proxy_mode, layout.shared)
        self.staging = Cluster("staging", self.files, (4,), (5, 6), proxy_mode)
        text = (ROOT / "configs/examples/kubernetes-api.toml").read_text()
        example = tomllib.loads(text.replace("10.0.0.50", API_SERVICE_ADDRESS).replace("10.0.0.", "10.98.2."))
        del example["security"]  # these replicas have their key elsewhere
        if layout.shared:  # as docs/guides/kubernetes-api.md says
            example["services"][0]["flow_grace"] = "0s"
            for n, node in enumerate(example["nodes"], 1):
                node["ip"] = self.prod.control_address(n)
        self.gale = Replicas(self.files, example if layout.api_behind_galelb else {}, one_file=layout.shared)
        # While hundreds of Services are created, replicas with ten times the ordinary share would starve the kube-proxies.
        self.gale.may_raise_priority = layout.workers < LARGE.workers
        if layout.chart:
            self.gale = Release(self.files, self.prod)

    def start(self, with_galelb: bool = True) -> None:
        network.up(0 if self.layout.shared else self.prod.workers[-1].number)
        if self.files.exists():
            shutil.rmtree(self.files)
        self.files.mkdir(parents=True, mode=0o700)
        if isinstance(self.gale, Release):
            self.start_with_chart(self.gale)
            return
        self.gale.write_files()
        if with_galelb:
            self.gale.start()
        self.prod.start_control_plane()
        if with_galelb:
            self.gale.wait_until_ready()
        server = API_SERVICE_ADDRESS if self.layout.api_behind_galelb else ""
        self.prod.start_workers(self.layout.kubelets, server)
        self.controllers = Controllers("prod", self.files, self.prod.create_account(server))
        if with_galelb:
            self.controllers.start()
            self.controllers.wait_for_first_write()

    def start_with_chart(self, release: Release) -> None:
        self.prod.start_control_plane()
        self.prod.start_workers(kubelets=True)
        self.controllers = Controllers("prod", self.files, self.prod.create_account())  # they stay stopped
        release.import_image()
        for worker in self.prod.workers:
            call(HERE / "box.sh", "prefer", worker.cgroup)
        if self.layout.routed:
            workers = [self.prod.worker(n) for n in REPLICAS]
            routing.start_daemons(self.files, workers)
            release.install_file(routing.chart_values(workers))
        else:
            release.install()

    def save_state(self, name: str) -> None:
        """Writes what GaleLB and the cluster have now, as far as they answer."""
        state = {}
        for path in ("status", "nodes", "services", "addresses", "events"):
            with contextlib.suppress(OSError):
                state[f"galelb {path}"] = self.gale.get(path)
        for path in ("services", "nodes", "pods", "events"):
            with contextlib.suppress(OSError):
                state[f"prod {path}"] = self.prod.api.get(f"/api/v1/{path}")["items"]
        (self.files / f"{name}.json").write_text(json.dumps(state, indent=1))
