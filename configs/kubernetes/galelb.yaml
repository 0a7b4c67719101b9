# GaleLB on three nodes of a cluster, without Helm. manifest.sh writes this file from the chart.
#
# 1. In a copy, replace the addresses in lb.toml below: those of the nodes, an unused source address in their subnet for each, and the pool.
# 2. kubectl label node NODE NODE NODE galelb.io/replica=true
# 3. ./secret.sh ADDRESS ADDRESS ADDRESS | kubectl -n kube-system create -f -
# 4. kubectl apply -f galelb.yaml
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: galelb-pods
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: galelb-pods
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
  name: galelb-pods
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: galelb-pods
subjects:
  - kind: ServiceAccount
    name: galelb-pods
    namespace: kube-system
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: galelb
  namespace: kube-system
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: galelb, app.kubernetes.io/instance: galelb}
  # A new pod gets the copies of all connections before the next one stops.
  minReadySeconds: 10
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: galelb, app.kubernetes.io/instance: galelb}
      # The files are part of the pod. So a change restarts one replica after the other, and an invalid one stops at the first.
      # Each pod fills in _INTERFACE_, which has the replica's address, and _INSTALLATION_ from the Secret.
      annotations:
        kubectl.kubernetes.io/default-container: gale-lb
        galelb.io/lb.toml: |
          services = []
          [data_plane]
          on_exit = "detach"
          pin_path = "/run/pins"
          shared_machines = true
          [load_balancer_quorum]
          addresses = [
              { ip = "192.0.2.1", port = 7562, source_addresses = ["192.0.2.51"] },
              { ip = "192.0.2.2", port = 7562, source_addresses = ["192.0.2.52"] },
              { ip = "192.0.2.3", port = 7562, source_addresses = ["192.0.2.53"] },
          ]
          data_directory = "/var/lib/gale-lb/_INSTALLATION_"
          [[pools]]
          addresses = ["192.0.2.100-192.0.2.150"]
          name = "default"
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
        galelb.io/kube.toml: |
          api = "http://127.0.0.1:7561"
          group = "kubernetes"
          ignore_exclude_label = true
          pools = ["default"]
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
            - {name: GALE_INSTALLATION, valueFrom: {secretKeyRef: {name: galelb, key: installation}}}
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
            - {name: GALECTL_API, value: "http://127.0.0.1:7561"}
            - {name: GALECTL_TOKEN_FILE, value: /run/credentials/api-tokens}
          ports:
            - {name: api, containerPort: 7561}
            - {name: replicas, containerPort: 7562}
            - {name: nodes, containerPort: 7563}
          # A start alone does not apply a changed pool. The kubelet repeats the reload until there is a quorum that accepts the file.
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
          volumeMounts:
            - {name: files, mountPath: /etc/gale-kube, readOnly: true}
            - {name: kube-token, mountPath: /run/credentials, readOnly: true}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      volumes:
        - name: files
          downwardAPI:
            items:
              - {path: lb.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/lb.toml']"}}
              - {path: kube.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/kube.toml']"}}
        - name: prepared
          emptyDir: {}
        - name: credentials
          secret:
            secretName: galelb
            defaultMode: 256 # only root may read
            items:
              - {key: ca.crt, path: ca.crt}
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              - {key: api-tokens, path: api-tokens}
        - name: kube-token
          secret: {secretName: galelb, items: [{key: kube-token, path: kube-token}]}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        - name: data
          hostPath: {path: /var/lib/gale-lb-pods, type: DirectoryOrCreate}
        - name: pins
          hostPath: {path: /sys/fs/bpf/gale-lb-pods, type: DirectoryOrCreate}
