{{- /* What the backup and a restore need to reach the backup's location. */}}
{{- define "troupe.backupAccount" -}}
automountServiceAccountToken: false
{{- with .Values.backup.serviceAccount }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "troupe.backupAccess" -}}
{{- with .Values.backup.secret -}}
envFrom: [{secretRef: {name: {{ quote . }}}}]
{{ end -}}
volumeMounts:
  - {name: spool, mountPath: /var/tmp}
  {{- if .Values.backup.claim }}
  - {name: backup, mountPath: /backup}
  {{- end }}
{{- end }}

{{- define "troupe.backupVolumes" -}}
# Needs room for one snapshot of the store.
- {name: spool, emptyDir: {}}
{{- with .Values.backup.claim }}
- {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- end }}

{{- /* The script `restore` creates this pod for each volume, and appends to its spec. As an object of the release, a
rollback could repeat a restore. */}}
{{- define "troupe.restorePod" -}}
apiVersion: v1
kind: Pod
{{ include "troupe.pod" (list . "restore") | replace "metadata:\n" (printf "metadata:\n  name: %s-restore\n" (include "troupe.name" .)) }}
  {{- include "troupe.backupAccount" . | nindent 2 }}
  terminationGracePeriodSeconds: 1
  containers:
    - name: restore
      {{- include "troupe.container" . | nindent 6 }}
      command: [sleep, infinity]
      workingDir: /var/tmp
      env:
        - {name: MEMBER, value: "{{ include "troupe.name" . }}-@ORDINAL@"}
        - {name: PEER_URL, value: {{ include "troupe.url" (list . "$(MEMBER)" 2380) | quote }}}
        - {name: FOUNDERS, value: {{ include "troupe.initialCluster" . | quote }}}
      # The member's pod stays on the node, and has reserved the memory.
      resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {{ (.Values.resources).limits | default dict | toJson }}}
      {{- include "troupe.backupAccess" . | nindent 6 }}
        - {name: data, mountPath: /var/lib/troupe}
        - {name: script, mountPath: /etc/troupe/restore}
  volumes:
    {{- include "troupe.backupVolumes" . | nindent 4 }}
    - {name: data, persistentVolumeClaim: {claimName: "data-{{ include "troupe.name" . }}-@ORDINAL@"}}
    - {name: script, configMap: {name: {{ include "troupe.name" . }}-restore}}
{{- end -}}

apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "troupe.metadata" (list . "-restore") | nindent 2 }}
data:
  pod: | {{- include "troupe.restorePod" . | nindent 4 }}
  run: | {{- .Files.Get "files/restore.sh" | trim | nindent 4 }}
{{- if .Values.backup.enabled }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "troupe.metadata" (list . "-backup") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ include "troupe.labels" (list . "backup") }}
  template:
    {{- include "troupe.pod" (list . "backup") | nindent 4 }}
      {{- include "troupe.backupAccount" . | nindent 6 }}
      containers:
        - name: backup
          {{- include "troupe.container" . | nindent 10 }}
          command: [troupectl, backup, run, "--to={{ .Values.backup.to }}", "--listen-metrics=0.0.0.0:2381"]
          args: {{ include "troupe.arguments" .Values.backup.flags }}
          env:
            {{- include "troupe.clientEnv" . | nindent 12 }}
          ports:
            - {name: metrics, containerPort: 2381}
          # Ready while the backup has a base and is up to date. `interval` is at most an hour.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                - >-
                  busybox wget -Y off -qO- http://127.0.0.1:2381/metrics | awk '{ m[$1] = $2 }
                  END { exit !(m["troupe_backup_revision"] > 0 && m["troupe_backup_age_seconds"] < {{ if (.Values.backup.flags).interval }}3660{{ else }}60{{ end }}) }'
            periodSeconds: 5
            timeoutSeconds: 10
          resources: {{ toJson (.Values.backup.resources | default dict) }}
          {{- include "troupe.backupAccess" . | nindent 10 }}
            {{- include "troupe.tlsMounts" (list . "client") | indent 12 }}
      volumes:
        {{- include "troupe.backupVolumes" . | nindent 8 }}
        {{- include "troupe.tlsVolumes" (list . "client") | indent 8 }}
{{- end }}
