# A continuous backup to S3, beside the base or the TLS overlay. Needs the secret troupe-backup. See
# docs/operate/backup-targets.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
images:
  - name: troupe
    newTag: 0.7.0
