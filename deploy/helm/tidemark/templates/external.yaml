{{- include "tidemark.addDefaults" . }}
{{- $external := .Values.external }}
{{- $name := include "tidemark.name" . }}
{{- if $external.enabled }}
{{- /* -1 is the bootstrap service. */}}
{{- range $id := untilStep -1 (int .Values.replicas) 1 }}
{{- $ordinal := ternary "bootstrap" (toString $id) (lt $id 0) }}
{{- $host := "" }}
{{- if lt $id 0 }}{{ $host = include "tidemark.bootstrapHost" $ }}
{{- else if lt $id (len ($external.hosts | default list)) }}{{ $host = index $external.hosts $id }}
{{- else if $external.domain }}{{ $host = printf "%s-%d.%s" $name $id $external.domain }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external{{ if ge $id 0 }}-{{ $id }}{{ end }}
  labels: {{- include "tidemark.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{host}" $host | replace "{ordinal}" $ordinal }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "tidemark.selector" $ | nindent 4 }}
    {{- if ge $id 0 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $id }}
  # A broker can lead partitions while it catches up on others, and while it waits to stop.
  publishNotReadyAddresses: true
    {{- end }}
  ports:
    - name: external
      port: {{ int $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.nodePort 1 $id }}
      {{- end }}
{{- end }}
{{- end }}
