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

{{- define "tidemark.files" -}}
server.properties: |
  {{- include "tidemark.serverProperties" . | trim | nindent 2 }}
client.properties: |
  {{- include "tidemark.clientProperties" . | nindent 2 }}
start.sh: |
  {{- .Files.Get "files/start.sh" | trim | nindent 2 }}
before-stop.sh: |
  {{- .Files.Get "files/before-stop.sh" | trim | nindent 2 }}
{{- end }}
