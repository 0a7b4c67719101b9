{{- define "galelb.container" -}}
{{ include "galelb.image" . }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{- define "galelb.withoutRights" -}}
securityContext:
  runAsUser: 65534
  runAsGroup: 65534
  runAsNonRoot: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end -}}

{{/* Kubernetes gives capabilities only to root. The usual SELinux type of containers may use neither BPF nor the node's directories. */}}
{{- define "galelb.withPacketRights" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL], add: [BPF, NET_ADMIN, NET_RAW, PERFMON]}
  seccompProfile: {type: {{ .Values.seccompProfile }}}
  seLinuxOptions: {type: spc_t}
  {{- if .Values.clusterKeySecret }}
  runAsUser: 0
  runAsGroup: 65534 # so that gale-kube can read the local token
  {{- end }}
{{- end -}}

{{/* It names the data directory. */}}
{{- define "galelb.installation" -}}
{{- if .Values.clusterKeySecret -}}
- {name: GALE_INSTALLATION, value: key{{ print .Release.Namespace "/" .Values.clusterKeySecret | sha256sum | trunc 9 }}}
{{- else -}}
- {name: GALE_INSTALLATION, valueFrom: {secretKeyRef: {name: {{ include "galelb.secretName" . }}, key: installation}}}
{{- end -}}
{{- end -}}

{{/* The next upgrade reads these annotations. */}}
{{- define "galelb.record" -}}
galelb.io/replicas: {{ join "," .values.replicas | quote }}
galelb.io/nodes: {{ join "," .plan.nodes | quote }}
galelb.io/replica-port: {{ .values.lb.private_interface.load_balancer_port | quote }}
galelb.io/source-addresses: {{ join "," .plan.sources | quote }}
galelb.io/group: {{ .values.kube.group | quote }}
galelb.io/existing-secret: {{ .values.existingSecret | quote }}
galelb.io/cluster-key-secret: {{ .values.clusterKeySecret | default "" | quote }}
{{- if .plan.hasGrown }}
galelb.io/has-grown: "true"
{{- end }}
{{- end -}}

{{- $plan := include "galelb.plan" . | fromJson -}}
{{- $ports := .Values.lb.private_interface -}}
{{- $name := include "galelb.name" . -}}
{{- $secret := include "galelb.secretName" . -}}
{{- $hasReplica := not .Values.controllerOnly -}}
{{- $hasKey := .Values.clusterKeySecret -}}
{{- $hasToken := or .Values.existingSecret (and $hasReplica (not $hasKey)) -}}
{{- $files := dict "values" .Values "plan" $plan "hasToken" $hasToken -}}
{{- $record := dict -}}
{{- if lookup "v1" "Service" "default" "kubernetes" }}{{ $record = include "galelb.record" $files | fromYaml }}{{ end -}}
apiVersion: apps/v1
kind: DaemonSet
{{ include "galelb.metadata" (dict "root" . "annotations" $record) }}
spec:
  selector:
    matchLabels: {{- include "galelb.selector" . | nindent 6 }}
  # A new pod gets the copies of all connections before the next one stops.
  minReadySeconds: 10
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels: {{- merge dict (.Values.podLabels | default dict) (include "galelb.labels" . | fromYaml) | toYaml | nindent 8 }}
      # The files are part of the pod. So a change restarts one replica after the other, and an invalid one stops at the first.
      # Each pod appends the ConfigMap to lb.toml. It fills in _INTERFACE_, which has the replica's address, and _INSTALLATION_.
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $hasReplica }}
        kubectl.kubernetes.io/default-container: gale-lb
        galelb.io/members-checksum: {{ include "galelb.members" $files | sha256sum | quote }}
        galelb.io/lb.toml: |
          {{- include "galelb.lbFile" $files | trim | nindent 10 }}
        {{- end }}
        galelb.io/kube.toml: |
          {{- include "galelb.kubeFile" $files | trim | nindent 10 }}
    spec:
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- else }}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              {{- range $plan.nodes }}
              - matchFields: [{key: metadata.name, operator: In, values: [{{ quote . }}]}]
              {{- end }}
      {{- end }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      priorityClassName: {{ .Values.priorityClassName | quote }}
      hostNetwork: true
      dnsPolicy: Default
      enableServiceLinks: false
      serviceAccountName: {{ $name }}-pods
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $hasReplica }}
      initContainers:
        - name: prepare
          command: [gale-kube, --config, /etc/gale-kube/kube.toml, --prepare-replica, /etc/gale-kube/lb.toml, /etc/gale-lb/lb.toml]
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withoutRights" . | nindent 10 }}
          env:
            {{- include "galelb.installation" . | nindent 12 }}
            - {name: GALE_END_OF_FILE, valueFrom: {configMapKeyRef: {name: {{ $name }}-pods, key: lb-end.toml}}}
          volumeMounts:
            - {name: files, mountPath: /etc/gale-kube, readOnly: true}
            - {name: prepared, mountPath: /etc/gale-lb}
        # Removes the packet programs of an earlier pod that was killed.
        - name: detach
          command: [gale-lb, --config, /etc/gale-lb/lb.toml, --detach]
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withPacketRights" . | nindent 10 }}
          volumeMounts:
            - {name: prepared, mountPath: /etc/gale-lb, readOnly: true}
            - {name: pins, mountPath: /run/pins}
      {{- end }}
      containers:
        {{- if $hasReplica }}
        - name: gale-lb
          command: [gale-lb, --config, /etc/gale-lb/lb.toml]
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withPacketRights" . | nindent 10 }}
          resources: {{- toYaml .Values.resources.lb | nindent 12 }}
          env:
            - {name: GALE_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GALE_POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: GALECTL_API, value: "http://127.0.0.1:{{ $ports.api_port }}"}
            {{- if $hasToken }}
            - {name: GALECTL_TOKEN_FILE, value: /run/credentials/api-tokens}
            {{- end }}
          ports:
            - {name: api, containerPort: {{ $ports.api_port }}}
            - {name: replicas, containerPort: {{ $ports.load_balancer_port }}}
            - {name: nodes, containerPort: {{ $ports.node_port }}}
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
            {{- if $hasKey }}
            - {name: local-token, mountPath: /run/gale-lb}
            {{- end }}
        {{- end }}
        - name: gale-kube
          command: [gale-kube, --config, /etc/gale-kube/kube.toml]
          {{- if $hasReplica }}
          args: [--follow-replica, /etc/gale-kube/lb.toml, /etc/gale-lb/lb.toml, {{ quote .Release.Namespace }}, {{ $name }}-pods]
          {{- end }}
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withoutRights" . | nindent 10 }}
          resources: {{- toYaml .Values.resources.kube | nindent 12 }}
          env:
          {{- if $hasReplica }}
            {{- include "galelb.installation" . | nindent 12 }}
          {{- end }}
          {{- with .Values.apiServer }}
            - {name: KUBERNETES_SERVICE_HOST, value: {{ required "apiServer.host: is missing; expected an address" .host | quote }}}
            - {name: KUBERNETES_SERVICE_PORT, value: {{ .port | default 6443 | quote }}}
          {{- end }}
          volumeMounts:
            - {name: files, mountPath: /etc/gale-kube, readOnly: true}
            {{- if $hasReplica }}
            - {name: prepared, mountPath: /etc/gale-lb}
            {{- end }}
            {{- if $hasToken }}
            - {name: kube-token, mountPath: /run/credentials, readOnly: true}
            {{- else if $hasKey }}
            - {name: local-token, mountPath: /run/gale-lb, readOnly: true}
            {{- end }}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      volumes:
        - name: files
          downwardAPI:
            items:
              {{- if $hasReplica }}
              - {path: lb.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/lb.toml']"}}
              {{- end }}
              - {path: kube.toml, fieldRef: {fieldPath: "metadata.annotations['galelb.io/kube.toml']"}}
        {{- if $hasToken }}
        - name: kube-token
          secret: {secretName: {{ $secret }}, items: [{key: kube-token, path: kube-token}]}
        {{- else if $hasKey }}
        - name: local-token
          emptyDir: {medium: Memory}
        {{- end }}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        {{- if $hasReplica }}
        - name: prepared
          emptyDir: {}
        - name: credentials
          secret:
            secretName: {{ $secret }}
            defaultMode: 256 # only root may read
            items:
              {{- range empty $hasKey | ternary (list "ca.crt" "tls.crt" "tls.key" "api-tokens") (list "cluster.key") }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        - name: data
          hostPath: {path: /var/lib/gale-lb-pods, type: DirectoryOrCreate}
        - name: pins
          hostPath: {path: /sys/fs/bpf/gale-lb-pods, type: DirectoryOrCreate}
        {{- end }}
