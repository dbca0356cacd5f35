{{- range $component := list "member" "controller" }}
{{- $name := printf "%s-%s" (include "troupe.name" $) $component }}
{{- $metadata := include "troupe.metadata" (list $ (print "-" $component)) | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "troupe.name" $ | quote }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [{{ quote $.Release.Namespace }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "troupe.name" $ }}-bootstrap]
    verbs: [get{{ if eq $component "controller" }}, create, patch{{ end }}]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (int (include "troupe.maxMembers" $)) }}
      - {{ include "troupe.name" $ }}-{{ . }}
      {{- end }}
    verbs: [get{{ if eq $component "controller" }}, delete{{ end }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
