# The values of the chart, with their defaults. See docs/operate/helm.md.

# Replaces the release's name in the names of all objects, and is RELEASE below. A parent chart must set it. It cannot
# change after the install.
fullnameOverride: ""

# The number of members, from 3 to 5. Three survive one failure, and five survive two. With a witness, 2 or 3.
replicas: 3

# The leader priority of each pod, from pod 0 on. The others have 100.
leaderPriorities: []

# A key in another Troupe or etcd cluster, with which two members survive one failure.
witness:
  # https://HOST:2379/KEY, for one or more members of that cluster.
  urls: []
  user: ""
  # Names of secrets. They have the keys password; ca.crt; and tls.crt and tls.key.
  passwordSecret: ""
  caSecret: ""
  clientSecret: ""

image:
  repository: troupe
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Each member's volume. See the manual before you change a value.
storage:
  size: 8Gi
  # Empty: the default class.
  className: ""

# Flags of the server, without the dashes. A list is joined with commas.
flags:
  auto-compaction-retention: 1h

# Of each member. The server lowers its memory budget until three times the budget plus 256 MiB fits the limit.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}

# How members are spread: `preferred` or `required`. With `required`, a pod stays pending rather than unbalance the
# zones or share a node with another member, and nodes without a zone label are not used.
spread:
  zones: preferred
  nodes: preferred

# The longest time that a terminating member keeps running because the quorum needs it.
terminationGracePeriodSeconds: 3600

# These apply to all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# Leaves out runAsUser, runAsGroup and fsGroup, which OpenShift assigns.
openShift: false

# The DNS domain of the Kubernetes cluster, for the names in cert-manager's server certificate.
clusterDomain: cluster.local

# Mutual TLS on the client and peer ports. `enabled` cannot change after the install.
tls:
  enabled: false
  # Each has the keys ca.crt, tls.crt and tls.key. Empty: RELEASE-server-tls, RELEASE-peer-tls and RELEASE-client-tls.
  serverSecret: ""
  peerSecret: ""
  clientSecret: ""
  # Has cert-manager write these secrets.
  certManager:
    enabled: false
    # The issuer of the server and client certificates, as {name, kind, group}. Empty: a CA of this release.
    issuerRef: {}
    # More DNS names and IP addresses for the server certificate.
    extraNames: []

# Adds the user root, and enables authentication. Needs tls.enabled or networkPolicy.enabled.
auth:
  enabled: false
  # Has the key root-password, and for relays relay-password. Empty: RELEASE-auth.
  secret: ""

# A continuous backup.
backup:
  enabled: false
  # s3://BUCKET/PREFIX, or a directory below /backup, where `claim` is mounted.
  to: ""
  # The name of an existing PersistentVolumeClaim that every member's node can mount.
  claim: ""
  # The name of a secret with the AWS_ variables.
  secret: ""
  # An existing service account, for a web identity.
  serviceAccount: ""
  # Flags of `troupectl backup run`, such as `keep: 30d`.
  flags: {}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}

# Relays, behind the Service RELEASE-relay.
relay:
  replicas: 0
  # Flags of `troupe relay`. max-request-bytes defaults to that of the members.
  flags: {}
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}

# Admits only the release's own pods, and these sources. Each is an entry of a NetworkPolicy's `from`.
networkPolicy:
  enabled: false
  # To the client port of members and relays.
  clients: []
  # To the metrics port.
  scrapers: []

# Objects for the Prometheus Operator.
monitoring:
  podMonitors: false
  # The alerts cover every cluster that a Prometheus scrapes, so enable them in one release.
  rules: false
  # The labels by which Prometheus selects these objects.
  labels: {}
