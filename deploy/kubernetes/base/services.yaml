# Gives each member a stable name, such as troupe-0.troupe-members.NAMESPACE.svc.
apiVersion: v1
kind: Service
metadata:
  name: troupe-members
  labels: {app.kubernetes.io/name: troupe}
spec:
  clusterIP: None
  # Members must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
# For clients: one address that leads to the ready members.
apiVersion: v1
kind: Service
metadata:
  name: troupe
  labels: {app.kubernetes.io/name: troupe}
spec:
  selector: {app.kubernetes.io/name: troupe, app.kubernetes.io/component: member}
  ports:
    - {name: client, port: 2379, targetPort: client}
