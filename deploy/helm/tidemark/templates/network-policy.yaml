{{- include "tidemark.addDefaults" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "tidemark.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "tidemark.selector" . | nindent 14 }}
        - podSelector:
            matchLabels: {{- include "tidemark.drainCheckSelector" . | nindent 14 }}
    # The ranges are for tidemark.http.listeners and for extra containers.
    - ports:
        - { protocol: TCP, port: 9092 }
        - { protocol: TCP, port: 1, endPort: 9091 }
        - { protocol: TCP, port: 9096, endPort: 65535 }
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
    {{- if .Values.external.enabled }}
    - ports:
        - { protocol: TCP, port: 9095 }
    {{- end }}
{{- end }}
