{{- /* An upgrade keeps the generated values. An uninstall keeps the secrets, as Kubernetes keeps the volumes. */ -}}
{{- if and .Values.tls.enabled (not .Values.tls.secretName) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidemark.tlsSecret" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "tidemark.tlsSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $ca := genCA (printf "%s CA" (include "tidemark.name" .)) 3650 }}
  {{- $names := concat (splitList "," (include "tidemark.serviceNames" .)) (list (printf "*.%s" (include "tidemark.podDomain" .)) "localhost") }}
  {{- $node := genSignedCert "node" nil $names 3650 $ca }}
  ca.crt: {{ $ca.Cert | b64enc }}
  tls-combined.pem: {{ print $node.Key $node.Cert | b64enc }}
  {{- end }}
{{- end }}
{{- if and .Values.sasl.enabled (not .Values.sasl.secretName) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidemark.saslSecret" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "tidemark.saslSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  admin-password: {{ randAlphaNum 32 | b64enc }}
  node-password: {{ randAlphaNum 32 | b64enc }}
  {{- end }}
{{- end }}
