{{- $control := list "troupectl" "statefulset" "control" (include "troupe.name" .) }}
{{- $pods := include "troupe.maxMembers" . }}
{{- if (.Values.witness).urls }}{{ $control = append $control "--pair" }}{{ $pods = 3 }}{{ end }}
{{- $control = include "troupe.urls" (list . $pods 2380) | print "--peer-urls=" | append $control -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "troupe.metadata" (list . "-controller") | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{ include "troupe.labels" (list . "controller") }}
  template:
    {{- include "troupe.pod" (list . "controller") | nindent 4 }}
      serviceAccountName: {{ include "troupe.name" . }}-controller
      {{- if .Values.auth.enabled }}
      initContainers:
        - name: enable-auth
          {{- include "troupe.container" . | nindent 10 }}
          command: [sh, -c, {{ .Files.Get "files/enable-auth.sh" | toJson }}, sh]
          args: {{ toJson $control }}
          env:
            {{- include "troupe.clientEnv" . | nindent 12 }}
            {{- if .Values.relay.replicas }}
            - {name: RELAY_PASSWORD, valueFrom: {{ include "troupe.password" (list . "relay") }}}
            {{- end }}
          resources: {{ include "troupe.smallResources" . }}
          volumeMounts: {{- include "troupe.tlsMounts" (list . "client") | indent 12 }}
      {{- end }}
      containers:
        - name: controller
          {{- include "troupe.container" . | nindent 10 }}
          command: {{ toJson $control }}
          env:
            {{- include "troupe.clientEnv" . | nindent 12 }}
          resources: {{ include "troupe.smallResources" . }}
          volumeMounts: {{- include "troupe.tlsMounts" (list . "client") | indent 12 }}
      volumes: {{- include "troupe.tlsVolumes" (list . "client") | indent 8 }}
