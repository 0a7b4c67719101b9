{{/* With --reuse-values, the values that an earlier release lacked have no defaults. So all templates allow for their absence. */}}

{{- define "galelb.name" -}}
  {{- .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") -}}
{{- end -}}

{{/* The selector of a DaemonSet cannot change, so no value affects it. */}}
{{- define "galelb.selector" -}}
app.kubernetes.io/name: galelb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "galelb.labels" -}}
  {{- $labels := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service -}}
  {{- $_ := set $labels "helm.sh/chart" (print "galelb-" .Chart.Version | replace "+" "_") -}}
  {{- merge (include "galelb.selector" . | fromYaml) (.Values.commonLabels | default dict) $labels | toYaml -}}
{{- end -}}

{{/* Prints the metadata of an object from .root, and from the optional .suffix, .isGlobal, .labels and .annotations. */}}
{{- define "galelb.metadata" -}}
metadata:
  name: {{ print (include "galelb.name" .root) (.suffix | default "") | quote }}
  {{- if not .isGlobal }}
  namespace: {{ .root.Release.Namespace | quote }}
  {{- end }}
  labels: {{- merge dict (.labels | default dict) (include "galelb.labels" .root | fromYaml) | toYaml | nindent 4 }}
  {{- with merge (.annotations | default dict) (.root.Values.commonAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{- define "galelb.secretName" -}}
  {{- coalesce .Values.clusterKeySecret .Values.existingSecret (include "galelb.name" .) | quote -}}
{{- end -}}

{{- define "galelb.image" -}}
  {{- $name := .Values.image -}}
  {{- $policy := .Values.imagePullPolicy -}}
  {{- if kindIs "map" $name -}}
    {{- $image := $name -}}
    {{- $_ := required "image.repository: is missing; expected it beside the tag" $image.repository -}}
    {{- if regexMatch `[:@][^/]*$` $image.repository -}}
      {{- fail (printf "image.repository: %s has a tag or a digest; expected them in image.tag and image.digest" $image.repository) -}}
    {{- end -}}
    {{- $tag := $image.tag | default (eq $image.repository "localhost/gale-lb" | ternary "latest" .Chart.AppVersion) -}}
    {{- if and $image.digest (contains "@" (toString $tag)) }}{{ fail "image.tag: has a digest; expected no image.digest" }}{{ end -}}
    {{- $name = list (printf "%s:%s" $image.repository (toJson $tag | trimAll `"`)) $image.digest | compact | join "@" -}}
    {{- $policy = $image.pullPolicy | default $policy -}}
  {{- end -}}
image: {{ $name | quote }}
imagePullPolicy: {{ $policy | default (hasPrefix "localhost/" $name | ternary "Never" "IfNotPresent") }}
{{- end -}}
