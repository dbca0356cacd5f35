apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
spec:
  template:
    spec:
      containers:
        - name: troupe
          env:
            - {name: SCHEME, value: https}
            - {name: ETCD_CERT_FILE, value: /etc/troupe/server/tls.crt}
            - {name: ETCD_KEY_FILE, value: /etc/troupe/server/tls.key}
            - {name: ETCD_TRUSTED_CA_FILE, value: /etc/troupe/server/ca.crt}
            - {name: ETCD_CLIENT_CERT_AUTH, value: "true"}
            - {name: ETCD_PEER_CERT_FILE, value: /etc/troupe/peer/tls.crt}
            - {name: ETCD_PEER_KEY_FILE, value: /etc/troupe/peer/tls.key}
            - {name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/troupe/peer/ca.crt}
            # For `kubectl exec ... troupectl`.
            - {name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379"}
            - {name: ETCDCTL_CACERT, value: /etc/troupe/client/ca.crt}
            - {name: ETCDCTL_CERT, value: /etc/troupe/client/tls.crt}
            - {name: ETCDCTL_KEY, value: /etc/troupe/client/tls.key}
          volumeMounts:
            - {name: server-tls, mountPath: /etc/troupe/server, readOnly: true}
            - {name: peer-tls, mountPath: /etc/troupe/peer, readOnly: true}
            - {name: client-tls, mountPath: /etc/troupe/client, readOnly: true}
      volumes:
        - name: server-tls
          secret: {secretName: troupe-server-tls, defaultMode: 0440}
        - name: peer-tls
          secret: {secretName: troupe-peer-tls, defaultMode: 0440}
        - name: client-tls
          secret: {secretName: troupe-client-tls, defaultMode: 0440}
