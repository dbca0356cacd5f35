apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  # Must match ETCD_INITIAL_CLUSTER. Scaling does not change the membership.
  replicas: 3
  serviceName: troupe-members
  # A member is ready only with a quorum, so no pod may wait for another.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
  template:
    metadata:
      labels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
    spec:
      automountServiceAccountToken: false
      # The server would take TROUPE_PORT and the other service variables for misspelled settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
      containers:
        - name: troupe
          image: troupe
          command: [troupe]
          env:
            - name: SCHEME
              value: http
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: troupe-members.$(NAMESPACE).svc
            - name: ETCD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ETCD_DATA_DIR
              value: /var/lib/troupe/data
            - name: ETCD_LISTEN_CLIENT_URLS
              value: $(SCHEME)://0.0.0.0:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: $(SCHEME)://0.0.0.0:2380
            - name: ETCD_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: $(SCHEME)://$(ETCD_NAME).$(DOMAIN):2379
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: $(SCHEME)://$(ETCD_NAME).$(DOMAIN):2380
            - name: ETCD_INITIAL_CLUSTER
              value: "troupe-0=$(SCHEME)://troupe-0.$(DOMAIN):2380,\
                troupe-1=$(SCHEME)://troupe-1.$(DOMAIN):2380,\
                troupe-2=$(SCHEME)://troupe-2.$(DOMAIN):2380"
            # In a ConfigMap, so that setting it to `existing` does not restart the healthy members.
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom: {configMapKeyRef: {name: troupe-bootstrap, key: state, optional: true}}
            - name: ETCD_AUTO_REJOIN
              value: "true"
            - name: ETCD_AUTO_COMPACTION_RETENTION
              value: 1h
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # A restarted member may have to wait for a leader before it passes /livez.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          # The server lowers its memory budget until three times the budget plus 256 MiB fits the limit.
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
