{{- /* Refuses what the schema cannot express, and what would not fit the cluster that exists. It renders nothing. */}}
{{- $name := include "troupe.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
{{- fail "the release name, or fullnameOverride, must start with a letter, and have at most 40 lower-case letters, digits and dashes" }}
{{- end }}

{{- /* A parent from `helm create` names its objects after a release whose name contains its own. Another default would
rename the objects of existing releases wherever `lookup` finds nothing. */}}
{{- $parent := regexFind "[^/]+/charts/[^/]+/templates$" .Template.BasePath | splitList "/" | first }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $bootstrap := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-bootstrap") }}
{{- $isOwn := eq (dig "metadata" "labels" "app.kubernetes.io/name" "" ($set | default dict)) "troupe" }}
{{- if and $parent (contains $parent $name) (not (or .Values.fullnameOverride $isOwn $bootstrap)) }}
{{- /* An empty definition does not replace the parent's. A wrapper without objects has none. */}}
{{- if tpl (printf "{{ define %[1]q }}{{ end }}{{ include %[1]q . }}" (print $parent ".fullname")) . }}
{{- fail (printf "as a dependency, the chart needs %s.fullnameOverride, or its objects get the names of the parent's. Use %s to keep a cluster that was installed without it. Any other name, such as %s-%s, starts an empty cluster" .Chart.Name $name $name .Chart.Name) }}
{{- end }}
{{- end }}
{{- if and .Release.IsUpgrade (not $isOwn) }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $notes := .metadata.annotations | default dict }}
{{- if and (eq (get $notes "meta.helm.sh/release-name") $.Release.Name) (eq (get $notes "troupe/chart" | default $.Chart.Name) $.Chart.Name) }}
{{- if lookup "v1" "ConfigMap" $.Release.Namespace (print .metadata.name "-bootstrap") }}
{{- fail (printf "fullnameOverride cannot change: an empty cluster would replace the one named %s" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- $reserved := dict
  "flags" "name|data-dir|wal-dir|config-file|force-new-cluster|auto-rejoin|strict-reconfig-check|max-learners|leader-priority|witness.*|(initial-(cluster|advertise)|listen|advertise|discovery).*|(peer-)?(cert-file|key-file|trusted-ca-file|client-cert-auth|auto-tls)"
  "backup.flags" "to|endpoints|listen-metrics"
  "relay.flags" "endpoints|listen-(client|metrics)-urls|user|password.*|cacert|cert|key|cert-file|key-file|trusted-ca-file" }}
{{- range $key, $flags := dict "flags" .Values.flags "backup.flags" .Values.backup.flags "relay.flags" .Values.relay.flags }}
{{- range $flag, $_ := $flags }}
{{- if regexMatch (printf "^(%s)$" (get $reserved $key)) $flag }}
{{- fail (printf "%s.%s cannot be set: the chart depends on this flag" $key $flag) }}
{{- end }}
{{- end }}
{{- end }}

{{- if and .Values.tls.certManager.enabled (not .Values.tls.enabled) }}
{{- fail "tls.certManager.enabled needs tls.enabled" }}
{{- end }}
{{- /* A policy for the peer port alone would have to admit everyone to the other ports, even where the namespace denies that. */}}
{{- if and .Values.auth.enabled (not (or .Values.tls.enabled .Values.networkPolicy.enabled)) }}
{{- fail "auth.enabled needs tls.enabled or networkPolicy.enabled: otherwise every pod can read and write all keys through the peer port. On an existing cluster, set networkPolicy.enabled and list networkPolicy.clients; [{namespaceSelector: {}}] admits all pods to the client port" }}
{{- end }}
{{- with .Values.backup }}
{{- if and .enabled (not .to) }}
{{- fail "backup.enabled needs backup.to" }}
{{- else if and (hasPrefix "/" .to) (not .claim) }}
{{- fail "a directory in backup.to needs backup.claim" }}
{{- end }}
{{- end }}

{{- $witness := .Values.witness | default dict }}
{{- $replicas := int .Values.replicas }}
{{- if and (not $witness.urls) (eq $replicas 2) }}
{{- fail "replicas=2 needs witness.urls: without a witness, two members survive no failure" }}
{{- else if and (not $witness.urls) (values $witness | compact) }}
{{- fail "the witness's user and secrets need witness.urls" }}
{{- else if and $witness.urls (gt $replicas 3) }}
{{- fail "with witness.urls, replicas must be 2 or 3" }}
{{- else if ne (empty $witness.user) (empty $witness.passwordSecret) }}
{{- fail "set both witness.user and witness.passwordSecret, or neither" }}
{{- end }}

{{- /* `lookup` finds nothing under `helm template`. The pods then wait or exit instead, and change no data. */}}
{{- $record := ($bootstrap).data | default dict }}
{{- with get $record "first-peer-url" }}
{{- if ne . (include "troupe.urls" (list $ 1 2380)) }}
{{- fail (printf "tls.enabled cannot change: the members have peer URLs such as %s. Restore a backup into another release" .) }}
{{- end }}
{{- end }}

{{- if $isOwn }}
{{- $claim := (first $set.spec.volumeClaimTemplates).spec }}
{{- $size := $claim.resources.requests.storage }}
{{- if or (ne (include "troupe.bytes" $size) (include "troupe.bytes" .Values.storage.size)) (ne (get $claim "storageClassName") (get .Values.storage "className" | default "")) }}
{{- fail (printf "Kubernetes cannot change the storage of a StatefulSet (%s, class %q), and existing volumes never follow it. To use the values for new volumes, first run: kubectl -n %s delete statefulset %s --cascade=orphan" $size (get $claim "storageClassName") .Release.Namespace $name) }}
{{- end }}

{{- /* The rolling restart needs a third member until it ends, because only one of a pair would have the new witness. */}}
{{- $pattern := `"--witness=[^"]*` }}
{{- $after := include "troupe.serverArguments" . | regexFind $pattern }}
{{- $three := and (eq $replicas 3) (eq (int $set.spec.replicas) 3) (eq (get $record "voters") "0 1 2") }}
{{- if and $record (not $three) (ne $after ((first $set.spec.template.spec.containers).args | toJson | regexFind $pattern)) }}
{{- fail "witness.urls can change only while the cluster has three members. Upgrade to replicas=3 first, or uninstall and reinstall" }}
{{- end }}
{{- range until (and $record (eq $replicas 2) (gt (int $set.spec.replicas) 2) | empty | ternary 0 2) }}
{{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name .) }}
{{- if ne $after ((first .spec.containers).args | toJson | regexFind $pattern) }}
{{- fail (printf "%s still has the previous witness.urls. Keep three members until the rollout has ended" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $witness.urls (regexMatch "[34]" (print $record.voters $record.learners)) }}
{{- fail "the cluster has more than three members. Scale it to 3 before you set witness.urls" }}
{{- end }}

{{- if and .Release.IsInstall (eq (get $record "state") "existing") }}
{{- $voters := get $record "voters" | default "0 1 2" | splitList " " }}
{{- $kept := 0 }}
{{- $started := 0 }}
{{- range $voters }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%s" $name .) }}
{{- $kept = add1 $kept }}
{{- if lt (int .) (int $.Values.replicas) }}{{ $started = add1 $started }}{{ end }}
{{- end }}
{{- end }}
{{- $quorum := add1 (div (len $voters) 2) }}
{{- if not $kept }}
{{- fail (printf "a cluster was founded here, but its volumes are gone. To found an empty one, run: kubectl -n %s delete configmap %s-bootstrap" .Release.Namespace $name) }}
{{- else if and (ge $kept $quorum) (lt $started $quorum) }}
{{- fail (printf "the volumes of the first %d pods hold no quorum of the %d members. Install with replicas=%d, then scale down" (int .Values.replicas) (len $voters) (add1 (last $voters))) }}
{{- end }}
{{- end }}
