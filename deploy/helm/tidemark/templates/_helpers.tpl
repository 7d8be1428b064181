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

{{/*
`helm upgrade --reuse-values` replaces values.yaml with that of the installed chart. So each template first
adds the defaults that an older chart lacks, unless they are empty.
*/}}
{{- define "tidemark.addDefaults" -}}
{{- $defaults := dict "startupSeconds" 1800 "stopWaitSeconds" 300 "userId" 1000 "groupId" 1000 -}}
{{- $sections := dict
  "external" (dict "type" "LoadBalancer" "port" 9095 "nodePort" 30900 "externalTrafficPolicy" "Local")
  "racks" (dict "topologyKey" "topology.kubernetes.io/zone")
  "networkPolicy" (dict "enabled" true)
  "serviceMonitor" (dict "interval" "30s")
  "confirm" dict
  "tieredStorage" dict
  "settings" dict -}}
{{- range $name, $value := $defaults -}}
{{- if not (hasKey $.Values $name) }}{{ $_ := set $.Values $name $value }}{{ end -}}
{{- end -}}
{{- range $name, $section := $sections -}}
{{- $given := get $.Values $name | default dict -}}
{{- range $key, $value := $section }}{{ if not (hasKey $given $key) }}{{ $_ := set $given $key $value }}{{ end }}{{ end -}}
{{- $_ := set $.Values $name $given -}}
{{- end -}}
{{- include "tidemark.resolveSecurity" . -}}
{{- end -}}

{{/*
Replaces each tls.enabled and sasl.enabled that is not a boolean. A new release gets both. An installed release keeps
the protocol in its ConfigMap, which also exists while the StatefulSet is deleted to add a volume.
*/}}
{{- define "tidemark.resolveSecurity" -}}
{{- range $name, $marker := dict "tls" "SSL" "sasl" "SASL_" -}}
{{- $section := get $.Values $name | default dict -}}
{{- if not (kindIs "bool" $section.enabled) -}}
{{- $installed := include "tidemark.lookup" (list $ "v1" "ConfigMap" (include "tidemark.name" $)) | fromJson -}}
{{- $client := dig "data" "client.properties" "" $installed | include "tidemark.parseProperties" | fromJson -}}
{{- $_ := set $section "enabled" (or (not $installed) (contains $marker (get $client "security.protocol"))) -}}
{{- $_ := set $.Values $name $section -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "tidemark.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{/* The labels of the pod that checks a scale-down. The services and the disruption budget must not select it. */}}
{{- define "tidemark.drainCheckSelector" -}}
app.kubernetes.io/name: tidemark-drain-check
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "tidemark.serviceAccount" -}}
{{- if .Values.serviceAccountName }}{{ .Values.serviceAccountName }}
{{- else if or .Values.serviceAccountAnnotations (and .Values.racks.enabled .Values.racks.lookupImage) }}{{ include "tidemark.name" . }}{{ end -}}
{{- end -}}

{{- define "tidemark.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- range $name, $id := dict "runAsUser" .Values.userId "runAsGroup" .Values.groupId "fsGroup" .Values.groupId -}}
{{- if not (kindIs "string" $id) }}{{ $_ := set $context $name (int64 $id) }}{{ end -}}
{{- end -}}
{{ mergeOverwrite $context (.Values.podSecurityContext | default dict) | toJson }}
{{- end -}}

{{- define "tidemark.containerSecurityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{ mergeOverwrite $context (.Values.containerSecurityContext | default dict) | toJson }}
{{- end -}}

{{/* A default for only one of the memory request and limit could contradict the user's value for the other. */}}
{{- define "tidemark.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) -}}
{{- $requests := $resources.requests | default dict -}}
{{- $limits := $resources.limits | default dict -}}
{{- if not $requests.memory -}}
{{- $memory := $limits.memory | default "2Gi" -}}
{{- $_ := set $resources "requests" (set $requests "memory" $memory) -}}
{{- $_ := set $resources "limits" (set $limits "memory" $memory) -}}
{{- end -}}
{{ toJson $resources }}
{{- end -}}
