# Applied for the duration of a migration from etcd. See docs/operate/migration.md.
#
# Before a kubelet starts a changed static pod, it replaces the pod's mirror pod in the API. If that pod is the API
# server's store, each such call waits for a timeout. With these objects, the API server refuses without its store.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: troupe-migration
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: kube-system}
    objectSelector:
      matchLabels: {component: etcd, tier: control-plane}
  validations:
    - expression: "!has(object.metadata.annotations) || !('kubernetes.io/config.mirror' in object.metadata.annotations)"
      message: etcd has no mirror pods during the migration to Troupe
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: troupe-migration
spec:
  policyName: troupe-migration
  validationActions: [Deny]
---
# It limits nothing. In a namespace without a LimitRange, admission reads the store to make sure that there is none.
apiVersion: v1
kind: LimitRange
metadata:
  name: troupe-migration
  namespace: kube-system
spec:
  limits: []
