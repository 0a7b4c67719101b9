{{- if not .Values.controllerOnly -}}
{{- $plan := include "galelb.plan" . | fromJson -}}
apiVersion: v1
kind: ConfigMap
{{ include "galelb.metadata" (dict "root" . "suffix" "-pods") }}
data:
  # This continues the lb.toml of the pods. Running replicas follow it.
  lb-end.toml: |
    {{- include "galelb.members" (dict "values" .Values "plan" $plan) | trim | nindent 4 }}
    {{- range $plan.pools }}
    [[pools]]
    {{- include "galelb.keys" . | trim | nindent 4 }}
    {{- end }}
{{- end }}
