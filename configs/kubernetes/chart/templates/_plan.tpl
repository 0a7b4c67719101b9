{{/* Checks the values, and prints what follows from them and from the cluster, as JSON. */}}
{{- define "galelb.plan" -}}
  {{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace (include "galelb.name" .) -}}
  {{- $plan := dict "values" .Values "pools" list "sources" list "installed" (dig "metadata" "annotations" dict $installed) -}}
  {{- $_ := set $plan "ready" (dig "status" "numberReady" 0 $installed) -}}
  {{- range dig "spec" "template" "spec" "containers" list $installed }}{{ $_ := set $plan "installedImage" .image }}{{ end -}}
  {{- $steps := list "checkUpgrade" "checkCommon" "checkReplicas" "listPools" "checkFiles" "findNodes" "chooseSources" "reducePools" -}}
  {{- if .Values.controllerOnly }}{{ $steps = list "checkUpgrade" "checkCommon" "checkController" "findNodes" }}{{ end -}}
  {{- /* "helm lint" has no values, and goes on after a failure. */ -}}
  {{- if not .Values.replicas }}{{ $steps = list "checkReplicas" }}{{ end -}}
  {{- range $steps }}{{ include (print "galelb." .) $plan }}{{ end -}}
  {{- include "galelb.checkOtherReleases" . -}}
  {{- pick $plan "pools" "sources" "nodes" "hasGrown" | toJson -}}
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
  {{- $hasNodes := or .values.nodeNames .values.nodeSelector -}}
  {{- $isFixed := and (or .values.clusterKeySecret .values.existingSecret) .values.sourceAddresses -}}
  {{- if not (or $names (and $hasNodes (or $isFixed .values.controllerOnly))) -}}
    {{- $needed := .values.controllerOnly | empty | ternary "all of nodeNames, clusterKeySecret and sourceAddresses" "nodeNames" -}}
    {{- fail (print "Helm sees no cluster; expected --dry-run=server, or " $needed) -}}
  {{- end -}}
  {{- $nodes := .values.nodeNames | default list -}}
  {{- range $nodes }}{{ if and $names (not (has . (values $names))) -}}
    {{- fail (printf "nodeNames: there is no node %s; expected a name of \"kubectl get nodes\"" .) -}}
  {{- end }}{{ end -}}
  {{- if and $names (not $hasNodes) -}}
    {{- /* A Node is missing while its machine is installed anew. */ -}}
    {{- $former := dict -}}
    {{- range $n, $name := get .installed "galelb.io/nodes" | splitList "," | compact -}}
      {{- $address := index (get $.installed "galelb.io/replicas" | splitList ",") $n -}}
      {{- if not (has $name (values $names)) }}{{ $_ := set $former $address $name }}{{ end -}}
    {{- end -}}
    {{- range .values.replicas -}}
      {{- $wrong := printf "replicas: no node has %s; expected an address of \"kubectl get nodes -o wide\", or a nodeSelector" . -}}
      {{- $name := get $names . | default (get $former .) | required $wrong -}}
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
  {{- range $service := (lookup "v1" "Service" "" "").items -}}
    {{- range dig "status" "loadBalancer" "ingress" list $service -}}
      {{- $_ := set $.owners (get . "ip") (printf "the Service %s/%s" $service.metadata.namespace $service.metadata.name) -}}
    {{- end -}}
  {{- end -}}
  {{- if not $sources -}}
    {{- $range := required "sourceAddresses: is missing, and no pool has IPv4; expected an unused address for each replica" .firstRange -}}
    {{- $bounds := include "galelb.bounds" $range | splitList " " -}}
    {{- if lt (sub (last $bounds) (first $bounds)) $count -}}
      {{- fail (printf "pool: %s is too small, because the replicas take %d addresses; expected more, or sourceAddresses" $range $count) -}}
    {{- end -}}
    {{- range until $count }}{{ $sources = prepend $sources (include "galelb.address" (sub (last $bounds) .)) }}{{ end -}}
  {{- else if $kept -}}
    {{- $before := get .installed "galelb.io/replicas" | splitList "," | len -}}
    {{- if and (lt $before $count) (not .values.sourceAddresses) -}}
      {{- $sources = include "galelb.addSources" (dict "plan" . "kept" $kept "before" $before) | splitList "," -}}
    {{- end -}}
  {{- end -}}
  {{- include "galelb.checkAddresses" (dict "key" "sourceAddresses" "addresses" $sources) -}}
  {{- if mod (len $sources) $count -}}
    {{- fail (printf "sourceAddresses: has %d addresses; expected the same number for each of %d replicas" (len $sources) $count) -}}
  {{- end -}}
  {{- range $sources -}}
    {{- if and (hasKey $.owners .) (not (has . $kept)) -}}
      {{- fail (printf "sourceAddresses: a replica would take %s from %s; expected an unused address for each" . (get $.owners .)) -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set . "sources" $sources -}}
{{- end -}}

{{/* Prints the .kept source addresses of .before replicas, and then the last free addresses of the first range for the added ones. */}}
{{- define "galelb.addSources" -}}
  {{- $count := len .plan.values.replicas -}}
  {{- $sources := .kept -}}
  {{- $wrong := printf "sourceAddresses: the chart finds none for the added replicas; expected theirs beside {%s}" (join "," .kept) -}}
  {{- if ne (len .kept) .before }}{{ fail $wrong }}{{ end -}}
  {{- $bounds := required $wrong .plan.firstRange | include "galelb.bounds" | splitList " " -}}
  {{- range min 1024 (sub (last $bounds) (first $bounds)) | int | until -}}
    {{- $address := include "galelb.address" (sub (last $bounds) .) -}}
    {{- if and (lt (len $sources) $count) (not (or (has $address $sources) (hasKey $.plan.owners $address))) -}}
      {{- $sources = append $sources $address -}}
    {{- end -}}
  {{- end -}}
  {{- if lt (len $sources) $count }}{{ fail $wrong }}{{ end -}}
  {{- join "," $sources -}}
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
