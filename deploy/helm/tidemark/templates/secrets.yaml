{{- /* An upgrade keeps the generated values. An uninstall keeps the secrets, as Kubernetes keeps the volumes. */ -}}
{{- include "tidemark.addDefaults" . }}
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
  {{- with include "tidemark.lookup" (list . "v1" "Secret" (include "tidemark.tlsSecret" .)) | fromJson }}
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
  {{- with include "tidemark.lookup" (list . "v1" "Secret" (include "tidemark.saslSecret" .)) | fromJson }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  admin-password: {{ randAlphaNum 32 | b64enc }}
  node-password: {{ randAlphaNum 32 | b64enc }}
  {{- end }}
{{- end }}
{{- if and .Values.tls.enabled .Values.external.enabled (not .Values.tls.secretName) (not .Values.external.tlsSecretName) }}
{{- /* The secret keeps the CA's key, so that new hosts get a certificate that the clients already trust. */}}
{{- $old := (include "tidemark.lookup" (list . "v1" "Secret" (include "tidemark.externalTlsSecret" .)) | fromJson).data | default dict }}
{{- $names := include "tidemark.externalNames" . }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tidemark.externalTlsSecret" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- if eq (get $old "names") (b64enc $names) }}
  {{- toYaml $old | nindent 2 }}
  {{- else }}
  {{- $ca := "" }}
  {{- if $old }}{{ $ca = buildCustomCert (get $old "ca.crt") (get $old "ca.key") }}
  {{- else }}{{ $ca = genCA (printf "%s external" (include "tidemark.name" .)) 3650 }}{{ end }}
  {{- $addresses := list }}{{ $hosts := list }}
  {{- range splitList "," $names }}
  {{- if regexMatch `^\d+(\.\d+){3}$` . }}{{ $addresses = append $addresses . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
  {{- end }}
  {{- $broker := genSignedCert "broker" $addresses $hosts 3650 $ca }}
  names: {{ b64enc $names }}
  ca.crt: {{ $ca.Cert | b64enc }}
  ca.key: {{ $ca.Key | b64enc }}
  tls-combined.pem: {{ print $broker.Key $broker.Cert | b64enc }}
  {{- end }}
{{- end }}
