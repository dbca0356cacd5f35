# An idle pod with one volume at /volume, to copy or restore a backup. See docs/operate/deployment.md.
apiVersion: v1
kind: Pod
metadata:
  name: troupe-shell
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: shell
      image: troupe:0.7.0
      command: [sleep, infinity]
      workingDir: /volume
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: volume, mountPath: /volume}
  volumes:
    - name: volume
      persistentVolumeClaim: {claimName: CLAIM}
