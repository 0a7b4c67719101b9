{{/* Checks the values, and prints what follows from them and from the cluster, as JSON with pools, sources and nodes. */}}
{{- define "galelb.plan" -}}
  {{- $plan := dict "values" .Values -}}
  {{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace .Release.Name -}}
  {{- $_ := set $plan "installed" (dig "metadata" "annotations" dict $installed) -}}
  {{- $group := get $plan.installed "galelb.io/group" | default .Values.kube.group -}}
  {{- if ne $group .Values.kube.group -}}
    {{- fail (printf "kube.group: the Services have their addresses in the group %s; expected this name" $group) -}}
  {{- end -}}
  {{- /* Helm would delete the Secret that it has created, and pods with another one could not join the others. */ -}}
  {{- $secret := dig "galelb.io/existing-secret" .Values.existingSecret $plan.installed -}}
  {{- if ne $secret .Values.existingSecret -}}
    {{- fail (printf "existingSecret: the installation has %q; expected the same, or a new installation" $secret) -}}
  {{- end -}}
  {{- range list "checkReplicas" "listPools" "findNodes" "chooseSources" "reducePools" -}}
    {{- include (print "galelb." .) $plan -}}
  {{- end -}}
  {{- include "galelb.checkOtherReleases" . -}}
  {{- pick $plan "pools" "sources" "nodes" | toJson -}}
{{- end -}}

{{/* Two replicas on one node would remove each other's packet programs. */}}
{{- define "galelb.checkOtherReleases" -}}
  {{- range (lookup "apps/v1" "DaemonSet" "" "").items -}}
    {{- $name := printf "%s/%s" .metadata.namespace .metadata.name -}}
    {{- $isOther := ne $name (printf "%s/%s" $.Release.Namespace $.Release.Name) -}}
    {{- range dig "annotations" "galelb.io/replicas" "" .metadata | splitList "," -}}
      {{- if and $isOther (has . $.Values.replicas) -}}
        {{- fail (printf "replicas: %s runs the installation %s already; expected other nodes, or an upgrade of that one" . $name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.checkReplicas" -}}
  {{- $replicas := .values.replicas -}}
  {{- if not (has (len $replicas) (list 1 3 5)) -}}
    {{- fail (printf "replicas: has %d addresses; expected 1, 3 or 5, such as {10.0.0.1,10.0.0.2,10.0.0.3}" (len $replicas)) -}}
  {{- end -}}
  {{- include "galelb.checkAddresses" (dict "key" "replicas" "addresses" $replicas) -}}
  {{- with get .installed "galelb.io/replicas" -}}
    {{- /* Kubernetes would remove several members at once, and another order would exchange their source addresses. */ -}}
    {{- $wrong := printf "replicas: the installation has {%s}; expected the same order, with at most one address replaced" . -}}
    {{- $former := splitList "," . -}}
    {{- if ne (len $former) (len $replicas) }}{{ fail $wrong }}{{ end -}}
    {{- $changed := 0 -}}
    {{- range $n, $address := $former }}{{ if ne $address (index $replicas $n) }}{{ $changed = add1 $changed }}{{ end }}{{ end -}}
    {{- if gt $changed 1 }}{{ fail $wrong }}{{ end -}}
  {{- end -}}
{{- end -}}

{{- define "galelb.listPools" -}}
  {{- $pools := deepCopy .values.pools -}}
  {{- range $pools }}{{ if and $.values.pool (eq .name "default") -}}
    {{- fail "pools: the value pool has the name default already; expected another name, or no value pool" -}}
  {{- end }}{{ end -}}
  {{- with .values.pool }}{{ $pools = prepend $pools (dict "name" "default" "addresses" (toStrings .)) }}{{ end -}}
  {{- if not $pools }}{{ fail "pool: is missing; expected unused addresses for Services, such as 10.0.0.100-10.0.0.150" }}{{ end -}}
  {{- $ranges := list -}}
  {{- range $pools }}{{ range $item := .addresses -}}
    {{- if not (contains ":" $item) }}{{ $ranges = append $ranges $item }}{{ end -}}
    {{- range $.values.replicas -}}
      {{- if ne $item (include "galelb.without" (dict "item" $item "address" .)) -}}
        {{- fail (printf "pool: %s contains the replica %s; expected addresses that no machine has" $item .) -}}
      {{- end -}}
    {{- end -}}
  {{- end }}{{ end -}}
  {{- $_ := set . "pools" $pools -}}
  {{- $_ = set . "firstRange" (first $ranges) -}}
{{- end -}}

{{- define "galelb.findNodes" -}}
  {{- $names := dict -}}
  {{- range $node := (lookup "v1" "Node" "" "").items -}}
    {{- range dig "status" "addresses" list $node }}{{ $_ := set $names .address $node.metadata.name }}{{ end -}}
  {{- end -}}
  {{- /* Without a cluster, each run would create other secrets, and a changed pool would change the source addresses. */ -}}
  {{- if not (or $names (and .values.nodeSelector .values.existingSecret .values.sourceAddresses)) -}}
    {{- fail "Helm sees no cluster; expected --dry-run=server, or all of the values nodeSelector, existingSecret and sourceAddresses" -}}
  {{- end -}}
  {{- $nodes := list -}}
  {{- if not .values.nodeSelector -}}
    {{- range .values.replicas -}}
      {{- $wrong := printf "replicas: no node has %s; expected an address of \"kubectl get nodes -o wide\", or a nodeSelector" . -}}
      {{- $name := get $names . | required $wrong -}}
      {{- if has $name $nodes }}{{ fail (printf "replicas: has two addresses of %s; expected one for each node" $name) }}{{ end -}}
      {{- $nodes = append $nodes $name -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set . "nodes" $nodes -}}
  {{- $_ = set . "owners" $names -}}
{{- end -}}

{{- define "galelb.chooseSources" -}}
  {{- $count := len .values.replicas -}}
  {{- $kept := get .installed "galelb.io/source-addresses" | splitList "," | compact -}}
  {{- $sources := .values.sourceAddresses | default $kept -}}
  {{- if not $sources -}}
    {{- $range := required "sourceAddresses: is missing, and no pool has IPv4; expected an unused address for each replica" .firstRange -}}
    {{- $bounds := include "galelb.bounds" $range | splitList " " -}}
    {{- if lt (sub (last $bounds) (first $bounds)) $count -}}
      {{- fail (printf "pool: %s is too small, because the replicas take %d addresses; expected more, or sourceAddresses" $range $count) -}}
    {{- end -}}
    {{- range until $count }}{{ $sources = prepend $sources (include "galelb.address" (sub (last $bounds) .)) }}{{ end -}}
  {{- end -}}
  {{- include "galelb.checkAddresses" (dict "key" "sourceAddresses" "addresses" $sources) -}}
  {{- if mod (len $sources) $count -}}
    {{- fail (printf "sourceAddresses: has %d addresses; expected the same number for each of %d replicas" (len $sources) $count) -}}
  {{- end -}}
  {{- range $service := (lookup "v1" "Service" "" "").items -}}
    {{- range dig "status" "loadBalancer" "ingress" list $service -}}
      {{- $_ := set $.owners (get . "ip") (printf "the Service %s/%s" $service.metadata.namespace $service.metadata.name) -}}
    {{- end -}}
  {{- end -}}
  {{- range $sources -}}
    {{- if and (hasKey $.owners .) (not (has . $kept)) -}}
      {{- fail (printf "sourceAddresses: a replica would take %s from %s; expected an unused address for each" . (get $.owners .)) -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set . "sources" $sources -}}
{{- end -}}

{{/* Takes the source addresses out of the pools. */}}
{{- define "galelb.reducePools" -}}
  {{- range $pool := .pools -}}
    {{- range $source := $.sources -}}
      {{- $left := list -}}
      {{- range $pool.addresses -}}
        {{- $left = concat $left (include "galelb.without" (dict "item" . "address" $source) | splitList "," | compact) -}}
      {{- end -}}
      {{- if not $left }}{{ fail (printf "pool: %s has no addresses for Services; expected more" $pool.name) }}{{ end -}}
      {{- $_ := set $pool "addresses" $left -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
