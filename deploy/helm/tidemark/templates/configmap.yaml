{{- include "tidemark.addDefaults" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
data:
  {{- include "tidemark.files" . | nindent 2 }}
  {{- if .Values.stopped }}
  # Ends the wait in before-stop.sh.
  stopped: ""
  {{- end }}
  {{- if and (eq (int .Values.controllers) 1) (gt (int .Values.replicas) 1) }}
  # For start.sh. It is outside the checksum, so scaling restarts no pod.
  brokers-of-only-controller: "{{ int .Values.replicas }}"
  {{- end }}

{{- define "tidemark.files" -}}
server.properties: |
  {{- include "tidemark.serverProperties" . | trim | nindent 2 }}
client.properties: |
  {{- include "tidemark.clientProperties" . | nindent 2 }}
start.sh: |
  {{- $start := .Files.Get "files/start.sh" }}
  {{- if not .Values.storage.extraVolumes }}
  {{- $start = regexReplaceAll `(?ms)^ *# BEGIN extraVolumes$.*?# END extraVolumes\n` $start "" }}
  {{- end }}
  {{- $start | trim | nindent 2 }}
before-stop.sh: |
  {{- .Files.Get "files/before-stop.sh" | trim | nindent 2 }}
{{- end }}
