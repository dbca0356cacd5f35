{{/* The start of each object's name, and the instance label. */}}
{{- define "troupe.name" }}{{ .Values.fullnameOverride | default .Release.Name }}{{ end }}

{{/* The pods 0 to 2 found the cluster. With at most five members, they are always a majority. With a witness, two
pods found it, and it has at most three members. */}}
{{- define "troupe.founders" }}{{ if (.Values.witness).urls }}2{{ else }}3{{ end }}{{ end }}
{{- define "troupe.maxMembers" }}5{{ end }}

{{- define "troupe.scheme" }}{{ ternary "https" "http" .Values.tls.enabled }}{{ end }}

{{- define "troupe.domain" }}{{ include "troupe.name" . }}-members.{{ .Release.Namespace }}.svc{{ end }}

{{/* (list $ POD PORT) */}}
{{- define "troupe.url" }}
{{- include "troupe.scheme" (first .) }}://{{ index . 1 }}.{{ include "troupe.domain" (first .) }}:{{ last . }}
{{- end }}

{{/* (list $ COUNT PORT): the URLs of the first COUNT pods, separated by commas. */}}
{{- define "troupe.urls" }}
{{- range $n := until (int (index . 1)) }}
{{- if $n }},{{ end }}{{ include "troupe.url" (list (first $) (printf "%s-%d" (include "troupe.name" (first $)) $n) (last $)) }}
{{- end }}
{{- end }}

{{/* Neither this nor the endpoints depend on `replicas`, so scaling restarts no pod. */}}
{{- define "troupe.initialCluster" }}
{{- range $n, $url := include "troupe.urls" (list . (include "troupe.founders" .) 2380) | splitList "," }}
{{- if $n }},{{ end }}{{ include "troupe.name" $ }}-{{ $n }}={{ $url }}
{{- end }}
{{- end }}

{{- define "troupe.endpoints" }}{{ include "troupe.urls" (list . (include "troupe.founders" .) 2379) }}{{ end }}

{{/* (list $ COMPONENT): labels on one line. An empty component selects all pods of the release. */}}
{{- define "troupe.labels" }}
{{- $labels := dict "app.kubernetes.io/name" "troupe" "app.kubernetes.io/instance" (include "troupe.name" (first .)) }}
{{- with last . }}{{ $_ := set $labels "app.kubernetes.io/component" . }}{{ end }}
{{- toJson $labels }}
{{- end }}

{{/* (list $ SUFFIX): an object's metadata. */}}
{{- define "troupe.metadata" -}}
name: {{ print (include "troupe.name" (first .)) (last .) | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{ include "troupe.labels" (list (first .) "") }}
{{- end }}

{{/* (list $ COMPONENT): a pod's metadata, and the start of its spec. */}}
{{- define "troupe.pod" }}
{{- $values := (first .).Values -}}
metadata:
  labels: {{ include "troupe.labels" . }}
  {{- with $values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  # The server would take TROUPE_PORT and the other service variables for misspelled settings.
  enableServiceLinks: false
  {{- range $key, $value := pick $values "nodeSelector" "tolerations" "priorityClassName" }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  {{- with $values.podSecurityContext }}
  securityContext: {{ empty $values.openShift | ternary . (omit . "runAsUser" "runAsGroup" "fsGroup") | toJson }}
  {{- end }}
  {{- with $values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "troupe.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "troupe.smallResources" }}{requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}{{ end }}

{{/* A map of flags as a list of arguments. `toJson` prints a large number without an exponent. The kubelet would
expand $(NAME). */}}
{{- define "troupe.arguments" }}
{{- $arguments := list }}
{{- range $name, $value := . }}
{{- $text := has (kindOf $value) (list "string" "slice") | ternary (join "," $value) (toJson $value) }}
{{- $arguments = printf "--%s=%s" $name $text | replace "$" "$$" | append $arguments }}
{{- end }}
{{- toJson $arguments }}
{{- end }}

{{- define "troupe.serverArguments" }}
{{- $flags := deepCopy (.Values.flags | default dict) }}
{{- with .Values.witness }}
{{- range $name, $value := dict "witness" (join "," .urls) "witness-user" .user
  "witness-password-file" (and .passwordSecret "/etc/troupe/witness-password/password")
  "witness-trusted-ca-file" (and .caSecret "/etc/troupe/witness-ca/ca.crt")
  "witness-cert-file" (and .clientSecret "/etc/troupe/witness-client/tls.crt")
  "witness-key-file" (and .clientSecret "/etc/troupe/witness-client/tls.key") }}
{{- if $value }}{{ $_ := set $flags $name $value }}{{ end }}
{{- end }}
{{- end }}
{{- include "troupe.arguments" $flags }}
{{- end }}

{{/* A quantity such as 8Gi, in bytes. */}}
{{- define "troupe.bytes" }}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "m" 1e-3 }}
{{- mulf (regexFind "^[0-9.]+" .) (regexFind "[a-zA-Z]*$" . | get $units | default 1) | int64 }}
{{- end }}

{{/* (list $ KIND): the name of the TLS secret of the kind server, peer or client. */}}
{{- define "troupe.tlsSecret" }}
{{- get (first .).Values.tls (print (last .) "Secret") | default (printf "%s-%s-tls" (include "troupe.name" (first .)) (last .)) }}
{{- end }}

{{/* (list $ KIND...): with TLS, the volumes of these secrets, and their mounts. */}}
{{- define "troupe.tlsVolumes" }}
{{- range ternary (rest .) list (first .).Values.tls.enabled }}
- name: {{ . }}-tls
  secret: {secretName: {{ include "troupe.tlsSecret" (list (first $) .) | quote }}, defaultMode: 288}
{{- end }}
{{- end }}

{{- define "troupe.tlsMounts" }}
{{- range ternary (rest .) list (first .).Values.tls.enabled }}
- {name: {{ . }}-tls, mountPath: /etc/troupe/{{ . }}, readOnly: true}
{{- end }}
{{- end }}

{{/* (list $ USER): the source of a variable with this user's password. */}}
{{- define "troupe.password" }}
{{- $secret := (first .).Values.auth.secret | default (print (include "troupe.name" (first .)) "-auth") -}}
{secretKeyRef: {name: {{ quote $secret }}, key: {{ last . }}-password}}
{{- end }}

{{/* The variables with which troupectl reaches the cluster as root. */}}
{{- define "troupe.clientEnv" -}}
- {name: ETCDCTL_ENDPOINTS, value: {{ include "troupe.endpoints" . | quote }}}
{{- if .Values.tls.enabled }}
- {name: ETCDCTL_CACERT, value: /etc/troupe/client/ca.crt}
- {name: ETCDCTL_CERT, value: /etc/troupe/client/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/troupe/client/tls.key}
{{- end }}
{{- if .Values.auth.enabled }}
- {name: ETCDCTL_USER, value: root}
- {name: ETCDCTL_PASSWORD, valueFrom: {{ include "troupe.password" (list . "root") }}}
{{- end }}
{{- end }}
