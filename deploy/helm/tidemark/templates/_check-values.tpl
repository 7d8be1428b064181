{{/* Rejects values that cannot work or that are unsafe, whatever is installed. */}}
{{- define "tidemark.checkValues" -}}
{{- $settings := include "tidemark.serverProperties" . | include "tidemark.parseProperties" | fromJson -}}
{{- $protocols := include "tidemark.parseProtocols" $settings | fromJson -}}

{{- if lt (int .Values.replicas) (int .Values.controllers) -}}
{{- fail "replicas must be at least controllers; for one node, set both to 1" -}}
{{- end -}}

{{- range $name, $own := dict "log.dirs" (include "tidemark.logDirs" .) "metadata.log.dir" "/var/lib/kafka/data/log" -}}
{{- if and (hasKey $settings $name) (ne (get $settings $name | clean) $own) -}}
{{- fail (printf "settings must not change %s: the chart formats and keeps only %s. storage.extraVolumes adds directories" $name $own) -}}
{{- end -}}
{{- end -}}
{{- $volumes := list "data" -}}
{{- range .Values.storage.extraVolumes -}}
{{- if has (print "data-" .name) $volumes }}{{ fail (printf "storage.extraVolumes has the name %s twice" .name) }}{{ end -}}
{{- $volumes = append $volumes (print "data-" .name) -}}
{{- end -}}
{{- range .Values.extraVolumeMounts -}}
{{- $path := printf "%s/" (clean .mountPath) -}}
{{- if or (hasPrefix "/var/lib/kafka/data/" $path) (and (rest $volumes) (hasPrefix "/var/lib/kafka/data-" $path)) -}}
{{- fail (printf "extraVolumeMounts: %s would hide the node's data" .mountPath) -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraEnv -}}
{{- if regexMatch "^(POD_(NAME|DOMAIN|RACK)|CONTROLLERS|FORMAT_CLUSTER_ID|(ADMIN|NODE)_PASSWORD|EXTERNAL_(TYPE|PORT|HOSTS|DOMAIN)|RACK_LABEL)$" .name -}}
{{- fail (printf "extraEnv must not set %s, which the chart uses" .name) -}}
{{- end -}}
{{- if regexMatch "^KAFKA_" .name | and (ne .name "KAFKA_OPTS") -}}
{{- fail (printf "extraEnv: the node would ignore %s; use settings" .name) -}}
{{- end -}}
{{- end -}}
{{- if gt (dig "rollingUpdate" "maxUnavailable" 1 (.Values.updateStrategy | default dict) | toString | replace "%" "00" | int) 1 -}}
{{- fail "updateStrategy: maxUnavailable must be 1, or partitions lose their in-sync replicas" -}}
{{- end -}}

{{- $clientAuth := get $settings "listener.name.client.ssl.client.auth" -}}
{{- if eq (get $protocols "CLIENT") "SSL" }}{{ $clientAuth = $clientAuth | default (get $settings "ssl.client.auth") }}{{ end -}}
{{- if and .Values.tls.enabled (eq (lower $clientAuth) "required") -}}
{{- fail "the client listener must not require certificates, because Kubernetes' probes have none: use ssl.client.auth=requested with an authorizer, or SASL" -}}
{{- end -}}

{{- with .Values.external -}}
{{- if .enabled -}}
{{- if and (ne (get $protocols "EXTERNAL") "SASL_SSL") (not .allowInsecure) -}}
{{- fail "external.enabled needs tls.enabled and sasl.enabled; to expose the cluster without them, set external.allowInsecure" -}}
{{- end -}}
{{- if not (hasKey $protocols "EXTERNAL") -}}
{{- fail "listener.security.protocol.map in settings needs an entry for EXTERNAL" -}}
{{- end -}}
{{- if and .hosts .domain -}}
{{- fail "set external.domain or external.hosts, not both" -}}
{{- end -}}
{{- if and (not .hosts) (not .domain) (or (eq .type "LoadBalancer") $.Values.tls.enabled) -}}
{{- fail "set external.domain or external.hosts: the brokers advertise them, and certificates name them" -}}
{{- end -}}
{{- if .hosts -}}
{{- if lt (len .hosts) (int $.Values.replicas) -}}
{{- fail "external.hosts needs an entry for each of the replicas" -}}
{{- end -}}
{{- if and (eq .type "LoadBalancer") (ne (len .hosts) (len (uniq .hosts))) -}}
{{- fail "external.hosts must differ, because each pod has its own load balancer" -}}
{{- end -}}
{{- end -}}
{{- if and (eq .type "NodePort") (or .loadBalancerSourceRanges .loadBalancerClass) -}}
{{- fail "external.loadBalancerSourceRanges and loadBalancerClass have no effect with NodePort" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- if and .Values.racks.enabled (not .Values.racks.lookupImage) -}}
{{- $isCopied := has .Values.racks.topologyKey (list "topology.kubernetes.io/zone" "topology.kubernetes.io/region") -}}
{{- if not (and $isCopied (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version)) -}}
{{- fail "set racks.lookupImage: Kubernetes copies only the zone and the region to pods, and only from version 1.35" -}}
{{- end -}}
{{- end -}}

{{- with .Values.tieredStorage -}}
{{- if and (or .endpoint .region .secretName) (not (get $settings "tidemark.remote.storage.url")) -}}
{{- fail "tieredStorage needs its url" -}}
{{- end -}}
{{- end -}}
{{- /* A value that begins with $ refers to a config provider. */ -}}
{{- range $name, $secret := dict "access.key.id" `^[^$]` "secret.access.key" `^[^$]` "options" `(?i)(secret|key|token|sas|password)[^= ]*=[^$]` -}}
{{- if regexMatch $secret (get $settings (print "tidemark.remote.storage." $name)) -}}
{{- fail (printf "settings would put the secret in tidemark.remote.storage.%s into a ConfigMap: use tieredStorage.secretName" $name) -}}
{{- end -}}
{{- end -}}
{{- if and .Values.serviceAccountName .Values.serviceAccountAnnotations -}}
{{- fail "set serviceAccountName or serviceAccountAnnotations, not both: the chart does not change your service account" -}}
{{- end -}}

{{- if and .Values.serviceMonitor.enabled .Values.sasl.enabled (not .Values.serviceMonitor.secretName) -}}
{{- fail "with SASL, /metrics needs a login: set serviceMonitor.secretName" -}}
{{- end -}}
{{- end -}}

{{/* The text of a server.properties that the chart wrote, as a JSON object. */}}
{{- define "tidemark.parseProperties" -}}
{{- $settings := dict -}}
{{- range splitList "\n" . -}}
{{- if contains "=" . }}{{ $pair := splitn "=" 2 . }}{{ $_ := set $settings (trim $pair._0) (trim $pair._1) }}{{ end -}}
{{- end -}}
{{ toJson $settings }}
{{- end -}}

{{/* The security protocol of each listener in these settings, as a JSON object. */}}
{{- define "tidemark.parseProtocols" -}}
{{ get . "listener.security.protocol.map" | upper | replace "," "\n" | replace ":" "=" | include "tidemark.parseProperties" }}
{{- end -}}
