# The chart's values. docs/operations/kubernetes.md explains how to install the chart and connect to the cluster.

image:
  # Build the image from the release's container/ directory, and push it to your registry.
  repository: kathikon
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of secrets with registry credentials.
  pullSecrets: []

# The number of nodes: 3 or 5. To change it, see docs/runbooks/kubernetes.md.
replicas: 3

# Each node's memory request and limit, in Mi or Gi. The chart derives state_max and memory_max from this value.
# Each Gi allows 4,096 HTTP connections, up to 8Gi. A node raises its own limit on open files to match, which takes a hard limit
# of 43,000 in the container runtime.
memory: 2Gi
# Each node's CPU request. The nodes have no CPU limit, because throttling delays heartbeats.
cpu: 500m

# Each node's volume. Kubernetes rejects a later change of these values. To grow the volumes, see docs/runbooks/kubernetes.md.
storage:
  size: 10Gi
  # The default is the default storage class. Use block storage or local disks.
  className: ""

# Node settings from kathikond.conf(5), such as `election_timeout: 2000`. A change restarts the nodes one at a time.
# With `auto_rejoin: true`, a pod that gets an empty volume rebuilds itself.
# With `hold_level: 10`, the cluster stays at that feature level, so that you can roll back an upgrade.
settings: {}

tls:
  # To change this value, uninstall the release and install it again.
  enabled: true
  # A secret with the keys ca.crt, tls.crt and tls.key. If empty, cert-manager issues the certificate.
  existingSecret: ""
  # A cert-manager issuer (name, kind and group) that signs only for this cluster. If empty, the chart creates a CA.
  issuerRef: {}

# Additional host names for the certificate and the HTTP port, such as an ingress or a name that ends with the cluster domain.
hosts: []

admin:
  # A secret whose key `token` holds the administrator's access token, from `kathikon token`. If empty, the chart generates
  # the secret NAME-admin. Argo CD and `helm template` need an existing secret here and for each user.
  existingSecret: ""

# Users to create or update. Each user's access token is in the secret NAME-user-USER, unless you set existingSecret.
# The token is registered only when the user is created. Removing a user from this list does not delete the user from the cluster.
users: {}
#  mailer:
#    permissions: ["enqueue,claim:mail.*"]
#    existingSecret: ""

# Whether the nodes must (required) or should (preferred) run on different machines and in different zones. If zones are
# required, the pods run only on machines that have the label topology.kubernetes.io/zone.
spread:
  machines: required
  zones: preferred

networkPolicy:
  # Only the nodes can connect to the peer port.
  enabled: true
  # The sources that can connect to the client and HTTP ports, as in a network policy's `from`. If empty, all sources can.
  # The chart's own pods can always connect, but Prometheus and any ingress must be in the list.
  clients: []

monitoring:
  # A ServiceMonitor for the Prometheus Operator, and the user `prometheus`.
  serviceMonitor: false
  # A PrometheusRule with the alerts, and a ConfigMap for Grafana's dashboard sidecar. Both cover all clusters, so enable them
  # in only one release per Prometheus.
  rules: false
  dashboard: false
  # The labels by which your Prometheus selects these objects, such as `release: kube-prometheus-stack`.
  labels: {}
  interval: 15s

backup:
  # An rclone path, such as store:BUCKET/PATH, which enables backups and restores. Use a separate path for each cluster.
  remote: ""
  # A secret with rclone's environment variables: see docs/operations/backup.md.
  rcloneSecret: ""
  # A secret whose key ca.crt holds the object store's CA certificate. rclone then trusts only that file, instead of the public CAs.
  caSecret: ""
  schedule: "0 3 * * *"
  # The number of backups to keep.
  keep: 7

# These values apply to all pods of the chart.
serviceAccountName: ""
priorityClassName: ""
nodeSelector: {}
tolerations: []
podLabels: {}
podAnnotations: {}
# On OpenShift, which assigns the ids itself, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
