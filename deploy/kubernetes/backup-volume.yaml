# The volume of the daily backup. It is in no kustomization, so that `kubectl delete -k` leaves it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: troupe-backups
  labels: {app.kubernetes.io/name: troupe}
  # A GitOps agent must not delete the backups with the cluster.
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteOnce]
  # Needs room for KEEP + 1 backups.
  resources:
    requests: {storage: 20Gi}
