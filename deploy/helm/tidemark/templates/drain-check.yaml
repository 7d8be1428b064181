{{- include "tidemark.addDefaults" . }}
{{- $name := include "tidemark.name" . }}
{{- if lt (int .Values.replicas) (include "tidemark.installedReplicas" . | int) }}
{{- $brokers := list }}
{{- range until (int .Values.replicas) }}
{{- $brokers = append $brokers (printf "%s-%d.%s:9093" $name . (include "tidemark.podDomain" $)) }}
{{- end }}
# Helm applies nothing of a scale-down unless this job has drained the brokers. It uses the installed settings and secrets.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-drain-check
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "tidemark.drainCheckSelector" . | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "tidemark.commonPodSpec" . | nindent 6 }}
      containers:
        - name: check
          image: {{ include "tidemark.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, -c, {{ .Files.Get "files/check-drained.sh" | toJson }}, sh, {{ join "," $brokers | quote }}, "{{ int .Values.replicas }}"]
          {{- if .Values.sasl.enabled }}
          env:
            - name: NODE_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "tidemark.saslSecret" . }}, key: node-password } }
          {{- end }}
          resources: { requests: { cpu: 50m, memory: 128Mi }, limits: { memory: 512Mi } }
          securityContext: {{ include "tidemark.containerSecurityContext" . }}
          volumeMounts: {{- include "tidemark.configMounts" . | nindent 12 }}
      volumes: {{- include "tidemark.configVolumes" . | nindent 8 }}
{{- end }}
