# Keeps the quorum while nodes are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
