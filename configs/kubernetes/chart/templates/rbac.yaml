{{- $name := print (include "galelb.name" .) "-pods" -}}
apiVersion: v1
kind: ServiceAccount
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods" "isGlobal" true) }}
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
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods" "isGlobal" true) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ .Release.Namespace }}
{{- if not .Values.controllerOnly }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods") }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods") }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ .Release.Namespace }}
{{- end }}
