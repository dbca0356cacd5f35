{{- $witness := .Values.witness | default dict }}
{{- $witnessSecrets := dict "password" $witness.passwordSecret "ca" $witness.caSecret "client" $witness.clientSecret }}
{{- $labels := include "troupe.labels" (list . "server") -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "troupe.metadata" (list . "") | nindent 2 }}
  # Tells apart the aliases of this chart in one release.
  annotations: {troupe/chart: {{ quote .Chart.Name }}}
spec:
  # The controller makes the membership follow this number.
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "troupe.name" . }}-members
  # A member is ready only with a quorum, so no pod may wait for another.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $labels }}
  template:
    {{- include "troupe.pod" (list . "server") | nindent 4 }}
      serviceAccountName: {{ include "troupe.name" . }}-member
      terminationGracePeriodSeconds: {{ int64 .Values.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {matchLabels: {{ $labels }}}
      affinity:
        podAntiAffinity:
          {{- $term := printf "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: %s}}" $labels }}
          {{- if eq .Values.spread.nodes "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $term }}}]
          {{- end }}
      initContainers:
        - name: before-start
          {{- include "troupe.container" . | nindent 10 }}
          command: [troupectl, statefulset, before-start, $(POD){{ if $witness.urls }}, --pair{{ end }}]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          # The pod's QoS class also depends on this container.
          resources: {{ toJson (.Values.resources | default dict) }}
      containers:
        - name: troupe
          {{- include "troupe.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              [ -z "$RESTORING" ] || { echo "not starting: $RESTORING" >&2; exit 1; }
              if [ "${ETCD_NAME##*-}" -ge {{ include "troupe.founders" . }} ]; then
                export ETCD_INITIAL_CLUSTER="$ETCD_INITIAL_CLUSTER,$ETCD_NAME=$ETCD_INITIAL_ADVERTISE_PEER_URLS"
                export ETCD_INITIAL_CLUSTER_STATE=existing
              fi
              {{- range $n, $priority := .Values.leaderPriorities }}
              [ "${ETCD_NAME##*-}" != {{ $n }} ] || set -- "$@" --leader-priority={{ int64 $priority }}
              {{- end }}
              exec troupe "$@"
            - sh
          args: {{ include "troupe.serverArguments" . }}
          env:
            - {name: ETCD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ETCD_DATA_DIR, value: /var/lib/troupe/data}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "{{ include "troupe.scheme" . }}://0.0.0.0:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "{{ include "troupe.scheme" . }}://0.0.0.0:2380"}
            - {name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: {{ include "troupe.url" (list . "$(ETCD_NAME)" 2379) | quote }}}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: {{ include "troupe.url" (list . "$(ETCD_NAME)" 2380) | quote }}}
            - {name: ETCD_INITIAL_CLUSTER, value: {{ include "troupe.initialCluster" . | quote }}}
            # The controller creates this ConfigMap. It is no part of the release, so no rollback or uninstall undoes it.
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom: {configMapKeyRef: {name: {{ include "troupe.name" . }}-bootstrap, key: state, optional: true}}
            # The script `restore` creates this one. A GitOps agent would undo a change to the StatefulSet.
            - name: RESTORING
              valueFrom: {configMapKeyRef: {name: {{ include "troupe.name" . }}-restoring, key: reason, optional: true}}
            - {name: ETCD_AUTO_REJOIN, value: "true"}
            {{- if .Values.tls.enabled }}
            - {name: ETCD_CERT_FILE, value: /etc/troupe/server/tls.crt}
            - {name: ETCD_KEY_FILE, value: /etc/troupe/server/tls.key}
            - {name: ETCD_TRUSTED_CA_FILE, value: /etc/troupe/server/ca.crt}
            - {name: ETCD_CLIENT_CERT_AUTH, value: "true"}
            - {name: ETCD_PEER_CERT_FILE, value: /etc/troupe/peer/tls.crt}
            - {name: ETCD_PEER_KEY_FILE, value: /etc/troupe/peer/tls.key}
            - {name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/troupe/peer/ca.crt}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          lifecycle:
            preStop:
              # The kubelet drops a hook's output, so this copies it to the container's log.
              exec: {command: [sh, -c, 'troupectl statefulset before-stop "$ETCD_NAME"{{ if $witness.urls }} --pair{{ end }} 2>&1 | tee /proc/1/fd/1']}
          # A restarted member may have to wait for a leader before it passes /livez.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson (.Values.resources | default dict) }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
            {{- include "troupe.tlsMounts" (list . "server" "peer") | indent 12 }}
            {{- range $kind, $secret := $witnessSecrets }}{{ if $secret }}
            - {name: witness-{{ $kind }}, mountPath: /etc/troupe/witness-{{ $kind }}, readOnly: true}
            {{- end }}{{ end }}
      volumes: {{- include "troupe.tlsVolumes" (list . "server" "peer") | indent 8 }}
        {{- range $kind, $secret := $witnessSecrets }}{{ if $secret }}
        - {name: witness-{{ $kind }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}}
        {{- end }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (list . "-members") | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other before they can be ready, and while they terminate.
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "troupe.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
