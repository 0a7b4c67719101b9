{{- define "galelb.container" -}}
image: {{ .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy | default (hasPrefix "localhost/" .Values.image | ternary "Never" "IfNotPresent") }}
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
{{- end -}}

{{- $plan := include "galelb.plan" . | fromJson -}}
{{- $ports := .Values.lb.private_interface -}}
{{- $secret := .Values.existingSecret | default .Release.Name -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  {{- if lookup "v1" "Service" "default" "kubernetes" }}
  # The next upgrade reads these.
  annotations:
    galelb.io/replicas: {{ join "," .Values.replicas | quote }}
    galelb.io/source-addresses: {{ join "," $plan.sources | quote }}
    galelb.io/group: {{ .Values.kube.group | quote }}
    galelb.io/existing-secret: {{ .Values.existingSecret | quote }}
  {{- end }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: galelb, app.kubernetes.io/instance: {{ .Release.Name }}}
  # A new pod gets the copies of all connections before the next one stops.
  minReadySeconds: 10
  updateStrategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: galelb, app.kubernetes.io/instance: {{ .Release.Name }}}
      # The files are part of the pod. So a change restarts one replica after the other, and an invalid one stops at the first.
      # Each pod fills in _INTERFACE_, which has the replica's address, and _INSTALLATION_ from the Secret.
      annotations:
        kubectl.kubernetes.io/default-container: gale-lb
        galelb.io/lb.toml: |
          {{- include "galelb.lbFile" (dict "values" .Values "plan" $plan) | trim | nindent 10 }}
        galelb.io/kube.toml: |
          {{- include "galelb.kubeFile" (dict "values" .Values "plan" $plan) | trim | nindent 10 }}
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
      serviceAccountName: {{ .Release.Name }}-pods
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      initContainers:
        - name: prepare
          command: [gale-kube, --config, /etc/gale-kube/kube.toml, --prepare-replica, /etc/gale-kube/lb.toml, /etc/gale-lb/lb.toml]
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withoutRights" . | nindent 10 }}
          env:
            - {name: GALE_INSTALLATION, valueFrom: {secretKeyRef: {name: {{ $secret }}, key: installation}}}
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
      containers:
        - name: gale-lb
          command: [gale-lb, --config, /etc/gale-lb/lb.toml]
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withPacketRights" . | nindent 10 }}
          resources: {{- toYaml .Values.resources.lb | nindent 12 }}
          env:
            - {name: GALECTL_API, value: "http://127.0.0.1:{{ $ports.api_port }}"}
            - {name: GALECTL_TOKEN_FILE, value: /run/credentials/api-tokens}
          ports:
            - {name: api, containerPort: {{ $ports.api_port }}}
            - {name: replicas, containerPort: {{ $ports.load_balancer_port }}}
            - {name: nodes, containerPort: {{ $ports.node_port }}}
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
          {{- include "galelb.container" . | nindent 10 }}
          {{- include "galelb.withoutRights" . | nindent 10 }}
          resources: {{- toYaml .Values.resources.kube | nindent 12 }}
          {{- with .Values.apiServer }}
          env:
            - {name: KUBERNETES_SERVICE_HOST, value: {{ required "apiServer.host: is missing; expected an address" .host | quote }}}
            - {name: KUBERNETES_SERVICE_PORT, value: {{ .port | default 6443 | quote }}}
          {{- end }}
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
            secretName: {{ $secret }}
            defaultMode: 256 # only root may read
            items:
              {{- range list "ca.crt" "tls.crt" "tls.key" "api-tokens" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        - name: kube-token
          secret: {secretName: {{ $secret }}, items: [{key: kube-token, path: kube-token}]}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
        - name: data
          hostPath: {path: /var/lib/gale-lb-pods, type: DirectoryOrCreate}
        - name: pins
          hostPath: {path: /sys/fs/bpf/gale-lb-pods, type: DirectoryOrCreate}
