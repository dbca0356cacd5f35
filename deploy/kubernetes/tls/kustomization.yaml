# The base with mutual TLS on the client and peer ports. Needs the secrets troupe-server-tls, troupe-peer-tls and
# troupe-client-tls, each with ca.crt, tls.crt and tls.key. See docs/operate/deployment.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
patches:
  - path: statefulset.yaml
  - path: backup.yaml
