{{/* Converts a size such as 2Gi, 2G or 512M to MiB. */}}
{{- define "kathikon.mebibytes" -}}
{{ mul (regexFind "^[0-9]+" . | atoi) (ternary 1024 1 (contains "G" .)) }}
{{- end }}

{{/*
The node settings as YAML, with values for state_max and memory_max that fit the container. Jobs get at most half of the memory,
and connections at most a quarter. The rest is for indexes, snapshots and the log.
*/}}
{{- define "kathikon.settings" -}}
{{- $limit := include "kathikon.mebibytes" .Values.memory | atoi -}}
{{- if lt $limit 512 -}}
{{- fail (printf "memory is %s, but a node needs at least 512Mi" .Values.memory) -}}
{{- end -}}
{{- $defaults := dict "state_max" (printf "%dM" (div $limit 2)) "memory_max" (printf "%dM" (min 1024 (div $limit 8))) -}}
{{- $settings := deepCopy (.Values.settings | default dict) | mergeOverwrite $defaults -}}
{{- if not $settings.hold_level -}}
{{- $_ := unset $settings "hold_level" -}}
{{- end -}}
{{- range $key, $fits := dict "state_max" (div $limit 2) "memory_max" (div $limit 4) -}}
{{- $size := get $settings $key -}}
{{- if gt (include "kathikon.mebibytes" $size | atoi) $fits -}}
{{- fail (printf "settings.%s is %s, but at most %dM fits in %s of memory; raise memory or lower %s" $key $size $fits $.Values.memory $key) -}}
{{- end -}}
{{- end -}}
{{- toYaml $settings -}}
{{- end }}
