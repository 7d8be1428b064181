{{/* The host that external clients bootstrap from. It is empty if the values name none. */}}
{{- define "tidemark.bootstrapHost" -}}
{{- with .Values.external -}}
{{- if .bootstrapHost }}{{ .bootstrapHost }}{{ else if .domain }}{{ include "tidemark.name" $ }}.{{ .domain }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The port of the bootstrap service, as clients see it. */}}
{{- define "tidemark.externalPort" -}}
{{ ternary .Values.external.nodePort .Values.external.port (eq .Values.external.type "NodePort") | int }}
{{- end -}}

{{/* The names and addresses of the external certificate, separated by commas. */}}
{{- define "tidemark.externalNames" -}}
{{- $names := .Values.external.hosts | default list -}}
{{- with .Values.external.domain }}{{ $names = append $names (printf "*.%s" .) }}{{ end -}}
{{ append $names (include "tidemark.bootstrapHost" .) | compact | uniq | join "," }}
{{- end -}}

{{- define "tidemark.externalTlsSecret" -}}
{{ coalesce .Values.external.tlsSecretName .Values.tls.secretName (printf "%s-external" (include "tidemark.name" .)) }}
{{- end -}}
