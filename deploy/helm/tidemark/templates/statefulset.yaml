{{- if lt (int .Values.replicas) (int .Values.controllers) }}
{{- fail "replicas must be at least controllers; for one node, set both to 1" }}
{{- end }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "tidemark.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # No node becomes ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  # Gives a restarted node time to rejoin the ISRs before a rolling update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "tidemark.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "tidemark.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/configmap.yaml") . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      # Kubernetes would otherwise set variables such as TIDEMARK_PORT for each service.
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "tidemark.selector" . | nindent 20 }}
        {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: tidemark
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: ["sh", "/etc/tidemark/config/start.sh"]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: POD_DOMAIN, value: {{ include "tidemark.podDomain" . | quote }} }
            - { name: CONTROLLERS, value: {{ .Values.controllers | quote }} }
            - { name: FORMAT_CLUSTER_ID, value: {{ include "tidemark.clusterId" . | quote }} }
            {{- if .Values.sasl.enabled }}
            - name: ADMIN_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "tidemark.saslSecret" . }}, key: admin-password } }
            - name: NODE_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "tidemark.saslSecret" . }}, key: node-password } }
            {{- end }}
          ports:
            - { name: client, containerPort: 9092 }
            - { name: internal, containerPort: 9093 }
            - { name: controller, containerPort: 9094 }
          # Log recovery after a crash may take long.
          startupProbe:
            httpGet: { path: /health, port: client, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /health, port: client, scheme: {{ $scheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: client, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/kafka/data }
            - { name: config, mountPath: /etc/tidemark/config, readOnly: true }
            {{- if .Values.tls.enabled }}
            - { name: tls, mountPath: /etc/tidemark/tls, readOnly: true }
            {{- end }}
      volumes:
        - name: config
          configMap: { name: {{ include "tidemark.name" . }} }
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: { secretName: {{ include "tidemark.tlsSecret" . }} }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
