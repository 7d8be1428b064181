{{- include "tidemark.addDefaults" . }}
{{- include "tidemark.checkValues" . }}
{{- include "tidemark.checkUpgrade" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
  # For the checks of the next upgrade.
  annotations:
    tidemark/replicas: "{{ int .Values.replicas }}"
    checksum/pod: {{ include "tidemark.pod" . | sha256sum | quote }}
spec:
  serviceName: {{ include "tidemark.name" . }}-nodes
  replicas: {{ if .Values.stopped }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # No node becomes ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  # Gives clients time to move to a restarted node. Safety depends on the readiness probe, not on this.
  minReadySeconds: 30
  {{- with .Values.updateStrategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels: {{- include "tidemark.selector" . | nindent 6 }}
  template: {{- include "tidemark.pod" . | nindent 4 }}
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
    {{- range .Values.storage.extraVolumes }}
    - metadata:
        name: data-{{ .name }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .className | default $.Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .size | default $.Values.storage.size }}
    {{- end }}

{{- define "tidemark.pod" -}}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled -}}
{{- $external := .Values.external -}}
{{- $racks := .Values.racks -}}
{{- $looksUpRack := and $racks.enabled $racks.lookupImage -}}
metadata:
  labels: {{ merge (include "tidemark.labels" . | fromYaml) (.Values.podLabels | default dict) | toJson }}
  annotations:
    checksum/config: {{ include "tidemark.files" . | sha256sum | quote }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The preStop hook with its last request, and then 90 seconds for the shutdown.
  terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 25 90 }}
  {{- include "tidemark.commonPodSpec" . | nindent 2 }}
  {{- with include "tidemark.serviceAccount" . }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  affinity:
    {{- with .Values.affinity }}{{ toYaml . | nindent 4 }}{{ else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- include "tidemark.selector" . | nindent 16 }}
    {{- end }}
  {{- if .Values.topologySpreadConstraints }}
  topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
  {{- else if $racks.enabled }}
  topologySpreadConstraints:
    - topologyKey: {{ quote $racks.topologyKey }}
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
      labelSelector:
        matchLabels: {{- include "tidemark.selector" . | nindent 10 }}
  {{- end }}
  {{- if or $looksUpRack .Values.extraInitContainers }}
  initContainers:
    {{- if $looksUpRack }}
    - name: read-rack
      image: {{ quote $racks.lookupImage }}
      command: [sh, -c, {{ .Files.Get "files/read-rack.sh" | toJson }}]
      env:
        - name: NODE_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        - { name: RACK_LABEL, value: {{ quote $racks.topologyKey }} }
      resources: {{ include "tidemark.resources" . }}
      securityContext: {{ include "tidemark.containerSecurityContext" . }}
      volumeMounts:
        - { name: rack, mountPath: /etc/tidemark/rack }
        - { name: account, mountPath: /etc/tidemark/account, readOnly: true }
    {{- end }}
    {{- with .Values.extraInitContainers }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- end }}
  containers:
    - name: tidemark
      image: {{ include "tidemark.image" . | quote }}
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
        {{- if $external.enabled }}
        - { name: EXTERNAL_TYPE, value: {{ $external.type }} }
        - { name: EXTERNAL_PORT, value: {{ include "tidemark.externalPort" . | quote }} }
        {{- if $external.hosts }}
        - { name: EXTERNAL_HOSTS, value: {{ join "," $external.hosts | quote }} }
        {{- else if $external.domain }}
        - { name: EXTERNAL_DOMAIN, value: {{ quote $external.domain }} }
        {{- else }}
        - name: HOST_IP
          valueFrom: { fieldRef: { fieldPath: status.hostIP } }
        {{- end }}
        {{- end }}
        {{- if $racks.enabled }}
        - { name: RACK_LABEL, value: {{ quote $racks.topologyKey }} }
        {{- if not $looksUpRack }}
        - name: POD_RACK
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ $racks.topologyKey }}']" } }
        {{- end }}
        {{- end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- $sources := .Values.extraEnvFrom | default list }}
      {{- with .Values.tieredStorage.secretName }}
      {{- $sources = append $sources (dict "secretRef" (dict "name" .)) }}
      {{- end }}
      {{- with $sources }}
      envFrom: {{ toJson . }}
      {{- end }}
      ports:
        - { name: client, containerPort: 9092 }
        - { name: internal, containerPort: 9093 }
        - { name: controller, containerPort: 9094 }
        {{- if $external.enabled }}
        - { name: external, containerPort: 9095 }
        {{- end }}
      # Log recovery after a crash may take long.
      startupProbe:
        httpGet: { path: /health, port: client, scheme: {{ $scheme }} }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: {{ div .Values.startupSeconds 2 }}
      livenessProbe:
        httpGet: { path: /health, port: client, scheme: {{ $scheme }} }
        timeoutSeconds: 5
        failureThreshold: 6
      # Rolling updates and the disruption budget wait until the node is back in its ISRs.
      readinessProbe:
        httpGet: { path: /caught-up, port: client, scheme: {{ $scheme }} }
        periodSeconds: 5
        timeoutSeconds: 5
      lifecycle:
        preStop:
          exec:
            command: [sh, /etc/tidemark/config/before-stop.sh, "{{ int .Values.stopWaitSeconds }}"]
      resources: {{ include "tidemark.resources" . }}
      securityContext: {{ include "tidemark.containerSecurityContext" . }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/kafka/data }
        {{- range .Values.storage.extraVolumes }}
        - { name: data-{{ .name }}, mountPath: /var/lib/kafka/data-{{ .name }} }
        {{- end }}
        {{- include "tidemark.configMounts" . | nindent 8 }}
        {{- if and $external.enabled .Values.tls.enabled }}
        - { name: external-tls, mountPath: /etc/tidemark/external-tls, readOnly: true }
        {{- end }}
        {{- if $looksUpRack }}
        - { name: rack, mountPath: /etc/tidemark/rack, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- with .Values.extraContainers }}{{ toYaml . | nindent 4 }}{{ end }}
  volumes:
    {{- include "tidemark.configVolumes" . | nindent 4 }}
    {{- if and $external.enabled .Values.tls.enabled }}
    - name: external-tls
      secret:
        secretName: {{ include "tidemark.externalTlsSecret" . }}
        items: [{ key: tls-combined.pem, path: tls-combined.pem }]
    {{- end }}
    {{- if $looksUpRack }}
    - { name: rack, emptyDir: {} }
    # Only the init container has a token.
    - name: account
      projected:
        sources:
          - serviceAccountToken: { path: token, expirationSeconds: 600 }
          - configMap: { name: kube-root-ca.crt }
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
