{{- if .Values.tls.certManager.enabled }}
{{- $name := include "troupe.name" . }}
{{- $issuer := .Values.tls.certManager.issuerRef }}
{{- $members := list }}
{{- range until (int (include "troupe.maxMembers" .)) }}
{{- $members = printf "%s-%d.%s" $name . (include "troupe.domain" $) | append $members }}
{{- end }}
{{- $services := list }}
{{- range list $name (print $name "-relay") }}
{{- $services = concat $services (list . (print . "." $.Release.Namespace) (print . "." $.Release.Namespace ".svc")) }}
{{- end }}
{{- $names := concat $members $services }}
{{- range $names }}
{{- if hasSuffix ".svc" . }}{{ $names = print . "." ($.Values.clusterDomain | default "cluster.local") | append $names }}{{ end }}
{{- end }}
{{- $addresses := list }}
{{- range .Values.tls.certManager.extraNames }}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
{{- end -}}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "troupe.metadata" (list . "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}

{{- /* Peers always have their own CA, so that no other certificate opens the peer port. */}}
{{- range $ca := ternary (list "peer" "client") (list "peer") (empty $issuer) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "troupe.metadata" (list $ (printf "-%s-ca" $ca)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $ca }}-ca
  issuerRef: {name: {{ $name }}-self-signed}
  isCA: true
  commonName: {{ $name }}-{{ $ca }}-ca
  duration: 87600h
  # A renewed CA must still verify the certificates that are in use.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "troupe.metadata" (list $ (printf "-%s-ca" $ca)) | nindent 2 }}
spec:
  ca: {secretName: {{ $name }}-{{ $ca }}-ca}
{{- end }}

{{- $issuer = $issuer | default (dict "name" (print $name "-client-ca")) }}
{{- range $kind := list "server" "peer" "client" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "troupe.metadata" (list $ (print "-" $kind)) | nindent 2 }}
spec:
  secretName: {{ include "troupe.tlsSecret" (list $ $kind) | quote }}
  privateKey: {algorithm: ECDSA, size: 256}
  {{- if eq $kind "server" }}
  issuerRef: {{ toJson $issuer }}
  usages: [digital signature, server auth]
  dnsNames: {{ append $names "localhost" | uniq | toJson }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  {{- else if eq $kind "peer" }}
  issuerRef: {name: {{ $name }}-peer-ca}
  usages: [digital signature, server auth, client auth]
  dnsNames: {{ toJson $members }}
  {{- else }}
  issuerRef: {{ toJson $issuer }}
  usages: [digital signature, client auth]
  commonName: {{ $name }}-client
  {{- end }}
{{- end }}
{{- end }}
