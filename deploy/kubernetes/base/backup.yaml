# Needs the volume of ../backup-volume.yaml.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: troupe-backup
  labels: {app.kubernetes.io/name: troupe}
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: troupe
              workingDir: /backups
              # Deletes old backups only after the new one is verified. The temporary name is fixed, so the next run
              # overwrites what an interrupted one left. If the revision has fallen or most keys are gone, the previous
              # backup may be the last good one, so it gets a name that is never deleted.
              command:
                - sh
                - -euc
                - |
                  [ "$KEEP" -ge 1 ] || { echo "KEEP must be a positive number" >&2; exit 1; }
                  troupectl snapshot save unverified.db
                  new=$(troupectl snapshot status unverified.db)
                  for file in $(printf '%s\n' troupe-????????T??????Z.db | sort -r); do
                    [ -e "$file" ] && old=$(troupectl snapshot status "$file") || continue
                    # The fields 2 and 3 are the revision and the number of keys.
                    printf '%s\n' "$old" "$new" |
                      awk -F', ' 'NR == 2 { exit ($2 < revision || 2 * $3 < keys) } { revision = $2; keys = $3 }' ||
                      mv -v "$file" "kept-$file"
                    break
                  done
                  mv -v unverified.db "troupe-$(date -u +%Y%m%dT%H%M%SZ).db"
                  sync .
                  printf '%s\n' troupe-????????T??????Z.db | head -n "-$KEEP" | xargs -r rm -v
              env:
                - name: KEEP
                  value: "7"
                - name: ETCDCTL_ENDPOINTS
                  value: http://troupe:2379
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - {name: backups, mountPath: /backups}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: troupe-backups}
