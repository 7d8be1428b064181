{{/*
Rejects an upgrade that would split the cluster, lock nodes out or lose data. The checks read the installed
objects, so they also see what an older chart or kubectl has written.
*/}}
{{- define "tidemark.checkUpgrade" -}}
{{- include "tidemark.checkNetworkPolicies" . -}}
{{- $name := include "tidemark.name" . -}}
{{- with include "tidemark.lookup" (list . "apps/v1" "StatefulSet" $name) | fromJson -}}
{{- $old := dict "set" . "env" dict -}}
{{- range .spec.template.spec.containers -}}
{{- if eq .name "tidemark" }}{{ range .env }}{{ $_ := set $old.env .name . }}{{ end }}{{ end -}}
{{- end -}}
{{- $files := include "tidemark.lookup" (list $ "v1" "ConfigMap" $name) | fromJson -}}
{{- $new := include "tidemark.serverProperties" $ -}}
{{- $context := dict "root" $ "old" $old "problems" list
  "isRunning" (gt (add (dig "spec" "replicas" 1 .) (dig "status" "replicas" 0 .)) 0)
  "before" (dig "data" "server.properties" $new $files | include "tidemark.parseProperties" | fromJson)
  "after" (include "tidemark.parseProperties" $new | fromJson) -}}
{{- range list "Identity" "Protocols" "NodeSettings" "Secrets" "Store" "ScaleDown" "User" "Volumes" "UnreadyPods" -}}
{{- include (print "tidemark.check" .) $context -}}
{{- end -}}
{{- with $context.problems }}{{ fail (print "unsafe upgrade:\n- " (join "\n- " .)) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Records a problem, given (list CONTEXT TEXT). */}}
{{- define "tidemark.reject" -}}
{{- $_ := set (first .) "problems" (append (first .).problems (last .)) -}}
{{- end -}}

{{/* As tidemark.reject, given (list CONTEXT NAME TEXT), unless confirm.NAME is the new revision. */}}
{{- define "tidemark.rejectUnconfirmed" -}}
{{- $root := (first .).root -}}
{{- if ne (get $root.Values.confirm (index . 1) | int) (int $root.Release.Revision) -}}
{{- include "tidemark.reject" (list (first .) (printf "%s To continue, add --set confirm.%s=%d" (last .) (index . 1) $root.Release.Revision)) -}}
{{- end -}}
{{- end -}}

{{- define "tidemark.checkIdentity" -}}
{{- $controllers := .old.env.CONTROLLERS.value -}}
{{- if ne (int $controllers) (int .root.Values.controllers) -}}
{{- include "tidemark.reject" (list . (printf "controllers must stay %s: two sets of voters can each elect an active controller." $controllers)) -}}
{{- end -}}
{{- $id := .old.env.FORMAT_CLUSTER_ID.value -}}
{{- if ne $id (include "tidemark.clusterId" .root) -}}
{{- include "tidemark.rejectUnconfirmed" (list . "clusterId" (printf "clusterId must stay %s, unless the volumes have the new id: a pod with another id does not start." $id)) -}}
{{- end -}}
{{- end -}}

{{- define "tidemark.checkProtocols" -}}
{{- $before := include "tidemark.parseProtocols" .before | fromJson -}}
{{- $after := include "tidemark.parseProtocols" .after | fromJson -}}
{{- $changes := list -}}
{{- $splits := false -}}
{{- range list "CLIENT" "INTERNAL" "CONTROLLER" -}}
{{- if ne (get $before .) (get $after .) -}}
{{- $changes = append $changes (printf "%s from %s to %s" . (get $before .) (get $after .)) -}}
{{- $splits = or $splits (ne . "CLIENT") -}}
{{- end -}}
{{- end -}}
{{- $text := printf "tls.enabled, sasl.enabled or settings change the listeners: %s." (join ", " $changes) -}}
{{- if and $splits .isRunning -}}
{{- include "tidemark.reject" (list . (print $text " Restarted pods could not reach the others, so first upgrade with only stopped=true.")) -}}
{{- else if $changes -}}
{{- include "tidemark.rejectUnconfirmed" (list . "protocol" (print $text " All clients must change too.")) -}}
{{- end -}}
{{- if and .isRunning (ne .old.env.POD_DOMAIN.value (include "tidemark.podDomain" .root)) -}}
{{- include "tidemark.reject" (list . "clusterDomain changes the address of every node, so first upgrade with only stopped=true.") -}}
{{- end -}}
{{- end -}}

{{/* The settings with which nodes find, authenticate and authorize each other. */}}
{{- define "tidemark.checkNodeSettings" -}}
{{- $pattern := list
  `controller\.(quorum\.(voters|bootstrap\.servers)|listener\.names)`
  `inter\.broker\.listener\.name|security\.inter\.broker\.protocol`
  `authorizer\.class\.name|allow\.everyone\.if\.no\.acl\.found`
  `sasl\.(mechanism\..*|enabled\.mechanisms)|ssl\.((key|trust)store\..*|principal\.mapping\.rules)`
  `listener\.name\.(internal|controller)\.(.*\.)?(sasl|ssl)\..*` | join "|" | printf "^(%s)$" -}}
{{- $changed := list -}}
{{- range keys .before .after | uniq | sortAlpha -}}
{{- if and (regexMatch $pattern .) (ne (get $.before .) (get $.after .)) }}{{ $changed = append $changed . }}{{ end -}}
{{- end -}}
{{- $superUsers := get .after "super.users" | nospace | splitList ";" -}}
{{- range get .before "super.users" | nospace | splitList ";" -}}
{{- if and (has . (list "User:node" "User:CN=node" "User:ANONYMOUS")) (not (has . $superUsers)) -}}
{{- $changed = append $changed (printf "super.users, without %s" .) -}}
{{- end -}}
{{- end -}}
{{- /* A change of the protocols or of the controllers changes these settings too, and has its own check. */ -}}
{{- $listeners := list "INTERNAL" "CONTROLLER" -}}
{{- $isReported := ne (int .old.env.CONTROLLERS.value) (int .root.Values.controllers) -}}
{{- range $listeners -}}
{{- $isReported = or $isReported (ne (get (include "tidemark.parseProtocols" $.before | fromJson) .) (get (include "tidemark.parseProtocols" $.after | fromJson) .)) -}}
{{- end -}}
{{- if and $changed (not $isReported) -}}
{{- include "tidemark.rejectUnconfirmed" (list . "nodeSettings" (printf "Nodes can lock each other out if these settings change: %s." (join "; " $changed))) -}}
{{- end -}}
{{- end -}}

{{- define "tidemark.checkStore" -}}
{{- $url := get .before "tidemark.remote.storage.url" -}}
{{- if and $url (ne $url (get .after "tidemark.remote.storage.url")) -}}
{{- include "tidemark.rejectUnconfirmed" (list . "tieredStorage" (printf "tieredStorage.url must stay %s, unless the new store has all of its objects or no topic is tiered." $url)) -}}
{{- end -}}
{{- end -}}

{{/* A restarted pod must have the CA and the password of the pods that still run. */}}
{{- define "tidemark.checkSecrets" -}}
{{- $secrets := list -}}
{{- range .old.set.spec.template.spec.volumes -}}
{{- if and (eq .name "tls") $.root.Values.tls.enabled -}}
{{- $secrets = append $secrets (list "ca.crt" .secret.secretName (include "tidemark.tlsSecret" $.root) $.root.Values.tls.secretName) -}}
{{- end -}}
{{- end -}}
{{- if and .old.env.NODE_PASSWORD .root.Values.sasl.enabled -}}
{{- $secrets = append $secrets (list "node-password" .old.env.NODE_PASSWORD.valueFrom.secretKeyRef.name (include "tidemark.saslSecret" .root) .root.Values.sasl.secretName) -}}
{{- end -}}
{{- range $secret := $secrets -}}
{{- $key := index $secret 0 }}{{ $old := index $secret 1 }}{{ $new := index $secret 2 }}{{ $isUsers := index $secret 3 -}}
{{- if and $.isRunning (or (ne $old $new) (not $isUsers)) -}}
{{- $before := include "tidemark.lookup" (list $.root "v1" "Secret" $old) | fromJson | dig "data" $key "" -}}
{{- $after := include "tidemark.lookup" (list $.root "v1" "Secret" $new) | fromJson | dig "data" $key "" -}}
{{- if or (not $before) (ne $before $after) -}}
{{- include "tidemark.rejectUnconfirmed" (list $ "secrets" (printf "The secret %s lacks the %s that the running pods have from %s, so restarted pods could not reach them. Restore it, or first upgrade with only stopped=true." $new $key $old)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The number of brokers before this upgrade, also if they are stopped or kubectl has added some. */}}
{{- define "tidemark.installedReplicas" -}}
{{- $set := include "tidemark.lookup" (list . "apps/v1" "StatefulSet" (include "tidemark.name" .)) | fromJson -}}
{{ max (dig "spec" "replicas" 0 $set) (dig "metadata" "annotations" "tidemark/replicas" 0 $set | int) }}
{{- end -}}

{{- define "tidemark.checkScaleDown" -}}
{{- $installed := include "tidemark.installedReplicas" .root | int -}}
{{- if lt (int .root.Values.replicas) $installed -}}
{{- include "tidemark.rejectUnconfirmed" (list . "scaleDown" (printf "replicas falls from %d to %d, which removes brokers. A job first moves their replicas to the others, and needs a --timeout that allows for the copy." $installed (int .root.Values.replicas))) -}}
{{- end -}}
{{- end -}}

{{/* Kubernetes gives the group access to the existing files only if the volume's group changes. */}}
{{- define "tidemark.checkUser" -}}
{{- $before := .old.set.spec.template.spec.securityContext | default dict -}}
{{- $after := include "tidemark.podSecurityContext" .root | fromJson -}}
{{- if and (ne (int $before.runAsUser) (int $after.runAsUser)) (eq (int $before.fsGroup) (int $after.fsGroup)) (ne $after.fsGroupChangePolicy "Always") -}}
{{- include "tidemark.rejectUnconfirmed" (list . "userId" "A new userId cannot write the existing files. Also change groupId, or set podSecurityContext.fsGroupChangePolicy=Always.") -}}
{{- end -}}
{{- end -}}

{{/* Kubernetes would reject the StatefulSet only after the pods' settings have changed. */}}
{{- define "tidemark.checkVolumes" -}}
{{- $before := list }}{{ $after := list "data" -}}
{{- range .old.set.spec.volumeClaimTemplates }}{{ $before = append $before .metadata.name }}{{ end -}}
{{- range .root.Values.storage.extraVolumes }}{{ $after = append $after (print "data-" .name) }}{{ end -}}
{{- if ne (join ", " $before) (join ", " $after) -}}
{{- include "tidemark.reject" (list . (printf "storage.extraVolumes changes the volumes from [%s] to [%s], which a StatefulSet does not allow. Move all replicas off a volume that you remove. Then run `kubectl delete statefulset %s --cascade=orphan`, and upgrade with no other change." (join ", " $before) (join ", " $after) .old.set.metadata.name)) -}}
{{- end -}}
{{- end -}}

{{/* A rolling update goes from the last pod to the first, and does not wait for the pods that it has yet to reach. */}}
{{- define "tidemark.checkUnreadyPods" -}}
{{- $root := .root -}}
{{- $isChanged := ne (dig "metadata" "annotations" "checksum/pod" "" .old.set) (include "tidemark.pod" $root | sha256sum) -}}
{{- $isRolling := ne (dig "type" "" ($root.Values.updateStrategy | default dict)) "OnDelete" -}}
{{- if and $isChanged $isRolling (not $root.Values.stopped) -}}
{{- $unready := list }}{{ $atRisk := list -}}
{{- range until (min .old.set.spec.replicas $root.Values.replicas | int) -}}
{{- $name := printf "%s-%d" (include "tidemark.name" $root) . -}}
{{- $pod := include "tidemark.lookup" (list $root "v1" "Pod" $name) | fromJson -}}
{{- $isReady := false -}}
{{- range dig "status" "conditions" list $pod -}}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp)) -}}
{{- end -}}
{{- if $isReady }}{{ $atRisk = $unready }}{{ else }}{{ $unready = append $unready $name }}{{ end -}}
{{- end -}}
{{- with $atRisk -}}
{{- include "tidemark.rejectUnconfirmed" (list $ "unreadyPods" (printf "The update would stop a ready pod while these are not ready: %s. Wait for them, or set updateStrategy.type=OnDelete and delete them first." (join ", " .))) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Policies add up, so one that admits all clients would override a stricter one. */}}
{{- define "tidemark.checkNetworkPolicies" -}}
{{- if and .Values.networkPolicy.enabled (not .Values.networkPolicy.clients) -}}
{{- $policies := include "tidemark.lookup" (list . "networking.k8s.io/v1" "NetworkPolicy" "") | fromJson -}}
{{- $labels := (include "tidemark.pod" . | fromYaml).metadata.labels -}}
{{- $others := list }}{{ $isInstalled := false -}}
{{- range $policies.items -}}
{{- $selects := has "Ingress" (.spec.policyTypes | default (list "Ingress")) -}}
{{- range $key, $value := dig "spec" "podSelector" "matchLabels" dict . -}}
{{- $selects = and $selects (eq (get $labels $key) $value) -}}
{{- end -}}
{{- if eq .metadata.name (include "tidemark.name" $) }}{{ $isInstalled = true }}
{{- else if $selects }}{{ $others = append $others .metadata.name }}{{ end -}}
{{- end -}}
{{- if and $others (not $isInstalled) -}}
{{- fail (printf "the chart's network policy would admit clients that these policies reject: %s. Set networkPolicy.clients, or networkPolicy.enabled=false" (join ", " $others)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
