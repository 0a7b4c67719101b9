# Only replicas and pool are required. docs/guides/kubernetes.md has the steps, and docs/operations/helm.md the details.

# The addresses of the three or five nodes that run GaleLB, on one network segment. One is enough for a trial.
replicas: []

# Unused addresses for Services: a range such as 10.0.0.100-10.0.0.150, a prefix, or a list of them. This pool has the name "default".
pool: ""
# Further pools, with the keys of [[pools]] in lb.toml: [{name: internet, addresses: [203.0.113.0/28]}]
# A Service gets an address of the first pool that admits it: those with namespaces, then "default", then the others.
pools: []

# An unused address in the nodes' subnet for each replica, in their order. With them, connections survive when a replica stops.
# For IPv6 Services, append an IPv6 address for each. When left out, the installation takes the last addresses of the first IPv4 range of
# the pools, and upgrades keep them.
sourceAddresses: []

# With true, the pods run only gale-kube, beside replicas from packages on the nodes in replicas. Pools then belong in their lb.toml.
controllerOnly: false

# A whole name, as a string, works too. The chart reads no global values, such as global.imageRegistry.
image:
  repository: localhost/gale-lb
  # When left out: the chart's version. For localhost/gale-lb it is latest, as in the archive of "./build.sh package --image".
  tag: ""
  digest: ""
  # When left out: Never for an image of localhost/, otherwise IfNotPresent.
  pullPolicy: ""
# For example: [{name: registry}]
imagePullSecrets: []

# Keys of gale-kube's file, such as without_class: true.
kube:
  group: kubernetes
  # Control planes often have the label that excludes them, but their pods are meant to serve.
  local_ignores_exclude_label: true

# Sections and keys of lb.toml, such as public_interface: {net_interface_public: eth1}.
# Both interfaces default to the one that has the replica's address.
# For public_interface: {failover: bgp}, see docs/guides/metallb.md.
# In a list of public interfaces, _INTERFACE_ stands for that one: [_INTERFACE_, vlan20].
lb:
  # These ports must be free on the nodes. They differ from those of the packages, because Prometheus and Cockpit use 9090.
  private_interface:
    api_port: 7561
    load_balancer_port: 7562
    node_port: 7563

# The names of the replicas' nodes, or labels that select them. Without both, Helm finds the nodes by their addresses.
nodeNames: []
nodeSelector: {}
# A Secret whose key cluster.key is the file of "galectl key create".
clusterKeySecret: ""
# Or a Secret that secret.sh has printed. Without both, Helm creates certificates and tokens.
# With controllerOnly, this one needs only the key kube-token.
existingSecret: ""
# Where gale-kube reaches the API server, as {host: 10.0.0.10, port: 6443}. When left out: at the Service "kubernetes".
apiServer: {}

# The objects have the name of the release, followed by nameOverride. fullnameOverride replaces both. Neither can change later.
nameOverride: ""
fullnameOverride: ""
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}

# These need the Prometheus operator. The labels are those by which your Prometheus selects such objects.
podMonitor:
  enabled: false
  labels: {}
  interval: 30s
  # A Secret with the keys ca.crt and read-token. It is needed only with clusterKeySecret.
  secret: ""
prometheusRule:
  enabled: false
  labels: {}

# The filter of system calls for gale-lb. Set Unconfined if your container runtime does not allow bpf() with the capability BPF.
seccompProfile: RuntimeDefault
priorityClassName: system-node-critical
tolerations:
  - operator: Exists
# Set no limit of CPU for gale-lb: a throttled replica loses its addresses.
resources:
  lb:
    requests: {cpu: 500m, memory: 256Mi}
  kube:
    requests: {cpu: 50m, memory: 64Mi}
