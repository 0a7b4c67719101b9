{{/* Prints "true" for an IPv4 address. */}}
{{- define "galelb.isIPv4" -}}
  {{- if regexMatch `^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){4}$` (print . ".") }}true{{ end -}}
{{- end -}}

{{/* Converts an IPv4 address to a number. */}}
{{- define "galelb.number" -}}
  {{- $number := 0 -}}
  {{- range splitList "." . }}{{ $number = add (mul $number 256) (atoi .) }}{{ end -}}
  {{- $number -}}
{{- end -}}

{{/* Converts a number to an IPv4 address. */}}
{{- define "galelb.address" -}}
  {{- div . 16777216 }}.{{ mod (div . 65536) 256 }}.{{ mod (div . 256) 256 }}.{{ mod . 256 -}}
{{- end -}}

{{/* Fails unless .addresses, the value .key, has different IP addresses. The pods check those of IPv6 exactly. */}}
{{- define "galelb.checkAddresses" -}}
  {{- range .addresses -}}
    {{- if not (or (include "galelb.isIPv4" .) (regexMatch `^[0-9a-fA-F]*(:[0-9a-fA-F]*){2,7}$` .)) -}}
      {{- fail (printf "%s: %q is no IP address; expected one such as 10.0.0.1" $.key .) -}}
    {{- else if ne (len (without $.addresses .) | add1) (len $.addresses) -}}
      {{- fail (printf "%s: has %s twice; expected each address once" $.key .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{/* Prints "FIRST LAST", the numbers of the addresses of an IPv4 item of a pool. */}}
{{- define "galelb.bounds" -}}
  {{- $wrong := printf "pool: %q is wrong; expected a range such as 10.0.0.100-10.0.0.150, or a prefix such as 10.0.0.128/27" . -}}
  {{- $length := regexFind `/(3[0-2]|[12]?\d)$` . -}}
  {{- $ends := trimSuffix $length . | nospace | splitList "-" -}}
  {{- range $ends }}{{ if not (include "galelb.isIPv4" .) }}{{ fail $wrong }}{{ end }}{{ end -}}
  {{- $first := include "galelb.number" (first $ends) | int64 -}}
  {{- $last := include "galelb.number" (last $ends) | int64 -}}
  {{- if or (gt (len $ends) 2) (gt $first $last) }}{{ fail $wrong }}{{ end -}}
  {{- if $length -}}
    {{- $size := 1 -}}
    {{- range untilStep (trimPrefix "/" $length | atoi) 32 1 }}{{ $size = mul $size 2 }}{{ end -}}
    {{- if or (ne $first $last) (mod $first $size) }}{{ fail $wrong }}{{ end -}}
    {{- $last = add $first $size -1 -}}
    {{- if gt $size 2 }}{{ $first = add1 $first }}{{ $last = sub $last 1 }}{{ end -}}
  {{- end -}}
  {{- $first }} {{ $last -}}
{{- end -}}

{{/* Prints what is left of the .item of a pool without the .address, as items with commas between them. Only IPv4 is taken out. */}}
{{- define "galelb.without" -}}
  {{- $left := list .item -}}
  {{- if not (contains ":" (print .item .address)) -}}
    {{- $bounds := include "galelb.bounds" .item | splitList " " -}}
    {{- $first := first $bounds | int64 -}}
    {{- $last := last $bounds | int64 -}}
    {{- $number := include "galelb.number" .address | int64 -}}
    {{- if and (le $first $number) (le $number $last) -}}
      {{- $left = list -}}
      {{- range list (list $first (sub $number 1)) (list (add1 $number) $last) -}}
        {{- if le (first .) (last .) -}}
          {{- $left = append $left (printf "%s-%s" (include "galelb.address" (first .)) (include "galelb.address" (last .))) -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- join "," $left -}}
{{- end -}}
