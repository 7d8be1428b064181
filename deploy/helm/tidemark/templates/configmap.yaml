apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
data:
  server.properties: |
    {{- include "tidemark.serverProperties" . | trim | nindent 4 }}
  client.properties: |
    {{- include "tidemark.clientProperties" . | nindent 4 }}
  start.sh: |
    {{- .Files.Get "files/start.sh" | nindent 4 }}
