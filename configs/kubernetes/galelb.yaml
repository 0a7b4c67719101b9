# GaleLB on three nodes of a cluster, without Helm. eng/package/manifest.sh writes this file from the chart.
#
# 1. In a copy, replace the addresses in the ConfigMap: those of the nodes, an unused source address in their subnet for each, and the pool.
# 2. kubectl label node NODE NODE NODE galelb.io/replica=true
# 3. ./secret.sh ADDRESS ADDRESS ADDRESS | kubectl -n kube-system create -f -
# 4. kubectl apply -f galelb.yaml
#
# Later changes of pools need only step 4. Set join_only when you add replicas. After a change of replicas, wait until all pods are ready,
# and run: kubectl -n kube-system rollout restart daemonset/galelb
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "galelb-pods"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "galelb-pods"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
data:
  # This continues the lb.toml of the pods. Running replicas follow it.
  lb-end.toml: |
    addresses = [
        { ip = "192.0.2.1", port = 7562, source_addresses = ["192.0.2.51"] },
        { ip = "192.0.2.2", port = 7562, source_addresses = ["192.0.2.52"] },
        { ip = "192.0.2.3", port = 7562, source_addresses = ["192.0.2.53"] },
    ]
    join_only = false
    [[pools]]
    addresses = ["192.0.2.100-192.0.2.150"]
    name = "default"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "galelb-pods"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
rules:
  - apiGroups: [""]
    resources: [services, nodes]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # Addresses, the condition and the finalizer. This right cannot change the spec of a Service.
  - apiGroups: [""]
    resources: [services/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "galelb-pods"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: galelb-pods
subjects:
  - kind: ServiceAccount
    name: galelb-pods
    namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "galelb-pods"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [galelb-pods]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "galelb-pods"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: galelb-pods
subjects:
  - kind: ServiceAccount
    name: galelb-pods
    namespace: kube-system
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: "galelb"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/instance: galelb
    app.kubernetes.io/name: galelb
    app.kubernetes.io/version: 0.6.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: galelb
      app.kubernetes.io/instance: "galelb"
  # A new pod gets the copies of all connections before the next one stops.
  minReadySeconds: 10
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: galelb
        app.kubernetes.io/name: galelb
        app.kubernetes.io/version: 0.6.0
      # The files are part of the pod. So a change restarts one replica after the other, and an invalid one stops at the first.
      # Each pod appends the ConfigMap to lb.toml. It fills in _INTERFACE_, which has the replica's address, and _INSTALLATION_.
      annotations:
        kubectl.kubernetes.io/default-container: gale-lb
        galelb.io/members-checksum: "08304a8dc1e87886bdbbe97bd702e1a1340febf0ce1245221a7ff694fb72954b"
        galelb.io/lb.toml: |
          services = []
          [data_plane]
          on_exit = "detach"
          pin_path = "/run/pins"
          shared_machines = true
          [private_interface]
          api_port = 7561
          load_balancer_port = 7562
          net_interface_private = "_INTERFACE_"
          node_port = 7563
          [public_interface]
          failover = "arp"
          net_interface_public = "_INTERFACE_"
          [security]
          api_token_file = "/run/credentials/api-tokens"
          ca = "/run/credentials/ca.crt"
          certificate = "/run/credentials/tls.crt"
          key = "/run/credentials/tls.key"
          [load_balancer_quorum]
          auto_join = true
          auto_reload = true
          data_directory = "/var/lib/gale-lb/_INSTALLATION_"
        galelb.io/kube.toml: |
          api = "http://127.0.0.1:7561"
          group = "kubernetes"
          local_ignores_exclude_label = true
          pools = ["*"]
          token_file = "/run/credentials/kube-token"
    spec:
      nodeSelector:
        galelb.io/replica: "true"
      tolerations:
        - operator: Exists
      priorityClassName: "system-node-critical"
      hostNetwork: true
      dnsPolicy: Default
      enableServiceLinks: false
      serviceAccountName: galelb-pods
      automountServiceAccountToken: false
      initContainers:
        - name: prepare
          command: [gale-kube, --config, /etc/gale-kube/kube.toml, --prepare-replica, /etc/gale-kube/lb.toml, /etc/gale-lb/lb.toml]
          image: "localhost/gale-lb:latest"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsUser: 65534
            runAsGroup: 65534
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          env:
            - {name: GALE_INSTALLATION, valueFrom: {secretKeyRef: {name: "galelb", key: installation}}}
            - {name: GALE_END_OF_FILE, valueFrom: {configMapKeyRef: {name: galelb-pods, key: lb-end.toml}}}
          volumeMounts:
            - {name: files, mountPath: /etc/gale-kube, readOnly: true}
            - {name: prepared, mountPath: /etc/gale-lb}
        # Removes the packet programs of an earlier pod that was killed.
        - name: detach
          command: [gale-lb, --config, /etc/gale-lb/lb.toml, --detach]
          image: "localhost/gale-lb:latest"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [BPF, NET_ADMIN, NET_RAW, PERFMON]}
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: {type: spc_t}
          volumeMounts:
            - {name: prepared, mountPath: /etc/gale-lb, readOnly: true}
            - {name: pins, mountPath: /run/pins}
      containers:
        - name: gale-lb
          command: [gale-lb, --config, /etc/gale-lb/lb.toml]
          image: "localhost/gale-lb:latest"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [BPF, NET_ADMIN, NET_RAW, PERFMON]}
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: {type: spc_t}
          resources:
            requests:
              cpu: 500m
              memory: 256Mi
          env:
            - {name: GALE_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GALE_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: GALECTL_API, value: "http://127.0.0.1:7561"}
            - {name: GALECTL_TOKEN_FILE, value: /run/credentials/api-tokens}
          ports:
            - {name: api, containerPort: 7561}
            - {name: replicas, containerPort: 7562}
            - {name: nodes, containerPort: 7563}
          # The rollout waits until the replica is a member of a quorum that accepts its file.
          startupProbe:
            exec: {command: [gale-lb, --config, /etc/gale-lb/lb.toml, --reload]}
            periodSeconds: 2
            timeoutSeconds: 30
            failureThreshold: 1800
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: api, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: api, path: /healthz}
            timeoutSeconds: 5
          volumeMounts:
            - {name: prepared, mountPath: /etc/gale-lb, readOnly: true}
            - {name: credentials, mountPath: /run/credentials, readOnly: true}
            - {name: data, mountPath: /var/lib/gale-lb}
            # Not below /sys, where the usual AppArmor profile of containers forbids writing.
            - {name: pins, mountPath: /run/pins}
        - name: gale-kube
          command: [gale-kube, --config, /etc/gale-kube/kube.toml]
          args: [--follow-replica, /etc/gale-kube/lb.toml, /etc/gale-lb/lb.toml, "kube-system", galelb-pods]
          image: "localhost/gale-lb:latest"
          imagePullPolicy: Never
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsUser: 65534
            runAsGroup: 65534
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          env:
            - {name: GALE_INSTALLATION, valueFrom: {secretKeyRef: {name: "galelb", key: installation}}}
          volumeMounts:
            - {name: files, mountPath: /etc/gale-kube, readOnly: true}
            - {name: prepared, mountPath: /etc/gale-lb}
            - {name: kube-token, mountPath: /run/credentials, readOnly: true}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      volumes:
        - name: files
          downwardAPI:
            items:
              - {path: lb.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/lb.toml']"}}
              - {path: kube.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/kube.toml']"}}
        - name: kube-token
          secret: {secretName: "galelb", items: [{key: kube-token, path: kube-token}]}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        - name: prepared
          emptyDir: {}
        - name: credentials
          secret:
            secretName: "galelb"
            defaultMode: 256 # only root may read
            items:
              - {key: ca.crt, path: ca.crt}
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              - {key: api-tokens, path: api-tokens}
        - name: data
          hostPath: {path: /var/lib/gale-lb-pods, type: DirectoryOrCreate}
        - name: pins
          hostPath: {path: /sys/fs/bpf/gale-lb-pods, type: DirectoryOrCreate}
