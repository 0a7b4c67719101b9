{{- /* Masquerading gives pods the address of their node, so an address does not identify a replica. secret.sh prints the same keys. */ -}}
{{- if not (or .Values.existingSecret .Values.clusterKeySecret .Values.controllerOnly) -}}
{{- $name := include "galelb.name" . -}}
{{- include "galelb.checkAddresses" (dict "key" "replicas" "addresses" .Values.replicas) -}}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data -}}
{{- if not $data -}}
  {{- if lookup "apps/v1" "DaemonSet" .Release.Namespace $name -}}
    {{- fail (printf "the Secret %s is gone, and new pods could not join the others; restore it, or uninstall first" $name) -}}
  {{- end -}}
  {{- $authority := genCA "GaleLB" 36500 -}}
  {{- $kube := randAlphaNum 40 -}}
  {{- $read := randAlphaNum 40 -}}
  {{- $data = dict "ca.crt" $authority.Cert "ca.key" $authority.Key "kube-token" $kube "read-token" $read -}}
  {{- $_ := set $data "api-tokens" (printf "order %s\nread %s\ngroup:%s %s\n" (randAlphaNum 40) $read .Values.kube.group $kube) -}}
  {{- $_ = set $data "installation" (randAlphaNum 12 | lower) -}}
  {{- range $key, $text := $data }}{{ $_ := set $data $key (b64enc $text) }}{{ end -}}
{{- end -}}
{{- /* The certificate keeps former addresses, because a pod is a member at its old one until the rollout reaches it. */ -}}
{{- $addresses := concat (get $data "replicas" | b64dec | splitList "," | compact) .Values.replicas | uniq -}}
{{- $replicas := join "," $addresses | b64enc -}}
{{- if ne $replicas (get $data "replicas") -}}
  {{- $issued := genSignedCert "GaleLB replicas" $addresses nil 36500 (buildCustomCert (get $data "ca.crt") (get $data "ca.key")) -}}
  {{- $data = mergeOverwrite $data (dict "replicas" $replicas "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key)) -}}
{{- end -}}
apiVersion: v1
kind: Secret
{{ include "galelb.metadata" (dict "root" .) }}
data: {{- toYaml $data | nindent 2 }}
{{- end }}
