# Three members without TLS, and a daily backup. See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
  - services.yaml
  - disruption-budget.yaml
  - backup.yaml
images:
  - name: troupe
    newTag: 0.7.0
