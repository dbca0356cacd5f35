apiVersion: batch/v1
kind: CronJob
metadata:
  name: troupe-backup
spec:
  jobTemplate:
    spec:
      template:
        spec:
          containers:
            - name: backup
              env:
                - {name: ETCDCTL_ENDPOINTS, value: "https://troupe:2379"}
                - {name: ETCDCTL_CACERT, value: /etc/troupe/client/ca.crt}
                - {name: ETCDCTL_CERT, value: /etc/troupe/client/tls.crt}
                - {name: ETCDCTL_KEY, value: /etc/troupe/client/tls.key}
              volumeMounts:
                - {name: client-tls, mountPath: /etc/troupe/client, readOnly: true}
          volumes:
            - name: client-tls
              secret: {secretName: troupe-client-tls, defaultMode: 0440}
