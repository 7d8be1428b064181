{{- include "tidemark.addDefaults" . }}
{{- $monitor := .Values.serviceMonitor }}
{{- if $monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{ merge (dict) ($monitor.labels | default dict) (include "tidemark.labels" . | fromYaml) | toJson }}
spec:
  # Only the headless service, so that Prometheus scrapes each pod once.
  selector:
    matchLabels: {{- include "tidemark.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: client
      path: /metrics
      interval: {{ quote $monitor.interval }}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        ca:
          secret: { name: {{ include "tidemark.tlsSecret" . }}, key: ca.crt }
        # Prometheus connects to a pod's address, which the certificate lacks.
        serverName: {{ include "tidemark.name" . }}.{{ .Release.Namespace }}.svc
      {{- end }}
      {{- with $monitor.secretName }}
      basicAuth:
        username: { name: {{ quote . }}, key: username }
        password: { name: {{ quote . }}, key: password }
      {{- end }}
      {{- with $monitor.relabelings }}
      relabelings: {{ toJson . }}
      {{- end }}
      {{- with $monitor.metricRelabelings }}
      metricRelabelings: {{ toJson . }}
      {{- end }}
{{- end }}
