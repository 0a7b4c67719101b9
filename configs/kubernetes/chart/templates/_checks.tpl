{{/* Refuses values that cannot work. All templates but the first take the plan. */}}

{{/* Two replicas on one node would remove each other's packet programs. */}}
{{- define "galelb.checkOtherReleases" -}}
  {{- range (lookup "apps/v1" "DaemonSet" "" "").items -}}
    {{- $name := printf "%s/%s" .metadata.namespace .metadata.name -}}
    {{- $isOther := ne $name (printf "%s/%s" $.Release.Namespace (include "galelb.name" $)) -}}
    {{- $isOwn := deepEqual (dig "selector" "matchLabels" dict .spec) (include "galelb.selector" $ | fromYaml) -}}
    {{- if and $isOther $isOwn (eq .metadata.namespace $.Release.Namespace) (dig "status" "numberReady" 0 .) -}}
      {{- fail (printf "nameOverride, fullnameOverride: the installation is called %s; expected the same name" .metadata.name) -}}
    {{- end -}}
    {{- range dig "annotations" "galelb.io/replicas" "" .metadata | splitList "," -}}
      {{- if and $isOther (has . $.Values.replicas) -}}
        {{- fail (printf "replicas: %s runs the installation %s already; expected other nodes, or an upgrade of that one" . $name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.checkUpgrade" -}}
  {{- /* Helm replaces an image that was a string when only image.tag is set. */ -}}
  {{- if and .ready (kindIs "map" .values.image) (not (hasPrefix "localhost/" .installedImage)) -}}
    {{- if eq (toString .values.image.repository) "localhost/gale-lb" -}}
      {{- fail (printf "image.repository: the installation runs %s; expected its repository, or a whole name in image" .installedImage) -}}
    {{- end -}}
  {{- end -}}
  {{- $group := get .installed "galelb.io/group" | default .values.kube.group -}}
  {{- if ne $group .values.kube.group -}}
    {{- fail (printf "kube.group: the Services have their addresses in the group %s; expected this name" $group) -}}
  {{- end -}}
  {{- if hasKey .installed "galelb.io/replicas" -}}
    {{- $hadReplicas := not (empty (get .installed "galelb.io/source-addresses")) -}}
    {{- if and .ready (ne $hadReplicas (empty .values.controllerOnly)) -}}
      {{- fail "controllerOnly: a change would give the Services other replicas; expected the same value, or a new installation" -}}
    {{- else if and $hadReplicas (not .values.controllerOnly) -}}
      {{- /* Helm would delete the Secret that it has created, and pods with another one could not join the others. */ -}}
      {{- range list "existingSecret" "clusterKeySecret" -}}
        {{- $secret := get $.installed (print "galelb.io/" (kebabcase .)) -}}
        {{- if ne $secret (get $.values .) -}}
          {{- fail (printf "%s: the installation has %q; expected the same, or a new installation" . $secret) -}}
        {{- end -}}
      {{- end -}}
      {{- $port := get .installed "galelb.io/replica-port" -}}
      {{- if and .ready $port (ne $port (toString .values.lb.private_interface.load_balancer_port)) -}}
        {{- fail (printf "lb.private_interface.load_balancer_port: the members have %s; expected the same" $port) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.checkCommon" -}}
  {{- include "galelb.checkAddresses" (dict "key" "replicas" "addresses" .values.replicas) -}}
  {{- range list (list "existingSecret" "clusterKeySecret") (list "nodeNames" "nodeSelector") -}}
    {{- if and (get $.values (first .)) (get $.values (last .)) }}{{ fail (printf "%s: expected only one" (join " and " .)) }}{{ end -}}
  {{- end -}}
  {{- range $key := list "commonLabels" "podLabels" -}}
    {{- range $label, $_ := pick (get $.values $key | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" -}}
      {{- fail (printf "%s: %s selects the pods; expected other labels" $key $label) -}}
    {{- end -}}
  {{- end -}}
  {{- with .values.nodeNames }}{{ if ne (len .) (len $.values.replicas) -}}
    {{- fail (printf "nodeNames: has %d names; expected one for each of %d replicas" (len .) (len $.values.replicas)) -}}
  {{- end }}{{ end -}}
  {{- if .values.kube.kubeconfig }}{{ fail "kube.kubeconfig: the pods use their service account; expected no such key" }}{{ end -}}
{{- end -}}

{{- define "galelb.checkController" -}}
  {{- $unused := pick .values "pool" "pools" "sourceAddresses" "clusterKeySecret" -}}
  {{- $_ := set $unused "lb" (omit .values.lb "private_interface") -}}
  {{- $_ = set $unused "podMonitor" (.values.podMonitor).enabled -}}
  {{- range $key, $value := $unused -}}
    {{- if $value }}{{ fail (printf "%s: is for the chart's own replicas; expected no such value with controllerOnly" $key) }}{{ end -}}
  {{- end -}}
  {{- if ne (toString .values.lb.private_interface.api_port) "7561" -}}
    {{- fail "lb.private_interface.api_port: is for the chart's own replicas; expected kube.api with controllerOnly" -}}
  {{- end -}}
{{- end -}}

{{/* Also sets hasGrown. */}}
{{- define "galelb.checkReplicas" -}}
  {{- $replicas := .values.replicas -}}
  {{- if not (has (len $replicas) (list 1 3 5)) -}}
    {{- fail (printf "replicas: has %d addresses; expected 1, 3 or 5, such as {10.0.0.1,10.0.0.2,10.0.0.3}" (len $replicas)) -}}
  {{- end -}}
  {{- with get .installed "galelb.io/replicas" -}}
    {{- /* Kubernetes would remove several members at once, and another order would exchange their source addresses. */ -}}
    {{- $wrong := printf "replicas: the installation has {%s}; expected that order, with more appended or at most one address replaced" . -}}
    {{- $former := splitList "," . -}}
    {{- if gt (len $former) (len $replicas) }}{{ fail $wrong }}{{ end -}}
    {{- $grows := lt (len $former) (len $replicas) -}}
    {{- $changes := ternary 1 0 $grows -}}
    {{- range $n, $address := $former }}{{ if ne $address (index $replicas $n) }}{{ $changes = add1 $changes }}{{ end }}{{ end -}}
    {{- if gt $changes 1 }}{{ fail $wrong }}{{ end -}}
    {{- if and $grows (not (dig "load_balancer_quorum" "join_only" true $.values.lb)) -}}
      {{- fail "lb.load_balancer_quorum.join_only: added replicas could create a second cluster; expected true, or no such key" -}}
    {{- end -}}
    {{- $_ := set $ "hasGrown" (or $grows (hasKey $.installed "galelb.io/has-grown")) -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.checkFiles" -}}
  {{- $lb := .values.lb -}}
  {{- $quorum := $lb.load_balancer_quorum | default dict -}}
  {{- if or $lb.pools $quorum.addresses ($lb.data_plane).source_addresses -}}
    {{- fail "lb: has pools or addresses of replicas; expected them in the values pools, replicas and sourceAddresses" -}}
  {{- end -}}
  {{- if lt (pick $lb.private_interface "api_port" "load_balancer_port" "node_port" | values | toStrings | uniq | len) 3 -}}
    {{- fail "lb.private_interface: expected three different ports in api_port, load_balancer_port and node_port" -}}
  {{- end -}}
  {{- if eq (get $quorum "role") "witness" -}}
    {{- fail "lb.load_balancer_quorum.role: all pods would be witnesses; expected no such key" -}}
  {{- end -}}
  {{- if not (regexMatch `^/var/lib/gale-lb(/|$)` ($quorum.data_directory | default "/var/lib/gale-lb")) -}}
    {{- fail "lb.load_balancer_quorum.data_directory: the pods cannot keep files there; expected one in /var/lib/gale-lb" -}}
  {{- end -}}
  {{- if not (regexMatch `^/run/pins(/|$)` (($lb.data_plane).pin_path | default "/run/pins")) -}}
    {{- fail "lb.data_plane.pin_path: the pods have no BPF file system there; expected no such key" -}}
  {{- end -}}
  {{- if ($lb.security).cluster_key }}{{ fail "lb.security.cluster_key: the pods lack that file; expected clusterKeySecret" }}{{ end -}}
  {{- range $lb.floating }}{{ if or .on_hold .on_release (.check).exec -}}
    {{- fail "lb.floating: the pods run no programs; expected none of exec, on_hold and on_release" -}}
  {{- end }}{{ end -}}
  {{- $names := list "*" -}}
  {{- $ranges := list -}}
  {{- range .pools -}}
    {{- if has .name $names }}{{ fail (printf "pools: has %s twice; expected each name once" .name) }}{{ end -}}
    {{- $names = append $names .name -}}
    {{- range $item := .addresses }}{{ if contains ":" $item -}}
      {{- $ends := regexReplaceAll `/(12[0-8]|1[01]\d|\d?\d)$` $item "" | nospace | splitList "-" | uniq -}}
      {{- include "galelb.checkAddresses" (dict "key" "pool" "addresses" $ends) -}}
    {{- else -}}
      {{- $bounds := include "galelb.bounds" $item | splitList " " -}}
      {{- $own := dict "item" $item "first" (first $bounds | int64) "last" (last $bounds | int64) -}}
      {{- range $ranges }}{{ if and (le .first $own.last) (le $own.first .last) -}}
        {{- fail (printf "pool: %s overlaps %s; expected each address once" $item .item) -}}
      {{- end }}{{ end -}}
      {{- $ranges = append $ranges $own -}}
    {{- end }}{{ end -}}
  {{- end -}}
  {{- range .values.kube.pools | default list | toStrings -}}
    {{- if not (has . $names) }}{{ fail (printf "kube.pools: there is no pool %s; expected one of %s" . (join ", " $names)) }}{{ end -}}
  {{- end -}}
{{- end -}}
