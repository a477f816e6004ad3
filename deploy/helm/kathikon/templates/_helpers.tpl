{{/* The prefix of all object names. A CronJob's name, which has the suffix -backup, is limited to 52 characters. */}}
{{- define "kathikon.name" -}}
{{- $name := ternary .Release.Name (printf "%s-kathikon" .Release.Name) (contains "kathikon" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,44}$" $name) -}}
{{- fail (printf "the name %s must start with a letter and have at most 45 letters, digits or hyphens; choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The domain of the pods' host names. It includes the namespace, because nodes send their addresses to clients. */}}
{{- define "kathikon.domain" -}}
{{ include "kathikon.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The client addresses of the first three nodes, which exist at every size of the cluster. */}}
{{- define "kathikon.nodes" -}}
{{- range $i := until 3 }}{{ if $i }},{{ end }}{{ include "kathikon.name" $ }}-{{ $i }}.{{ include "kathikon.domain" $ }}:7600{{ end -}}
{{- end }}

{{/* The labels of every object. They contain no version, because some labels of a StatefulSet are immutable. */}}
{{- define "kathikon.labels" -}}
app.kubernetes.io/name: kathikon
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "kathikon.nodeLabels" -}}
{{ include "kathikon.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* An object's name, namespace and labels. Takes the root context and the name's suffix. */}}
{{- define "kathikon.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "kathikon.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "kathikon.labels" $root | nindent 2 }}
{{- end }}

{{- define "kathikon.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" (include "kathikon.name" .)) }}
{{- end }}

{{- define "kathikon.adminSecret" -}}
{{ .Values.admin.existingSecret | default (printf "%s-admin" (include "kathikon.name" .)) }}
{{- end }}

{{/* All users except the administrator, as YAML. Each user has permissions, a secret and possibly an existingSecret. */}}
{{- define "kathikon.users" -}}
{{- $users := deepCopy (.Values.users | default dict) -}}
{{- if and .Values.monitoring.serviceMonitor (not $users.prometheus) -}}
{{- $_ := set $users "prometheus" (dict "permissions" (list "metrics")) -}}
{{- end -}}
{{- range $name, $user := $users -}}
{{- $_ := set $user "secret" ($user.existingSecret | default (printf "%s-user-%s" (include "kathikon.name" $) $name)) -}}
{{- end -}}
{{- toYaml $users -}}
{{- end }}
