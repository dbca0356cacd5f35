apiVersion: apps/v1
kind: Deployment
metadata:
  name: troupe-continuous-backup
  labels: {app.kubernetes.io/name: troupe}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: continuous-backup}
  template:
    metadata:
      labels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: continuous-backup}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: backup
          image: troupe
          command: [troupectl, backup, run, "--to=$(BACKUP_TO)", "--listen-metrics=0.0.0.0:2382"]
          # BACKUP_TO, ETCDCTL_* and AWS_*.
          envFrom:
            - secretRef: {name: troupe-backup}
          ports:
            - {name: metrics, containerPort: 2382}
          # Ready while the backup has a base and is up to date.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                - >-
                  busybox wget -Y off -qO- http://127.0.0.1:2382/metrics | awk '{ m[$1] = $2 }
                  END { exit !(m["troupe_backup_revision"] > 0 && m["troupe_backup_age_seconds"] < 60) }'
            periodSeconds: 5
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: spool, mountPath: /var/tmp}
            - {name: client-tls, mountPath: /etc/troupe/client, readOnly: true}
      volumes:
        # Needs room for one snapshot of the store.
        - name: spool
          emptyDir: {}
        - name: client-tls
          secret: {secretName: troupe-client-tls, defaultMode: 0440, optional: true}
