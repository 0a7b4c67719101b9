"""Shows a Service from kubectl apply through a rolling update and a failover. Each result that it prints has been observed."""

import json
import signal
import time

import clients
from harness import ROOT
from harness.checks import becomes, expect
from lab import Lab, Layout
from network import PREFIX, network
from services import Service, deployment_manifest, service_manifest


def title(text: str) -> None:
    print(f"\n{text}")


def observed(text: str) -> None:
    print(f"  ✓ {text}")


def kubectl(lab: Lab, *arguments: str) -> None:
    print(f"  $ kubectl {' '.join(arguments)}")
    for line in dict.fromkeys(lab.prod.kubectl(*arguments).splitlines()):
        print(f"    {line}")


def apply(lab: Lab, name: str, manifest: object) -> None:
    path = lab.files / name
    path.write_text(json.dumps(manifest, indent=2))
    kubectl(lab, "apply", "-f", str(path.relative_to(ROOT)))


def show_service(lab: Lab) -> str:
    title("2. A Deployment, and a Service of type LoadBalancer with the class galelb.io/lb")
    apply(lab, "deployment.json", deployment_manifest("web", replicas=3))
    kubectl(lab, "rollout", "status", "deployment/web", "--timeout=120s")
    service = Service(lab.prod, lab.gale, "default", "web")
    began = time.monotonic()
    apply(lab, "service.json", service_manifest("web", {"selector": {"app": "web"}}))
    address = service.wait_for_address()[0]
    pod = clients.get(address).pod
    observed(f"{pod} answered the first request to {address}, {time.monotonic() - began:.1f} s after kubectl apply")
    kubectl(lab, "get", "service", "web")
    counts = clients.count_pods(address, 90)
    observed("90 requests: " + ", ".join(f"{count} to {name}" for name, count in sorted(counts.items())))
    return address


def show_rolling_update(lab: Lab, address: str) -> None:
    def pods() -> set[str]:
        return {pod["metadata"]["name"] for pod in lab.prod.api.get("/api/v1/namespaces/default/pods")["items"]}

    title("3. A rolling update, under 20 requests a second")
    old = pods()
    with clients.Requests(address) as stream:
        kubectl(lab, "rollout", "restart", "deployment/web")
        kubectl(lab, "rollout", "status", "deployment/web", "--timeout=120s")
        becomes("the old pods", lambda: pods() & old, set(), seconds=60)
    expect("the failed requests", stream.failures, [])
    observed(f"all {len(stream.answered)} requests succeeded; {len(stream.pods & old)} old and {len(stream.pods - old)} new pods answered")


def show_failover(lab: Lab, address: str) -> None:
    holder = lab.gale.holder(address) or 0
    other = holder % 3 + 1
    title(f"4. lb-{holder} holds {address}, and is unplugged")
    with clients.Connections(address) as held, clients.Requests(address) as stream:
        time.sleep(1)
        with network.unplugged(f"lb-{holder}"):
            becomes("another holder", lambda: lab.gale.holder(address, other) not in (holder, None), True)
            time.sleep(3)
            successor = lab.gale.holder(address, other)
            held.stop()
            stream.stop()
    expect("the failures of open connections", held.failures, [])
    observed(f"lb-{successor} took the address over; no new connection was answered for {stream.longest_gap:.1f} s")
    observed(f"all {len(held.open)} open connections continued")
    lab.gale.wait_until_ready()
    observed(f"lb-{holder} is plugged in and ready again")


def show(proxy_mode: str, once: bool) -> None:
    title("1. Kubernetes with four workers, and three replicas of GaleLB, each with a gale-kube")
    lab = Lab(Layout("up", kubelets=True), proxy_mode)
    lab.start()
    kubectl(lab, "get", "nodes")
    address = show_service(lab)
    show_rolling_update(lab, address)
    show_failover(lab, address)
    if once:
        return
    title("Everything runs until Ctrl-C. In another terminal, try:")
    print("  sudo e2e/kubernetes/run.sh kubectl describe service web")
    print("  sudo e2e/kubernetes/run.sh galectl services")
    print(f"  sudo nsenter --net=/run/netns/{PREFIX}client curl http://{address}/")
    try:
        signal.pause()
    except KeyboardInterrupt:
        print()
