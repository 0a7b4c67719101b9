"""Services and Deployments, as users write them and see them."""

import json
from collections.abc import Iterable, Mapping, Sequence

import clients
from cluster import Cluster
from galelb import Replicas
from harness.checks import becomes, require
from harness.rest import Json
from network import REPLICAS
from workers import IMAGE, Pod

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
CONDITION = "galelb.io/Ready"

# Parts of a spec, to combine with |.
LOCAL: Json = {"externalTrafficPolicy": "Local"}
DUAL_STACK: Json = {"ipFamilyPolicy": "RequireDualStack"}

# The spec and the annotations of each path on which a client reaches pods.
KINDS: dict[str, tuple[Json, Json]] = {"cluster": ({}, {}), "local": (LOCAL, {}), "local-l4": (LOCAL, {"forwarding": "l4"})}


def ports(number: int, *protocols: str) -> Json:
    return {"ports": [{"name": name.lower(), "protocol": name, "port": number, "targetPort": 8080} for name in protocols or ["TCP"]]}


def service_manifest(name: str, spec: Json = None, annotations: Mapping[str, str] | None = None) -> Json:
    """The keys of annotations lack their "galelb.io/"."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name, "annotations": {f"galelb.io/{key}": value for key, value in (annotations or {}).items()}},
        "spec": {"type": "LoadBalancer", "loadBalancerClass": "galelb.io/lb"} | ports(80) | (spec or {}),
    }


def deployment_manifest(name: str, replicas: int) -> Json:
    """Its pods serve for 5 s after SIGTERM."""
    container = {
        "name": "answer",
        "image": IMAGE,
        "imagePullPolicy": "Never",
        "command": ["answer", "$(POD)", "5"],
        "env": [{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 5},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}},
        },
    }


def addresses_in(service: Json) -> list[str]:
    return [entry["ip"] for entry in service["status"]["loadBalancer"].get("ingress", [])]


class Service:
    def __init__(self, cluster: Cluster, gale: Replicas, namespace: str, name: str) -> None:
        self.cluster = cluster
        self.gale = gale
        self.namespace = namespace
        self.name = name
        self.collection = f"/api/v1/namespaces/{namespace}/services"
        self.path = f"{self.collection}/{name}"
        self.prefix = f"{cluster.name}.{namespace}.{name}."  # of its services in GaleLB
        self.families: Sequence[str] = ["IPv4"]

    def create(self, manifest: Json, pods: Iterable[Pod]) -> None:
        """The pods are there first, as those of a Deployment that runs already."""
        spec = manifest["spec"]
        self.families = spec.get("ipFamilies", ["IPv4", "IPv6"] if "ipFamilyPolicy" in spec else ["IPv4"])
        self.set_pods(*pods)
        self.cluster.api.send("POST", self.collection, manifest)

    def set_pods(self, *ready: Pod, terminating: Sequence[Pod] = ()) -> None:
        """Writes the EndpointSlices that the controller manager would write."""
        for family in self.families:
            endpoints = [{
                "addresses": [pod.ipv4 if family == "IPv4" else pod.ipv6],
                "nodeName": pod.worker,
                "conditions": {"ready": pod in ready, "serving": True, "terminating": pod in terminating},
            } for pod in (*ready, *terminating)]
            name = f"{self.name}-{family.lower()}"
            body = {
                "apiVersion": "discovery.k8s.io/v1",
                "kind": "EndpointSlice",
                "metadata": {"name": name, "labels": {"kubernetes.io/service-name": self.name}},
                "addressType": family,
                "ports": [{"name": "tcp", "port": 8080}, {"name": "udp", "port": 8080, "protocol": "UDP"}],
                "endpoints": endpoints,
            }
            path = f"/apis/discovery.k8s.io/v1/namespaces/{self.namespace}/endpointslices/{name}?fieldManager=test&force=true"
            self.cluster.api.send("PATCH", path, body, "application/apply-patch+yaml")

    def change(self, spec: Json) -> None:
        self.cluster.api.patch(self.path, {"spec": spec})

    def delete(self) -> None:
        self.cluster.api.send("DELETE", self.path)

    def get(self) -> Json:
        return self.cluster.api.get(self.path)

    def exists(self) -> bool:
        return self.cluster.api.status_of("GET", self.path) != 404

    def addresses(self) -> list[str]:
        return addresses_in(self.get())

    def ip_modes(self) -> set[str]:
        return {entry["ipMode"] for entry in self.get()["status"]["loadBalancer"].get("ingress", [])}

    def finalizers(self) -> list[str]:
        return list(self.get()["metadata"].get("finalizers", []))

    def condition(self) -> tuple[str, str] | None:
        """Returns the status and the reason of GaleLB's condition."""
        return next(((c["status"], c["reason"]) for c in self.get()["status"].get("conditions", []) if c["type"] == CONDITION), None)

    def message(self) -> str:
        return "".join(c["message"] for c in self.get()["status"].get("conditions", []) if c["type"] == CONDITION)

    def has_event(self, reason: str) -> bool:
        path = f"/api/v1/namespaces/{self.namespace}/events?fieldSelector=involvedObject.uid={self.get()['metadata']['uid']}"
        return any(event["reason"] == reason and event["message"] for event in self.cluster.api.get(path)["items"])

    def definitions(self) -> dict[str, Json]:
        """Returns its services in GaleLB, by names such as "80-tcp"."""
        return {name.removeprefix(self.prefix): service for name, service in self.gale.services(self.prefix).items()}

    def shares(self, replica: int = 1) -> dict[str, float] | None:
        """Returns each worker's share of TCP port 80 in the kernel of a replica."""
        shares = self.gale.shares(f"{self.prefix}80-tcp", replica)
        return shares and {node.removeprefix(f"{self.cluster.name}.ipv4."): share for node, share in shares.items()}

    def wait_for_workers(self, *numbers: int, seconds: float = 30) -> float:
        """Waits until all kernels send new connections to exactly these workers."""
        def workers() -> list[set[str] | None]:
            return [None if (shares := self.shares(n)) is None else set(shares) for n in REPLICAS]

        return becomes(f"the workers of {self.name}", workers, [{f"worker-{n}" for n in numbers}] * len(REPLICAS), seconds)

    def wait_for_address(self) -> list[str]:
        """Returns at the moment at which the status has an address."""
        with self.cluster.api.open("GET", f"{self.collection}?watch=1&timeoutSeconds=25&fieldSelector=metadata.name={self.name}") as watch:
            for line in watch:
                if addresses := addresses_in(json.loads(line)["object"]):
                    return addresses
        raise TimeoutError(f"{self.name} has got no address; its condition is {self.condition()}")

    def wait_until_served(self, reason: str = "Served") -> str:
        """Waits for the condition and for an answer at each address, and returns the first address."""
        becomes(f"the condition of {self.name}", self.condition, ("True", reason))
        service = self.get()
        require(f"{self.name} has an address when it is ready", addresses_in(service))
        port = service["spec"]["ports"][0]["port"]
        for address in addresses_in(service):
            # Each worker's kube-proxy learns of a Service at its own time.
            becomes(f"answers of {self.name} at {address}", lambda: all(clients.answers(address, port) for _ in range(20)), True)
        return addresses_in(service)[0]

    def wait_for_problem(self, reason: str) -> None:
        becomes(f"the condition of {self.name}", self.condition, ("False", reason))
        becomes(f"an event {reason} of {self.name}", lambda: self.has_event(reason), True)

    def wait_until_gone(self) -> None:
        becomes(f"the existence of {self.name}", self.exists, False)
        becomes(f"the services of {self.name} in GaleLB", lambda: list(self.definitions()), [])
