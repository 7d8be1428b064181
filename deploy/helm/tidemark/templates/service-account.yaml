{{- include "tidemark.addDefaults" . }}
{{- if and (include "tidemark.serviceAccount" .) (not .Values.serviceAccountName) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "tidemark.serviceAccount" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
