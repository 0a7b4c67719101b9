{{/* Prints a value as TOML. Helm's own function would print whole numbers as fractions. */}}
{{- define "galelb.value" -}}
  {{- $items := list -}}
  {{- if kindIs "map" . -}}
    {{- range $key, $value := . }}{{ $items = append $items (printf "%s = %s" $key (include "galelb.value" $value)) }}{{ end -}}
    {{- printf "{ %s }" (join ", " $items) -}}
  {{- else if kindIs "slice" . -}}
    {{- range . }}{{ $items = append $items (include "galelb.value" .) }}{{ end -}}
    {{- if kindIs "map" (first .) }}{{ printf "[\n    %s,\n]" (join ",\n    " $items) }}{{ else }}[{{ join ", " $items }}]{{ end -}}
  {{- else -}}
    {{- toRawJson . -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.keys" -}}
  {{- range $key, $value := . -}}
    {{- if not (kindIs "invalid" $value) }}{{ printf "%s = %s\n" $key (include "galelb.value" $value) }}{{ end -}}
  {{- end -}}
{{- end -}}

{{/* A stopping replica hands its connections to the others. So it can detach its programs, and a removal needs no further step. */}}
{{- define "galelb.lbDefaults" -}}
private_interface: {net_interface_private: _INTERFACE_}
public_interface: {net_interface_public: _INTERFACE_, failover: arp}
load_balancer_quorum: {data_directory: /var/lib/gale-lb/_INSTALLATION_}
data_plane: {shared_machines: true, on_exit: detach, pin_path: /run/pins}
security:
  ca: /run/credentials/ca.crt
  certificate: /run/credentials/tls.crt
  key: /run/credentials/tls.key
  api_token_file: /run/credentials/api-tokens
{{- end -}}

{{/* Prints lb.toml from .values and .plan. */}}
{{- define "galelb.lbFile" -}}
  {{- $file := mergeOverwrite (include "galelb.lbDefaults" . | fromYaml) (deepCopy .values.lb) -}}
  {{- if or $file.pools $file.load_balancer_quorum.addresses $file.data_plane.source_addresses -}}
    {{- fail "lb: has pools or addresses of replicas; expected them in the values pools, replicas and sourceAddresses" -}}
  {{- end -}}
  {{- $quorum := list -}}
  {{- range $n, $address := .values.replicas -}}
    {{- $own := list -}}
    {{- range chunk (len $.values.replicas) $.plan.sources }}{{ $own = append $own (index . $n) }}{{ end -}}
    {{- $quorum = append $quorum (dict "ip" $address "port" $file.private_interface.load_balancer_port "source_addresses" $own) -}}
  {{- end -}}
  {{- $_ := set $file.load_balancer_quorum "addresses" $quorum -}}
  {{- $_ = set $file "pools" .plan.pools -}}
  {{- if not $file.services }}{{ print "services = []\n" }}{{ end -}}
  {{- range $name, $section := $file -}}
    {{- if kindIs "map" $section -}}
      {{- printf "[%s]\n%s" $name (include "galelb.keys" $section) -}}
    {{- else -}}
      {{- range $section }}{{ printf "[[%s]]\n%s" $name (include "galelb.keys" .) }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* Prints the file of gale-kube from .values and .plan. */}}
{{- define "galelb.kubeFile" -}}
  {{- $pools := list -}}
  {{- range .plan.pools }}{{ if .namespaces }}{{ $pools = append $pools .name }}{{ end }}{{ end -}}
  {{- range .plan.pools }}{{ if not .namespaces }}{{ $pools = append $pools .name }}{{ end }}{{ end -}}
  {{- $api := printf "http://127.0.0.1:%v" .values.lb.private_interface.api_port -}}
  {{- include "galelb.keys" (mergeOverwrite (dict "pools" $pools "api" $api "token_file" "/run/credentials/kube-token") .values.kube) -}}
{{- end -}}
