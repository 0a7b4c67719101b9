{{- with .Values.podMonitor }}{{ if .enabled -}}
{{- if and $.Values.clusterKeySecret (not .secret) -}}
  {{- fail "podMonitor.secret: is missing; with clusterKeySecret, expected a Secret with ca.crt and read-token" -}}
{{- end -}}
{{- $secret := empty .secret | ternary (include "galelb.secretName" $) (quote .secret) -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "galelb.metadata" (dict "root" $ "labels" .labels) }}
spec:
  selector:
    matchLabels: {{- include "galelb.selector" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: api
      scheme: https
      interval: {{ .interval | default "30s" | quote }}
      authorization:
        credentials: {name: {{ $secret }}, key: read-token}
      tlsConfig:
        ca:
          secret: {name: {{ $secret }}, key: ca.crt}
      # The alerts and the dashboard expect this job.
      relabelings:
        - {action: replace, targetLabel: job, replacement: gale-lb}
{{- end }}{{ end }}
{{- with .Values.prometheusRule }}{{ if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "galelb.metadata" (dict "root" $ "labels" .labels) }}
spec: {{- $.Files.Get "alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}{{ end }}
