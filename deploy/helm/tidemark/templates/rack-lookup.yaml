{{- include "tidemark.addDefaults" . }}
{{- if and .Values.racks.enabled .Values.racks.lookupImage }}
{{- $role := printf "%s:%s:get-nodes" .Release.Namespace (include "tidemark.name" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }} }
subjects:
  - kind: ServiceAccount
    name: {{ include "tidemark.serviceAccount" . | quote }}
    namespace: {{ quote .Release.Namespace }}
{{- end }}
