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

{{- define "galelb.usesBgp" -}}
  {{- if eq (toString (.values.lb.public_interface).failover) "bgp" }}true{{ end -}}
{{- end -}}

{{/* A stopping replica hands its connections to the others. So it can detach its programs, and a removal needs no further step. */}}
{{- define "galelb.lbDefaults" -}}
private_interface: {net_interface_private: _INTERFACE_}
public_interface:
  net_interface_public: _INTERFACE_
  failover: arp
  {{- if include "galelb.usesBgp" . }}
  refuse_other_ports: true # such as the kubelet's
  {{- end }}
load_balancer_quorum: {data_directory: /var/lib/gale-lb/_INSTALLATION_, auto_join: true, auto_reload: true}
data_plane: {shared_machines: true, on_exit: detach, pin_path: /run/pins}
security:
  {{- if .values.clusterKeySecret }}
  cluster_key: /run/credentials/cluster.key
  {{- else }}
  ca: /run/credentials/ca.crt
  certificate: /run/credentials/tls.crt
  key: /run/credentials/tls.key
  api_token_file: /run/credentials/api-tokens
  {{- end }}
{{- end -}}

{{/* Prints lb.toml from .values, up to the middle of [load_balancer_quorum]. */}}
{{- define "galelb.lbFile" -}}
  {{- $file := mergeOverwrite (include "galelb.lbDefaults" . | fromYaml) (deepCopy .values.lb) -}}
  {{- if not $file.services }}{{ print "services = []\n" }}{{ end -}}
  {{- range $name, $section := omit $file "load_balancer_quorum" -}}
    {{- if kindIs "map" $section -}}
      {{- printf "[%s]\n%s" $name (include "galelb.keys" $section) -}}
    {{- else -}}
      {{- range $section }}{{ printf "[[%s]]\n%s" $name (include "galelb.keys" .) }}{{ end -}}
    {{- end -}}
  {{- end -}}
  {{- printf "[load_balancer_quorum]\n%s" (include "galelb.keys" (omit $file.load_balancer_quorum "join_only" "addresses")) -}}
{{- end -}}

{{/* Prints the rest of that section from .values and .plan. No pod can see added replicas without seeing join_only. */}}
{{- define "galelb.members" -}}
  {{- $quorum := list -}}
  {{- range $n, $address := .values.replicas -}}
    {{- $own := list -}}
    {{- range chunk (len $.values.replicas) $.plan.sources }}{{ $own = append $own (index . $n) }}{{ end -}}
    {{- $quorum = append $quorum (dict "ip" $address "port" $.values.lb.private_interface.load_balancer_port "source_addresses" $own) -}}
  {{- end -}}
  {{- $joinsOnly := dig "load_balancer_quorum" "join_only" (.plan.hasGrown | default false) .values.lb -}}
  {{- include "galelb.keys" (dict "addresses" $quorum "join_only" $joinsOnly) -}}
{{- end -}}

{{/* Prints the file of gale-kube from .values and .plan. It names the pools only if "*" would give them another order. */}}
{{- define "galelb.kubeFile" -}}
  {{- $limited := list -}}
  {{- $open := list -}}
  {{- $named := list -}}
  {{- range .plan.pools -}}
    {{- if eq (toString .auto_assign) "false" }}{{ $named = append $named .name -}}
    {{- else if .namespaces }}{{ $limited = append $limited .name -}}
    {{- else }}{{ $open = append $open .name }}{{ end -}}
  {{- end -}}
  {{- $file := dict "pools" (list "*") -}}
  {{- range list $limited $open -}}
    {{- $sorted := concat (has "default" . | ternary (list "default") list) (without . "default" | sortAlpha) -}}
    {{- if ne (join "," .) (join "," $sorted) }}{{ $_ := set $file "pools" (concat $limited $open $named) }}{{ end -}}
  {{- end -}}
  {{- if not .values.controllerOnly -}}
    {{- $_ := set $file "api" (printf "http://127.0.0.1:%v" .values.lb.private_interface.api_port) -}}
  {{- end -}}
  {{- /* A replica's node has the addresses on lo, so its pods reach them only through kube-proxy. */ -}}
  {{- if include "galelb.usesBgp" . }}{{ $_ := set $file "ip_mode" "vip" }}{{ end -}}
  {{- if .hasToken }}{{ $_ := set $file "token_file" "/run/credentials/kube-token" }}{{ end -}}
  {{- include "galelb.keys" (mergeOverwrite $file .values.kube) -}}
{{- end -}}
