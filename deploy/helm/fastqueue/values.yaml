# docs/kubernetes.md is the guide to this chart.

image:
  # Where you have pushed the image of deploy/Dockerfile or of a release.
  repository: fastqueue
  # Default: the appVersion of the chart.
  tag: ""
  # Names of Secrets.
  pullSecrets: []

# The name of the StatefulSet and its Service. Default: the name of the release, with "-fastqueue" unless it contains that.
fullnameOverride: ""

# 3, 5 or 7. With fewer, each restart of a pod stops the cluster. An even number tolerates no more failures than the one below.
replicas: 3
# Before you lower replicas, remove the last pods with "fastqueue cluster remove", and list them here.
removedNodes: []

# Makes this release one standby instead of a cluster, as in docs/kubernetes.md. It needs existingSecret with the cluster's join token.
standby:
  # The cluster addresses of the voters, such as fastqueue-0.fastqueue-peers.queues.svc.one.example:9081.
  of: []
# For a standby at another site: the domain in which both sites resolve POD.NAME-peers, such as queues.svc.one.example.
# Default: the nodes use short names, which only their namespace resolves.
peerDomain: ""

# The volume of each node. Kubernetes cannot change these values in an existing StatefulSet.
storage:
  size: 20Gi
  # Default: the default StorageClass. Do not use a network file system.
  className: ""

# A node fits its buffers to the memory limit, which must be at least 256Mi. Kubernetes then requests the same amount.
# Do not request less: under load, a node uses what its limit allows, and a full machine evicts pods that exceed their request.
resources:
  requests: {cpu: 500m}
  limits: {memory: 2Gi}

# For the nodes and the relays, "required" or "preferred". Required zones need three zones. For a trial on one machine, set machines to "preferred".
spread:
  machines: required
  zones: preferred

# A Secret with the keys join-token and admin-password. Default: Helm generates one.
# Argo CD and "helm template" need your own, because they would generate another one each time.
existingSecret: ""

# Without existingSecret and certManager, Helm generates a certificate authority and a certificate for ten years.
tls:
  # Turn it off only if a service mesh encrypts.
  enabled: true
  # A Secret with tls.crt and tls.key. Nodes use a renewed one without a restart.
  existingSecret: ""
  certManager:
    # Such as {name: internal, kind: ClusterIssuer}.
    issuerRef: {}
    # In addition to the names of the Services.
    dnsNames: []
  # The key of the certificate authority in the Secret, for the Job of "config", the relay, Prometheus and Traefik. Empty: a public authority.
  caKey: ca.crt
  # A name in the certificate, for Prometheus and Traefik. Default: the name of the Service.
  serverName: ""

clusterDomain: cluster.local

service:
  type: ClusterIP
  annotations: {}

# Lets only the nodes reach the cluster port.
networkPolicy:
  enabled: true
  # The networks of the nodes at the other site, such as 10.8.0.0/16.
  otherSites: []

ingress:
  enabled: false
  # The chart configures "traefik" (3.4 or newer, with its CRDs) and "nginx" (ingress-nginx). With "other", make your
  # controller pass WebSockets and use HTTPS to the nodes, as in docs/load-balancers.md.
  controller: nginx
  host: ""
  className: ""
  # The certificate for the host. Default: that of the controller.
  tlsSecret: ""
  annotations: {}

# The networks of the pods of your ingress controller, such as 10.1.0.0/16. An Ingress needs them.
trustedProxies: []

# Scheduled backups, as in docs/backups.md.
backups:
  # Either s3://BUCKET/PREFIX, or a PersistentVolumeClaim that all pods can mount (ReadWriteMany).
  to: ""
  existingClaim: ""
  every: 24h
  keep: 14
  # The number of days whose first backup is also kept.
  keepDaily: 0
  # Public keys of age. Without one, backups are not encrypted.
  recipients: []
  # A Secret with variables such as AWS_ACCESS_KEY_ID. For a web identity, set serviceAccountName instead.
  existingSecret: ""

metrics:
  # Serves /metrics without credentials to all who reach the API, also through the Ingress.
  open: false
  # For the Prometheus Operator. The job is named NAMESPACE/NAME, and that of the relays NAMESPACE/NAME-relay.
  serviceMonitor:
    enabled: false
    # A Secret whose key api-key has an API key with the right "look *". It is needed unless metrics are open.
    apiKeySecret: ""
    interval: 15s
    labels: {}
  # A PrometheusRule with the alerts of deploy/prometheus.
  rules:
    enabled: false
    labels: {}
  # A ConfigMap with the dashboard of deploy/grafana. It shows all clusters, so one release needs it.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}

# The file for "fastqueue apply", with its sections such as queues, schedules, users, api_keys and issuers. A Job applies it
# as the admin after each install and upgrade. Give it as a text, with "config: |" or "--set-file config=FILE". As a map, it needs
# quotes around texts such as no and 007.
config:
apply:
  # Deletes what config does not have.
  prune: false
  # A Secret with the variables that config names, such as API keys and client secrets.
  existingSecret: ""
  # An address that the certificate is valid for, which the relay also uses. Default: https://NAME:9080.
  url: ""

# A Deployment of "fastqueue relay", for an outbox table in PostgreSQL.
relay:
  # A Secret with the variables FASTQUEUE_POSTGRES and FASTQUEUE_API_KEY. Without it, there is no relay.
  existingSecret: ""
  replicas: 2
  table: fastqueue_outbox
  # Lets rows stop and cancel jobs.
  allowCancel: false
  # Files for the database, such as its certificate authority or a password, in the syntax of a pod. Name their paths in the Secret:
  # as sslrootcert, sslcert and sslkey in the URL, or as FASTQUEUE_POSTGRES_PASSWORD_FILE.
  volumes: []
  volumeMounts: []
  # With a service mesh, these pods need its sidecar, too.
  podLabels: {}
  podAnnotations: {}

# An upgrade stops no pod: files/kubernetes_update.sh replaces them one at a time.
update:
  # An image with bash, coreutils, sed and kubectl. With it, a Job runs that script after each upgrade. Without it, you run it.
  image: ""

jobs:
  # For the pods that must end: those of the Jobs and of a restore. With a service mesh, give them a native sidecar or none.
  podAnnotations: {}
  podLabels: {}
  # Whether an install without config waits for the nodes. Default: true if Helm generates the password and the certificate.
  # "helm --wait" does not see the nodes' pods.
  waitForNodes:

# Only for "helm template --show-only templates/restore.yaml", as in the guide.
restore:
  # What "fastqueue restore" reads. backups.existingClaim is at /backups.
  source: ""
  # The volume claim of a stopped standby. Its data directory is then the source /source/node.
  existingClaim: ""
  # Starts the new cluster with a pause, until "fastqueue cluster resume".
  paused: true
  # Only checks the backup, on a volume of its own.
  check: false
  # A Secret whose key key.txt has the secret key of an encrypted backup.
  identitySecret: ""

# More flags of "fastqueue serve", such as --heartbeat=1s, and more variables.
extraArgs: []
extraEnv: []

serviceAccountName: ""
# The nodes need their token for an issuer with "kubernetes: true". They get it without this value if config has that issuer.
mountServiceAccountToken: false
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# These also apply to the Jobs.
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
