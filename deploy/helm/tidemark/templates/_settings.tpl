{{/* The settings that all nodes share. files/start.sh adds those that depend on the pod. */}}
{{- define "tidemark.settings" -}}
{{- $protocol := include "tidemark.protocol" . -}}
{{- $voters := list -}}
{{- range $id := until (int .Values.controllers) -}}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9094" $id (include "tidemark.name" $) $id (include "tidemark.podDomain" $)) -}}
{{- end -}}
{{- $factor := min 3 .Values.replicas -}}
{{- $chosenFactor := get .Values.settings "default.replication.factor" | int | default $factor -}}
{{- $external := .Values.external.enabled -}}
log.dirs={{ include "tidemark.logDirs" . }}
controller.quorum.voters={{ join "," $voters }}
controller.listener.names=CONTROLLER
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=CLIENT:{{ $protocol }},INTERNAL:{{ $protocol }},CONTROLLER:{{ $protocol }}{{ if $external }},EXTERNAL:{{ $protocol }}{{ end }}
default.replication.factor={{ $factor }}
min.insync.replicas={{ max 1 (min $chosenFactor (sub $factor 1)) }}
tidemark.http.allowed.hosts={{ include "tidemark.serviceNames" . }}{{ if $external }}{{ with include "tidemark.bootstrapHost" . }},{{ . }}{{ end }}{{ end }}
{{- range $name := list "url" "endpoint" "region" }}
{{- with get $.Values.tieredStorage $name }}
tidemark.remote.storage.{{ $name }}={{ . }}
{{- end }}
{{- end }}
{{- if .Values.tls.enabled }}
ssl.keystore.location=/etc/tidemark/tls/tls-combined.pem
ssl.truststore.location=/etc/tidemark/tls/ca.crt
listener.name.internal.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
{{- if $external }}
listener.name.external.ssl.keystore.location=/etc/tidemark/external-tls/tls-combined.pem
{{- end }}
{{- end }}
{{- if .Values.sasl.enabled }}
config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:node
{{- range compact (list "client" (and $external "external")) }}
listener.name.{{ . }}.sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.{{ . }}.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
{{- end }}
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
{{- range list "internal" "controller" }}
listener.name.{{ . }}.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="${env:NODE_PASSWORD}" user_node="${env:NODE_PASSWORD}";
{{- end }}
{{- end }}
{{- end -}}

{{/* One log directory on each volume. The first has the metadata log. */}}
{{- define "tidemark.logDirs" -}}
/var/lib/kafka/data/log{{ range .Values.storage.extraVolumes }},/var/lib/kafka/data-{{ .name }}/log{{ end }}
{{- end -}}

{{/* The chart's settings, with the user's in place of those that have the same name. */}}
{{- define "tidemark.serverProperties" -}}
{{- range splitList "\n" (include "tidemark.settings" .) }}
{{- if not (hasKey $.Values.settings (first (splitList "=" .))) }}
{{ . }}
{{- end }}
{{- end }}
{{- range $name, $value := .Values.settings }}
{{- /* toJson writes a large number without an exponent. */}}
{{ $name }}={{ if kindIs "string" $value }}{{ $value | replace "\\" "\\\\" | replace "\n" "\\n" }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end -}}

{{/* The settings of the commands inside a pod, which use the INTERNAL listener. */}}
{{- define "tidemark.clientProperties" -}}
security.protocol={{ include "tidemark.protocol" . }}
{{- if .Values.tls.enabled }}
ssl.keystore.location=/etc/tidemark/tls/tls-combined.pem
ssl.truststore.location=/etc/tidemark/tls/ca.crt
{{- end }}
{{- if .Values.sasl.enabled }}
config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="${env:NODE_PASSWORD}";
{{- end }}
{{- end -}}
