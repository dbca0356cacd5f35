{{- if .Values.relay.replicas }}
{{- $labels := include "troupe.labels" (list . "relay") }}
{{- $scheme := include "troupe.scheme" . -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "troupe.metadata" (list . "-relay") | nindent 2 }}
spec:
  replicas: {{ .Values.relay.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    {{- include "troupe.pod" (list . "relay") | nindent 4 }}
      automountServiceAccountToken: false
      containers:
        - name: relay
          {{- include "troupe.container" . | nindent 10 }}
          command:
            - troupe
            - relay
            - --endpoints={{ include "troupe.endpoints" . }}
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $scheme }}://{{ include "troupe.name" . }}-relay.{{ .Release.Namespace }}.svc:2379
            {{- if .Values.tls.enabled }}
            - --cacert=/etc/troupe/client/ca.crt
            - --cert=/etc/troupe/client/tls.crt
            - --key=/etc/troupe/client/tls.key
            - --trusted-ca-file=/etc/troupe/server/ca.crt
            - --cert-file=/etc/troupe/server/tls.crt
            - --key-file=/etc/troupe/server/tls.key
            {{- end }}
          {{- $shared := pick (.Values.flags | default dict) "max-request-bytes" }}
          args: {{ include "troupe.arguments" (merge dict (.Values.relay.flags | default dict) $shared) }}
          {{- if .Values.auth.enabled }}
          env:
            - {name: TROUPE_RELAY_USER, value: relay}
            - {name: TROUPE_RELAY_PASSWORD, valueFrom: {{ include "troupe.password" (list . "relay") }}}
          {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: metrics, containerPort: 2381}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson (.Values.relay.resources | default dict) }}
          volumeMounts: {{- include "troupe.tlsMounts" (list . "server" "client") | indent 12 }}
      volumes: {{- include "troupe.tlsVolumes" (list . "server" "client") | indent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (list . "-relay") | nindent 2 }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: client, port: 2379, targetPort: client}
{{- end }}
