{{- define "tidemark.name" -}}
{{- ternary .Release.Name (printf "%s-tidemark" .Release.Name) (contains "tidemark" .Release.Name) | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{- define "tidemark.selector" -}}
app.kubernetes.io/name: tidemark
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "tidemark.labels" -}}
{{ include "tidemark.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The domain below which each pod has its own name. */}}
{{- define "tidemark.podDomain" -}}
{{ include "tidemark.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The names of the service that clients bootstrap from, separated by commas. */}}
{{- define "tidemark.serviceNames" -}}
{{- $short := printf "%s.%s" (include "tidemark.name" .) .Release.Namespace -}}
{{ include "tidemark.name" . }},{{ $short }},{{ $short }}.svc,{{ $short }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "tidemark.protocol" -}}
{{ if .Values.sasl.enabled }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .Values.tls.enabled }}
{{- end -}}

{{/* 16 bytes in base64. The last character holds only two bits. */}}
{{- define "tidemark.clusterId" -}}
{{ .Values.clusterId | default (printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA") }}
{{- end -}}

{{- define "tidemark.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "tidemark.name" .)) }}
{{- end -}}

{{- define "tidemark.saslSecret" -}}
{{ .Values.sasl.secretName | default (printf "%s-sasl" (include "tidemark.name" .)) }}
{{- end -}}
