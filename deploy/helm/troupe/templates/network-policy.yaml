{{- if .Values.networkPolicy.enabled }}
{{- $all := include "troupe.labels" (list . "") }}
{{- $members := include "troupe.labels" (list . "server") -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "troupe.metadata" (list . "") | nindent 2 }}
spec:
  podSelector: {matchLabels: {{ $all }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379}]
      from:
        - podSelector: {matchLabels: {{ $all }}}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    - ports: [{port: 2380}]
      from:
        - podSelector: {matchLabels: {{ $members }}}
    # A terminating member reads /readyz and /metrics of the others.
    - ports: [{port: 2381}]
      from:
        - podSelector: {matchLabels: {{ $members }}}
        {{- range .Values.networkPolicy.scrapers }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
