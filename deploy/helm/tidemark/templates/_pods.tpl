{{/* What the nodes' pods and the pod that checks a scale-down have in common. */}}

{{- define "tidemark.commonPodSpec" -}}
automountServiceAccountToken: false
# Kubernetes would otherwise set variables such as TIDEMARK_PORT for each service.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext: {{ include "tidemark.podSecurityContext" . }}
{{- end -}}

{{- define "tidemark.configMounts" -}}
- { name: config, mountPath: /etc/tidemark/config, readOnly: true }
{{- if .Values.tls.enabled }}
- { name: tls, mountPath: /etc/tidemark/tls, readOnly: true }
{{- end }}
{{- end -}}

{{- define "tidemark.configVolumes" -}}
- name: config
  configMap: { name: {{ include "tidemark.name" . }} }
{{- if .Values.tls.enabled }}
- name: tls
  secret: { secretName: {{ include "tidemark.tlsSecret" . }} }
{{- end }}
{{- end -}}
