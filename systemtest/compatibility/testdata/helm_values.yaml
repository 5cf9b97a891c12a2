# Values for the chart of 0.8, by name. Its tests and its guide pass most of them with --set.
five nodes: "replicas: 5"
removed nodes: "{replicas: 3, removedNodes: [fastqueue-3, fastqueue-4]}"
one machine: "spread: {machines: preferred}"
own secrets: "{existingSecret: fastqueue, tls: {existingSecret: fastqueue-tls}}"
no encryption: "tls: {enabled: false}"
tag in the repository: "image: {repository: 'registry:5000/fastqueue:old'}"
pruning: "{image: {tag: v2}, apply: {prune: true}, config: {queues: [{name: emails}, {name: new}]}}"
issuers: "config: {issuers: [{login: true}, {kubernetes: true}]}"
service account token: "mountServiceAccountToken: true"
no wait for the nodes: "jobs: {waitForNodes: false}"
config as a text: |
  config: |
    queues: [{name: 007, tags: {pii: no}}]
first site: |
  peerDomain: default.svc.one.example
  networkPolicy: {otherSites: [10.2.0.0/16]}
standby: |
  existingSecret: own
  standby: {of: ["fastqueue-0.one.example:9081"]}
  peerDomain: default.svc.two.example
  networkPolicy: {otherSites: [10.1.0.0/16]}
check of a backup: "restore: {source: 's3://backups/fq/NAME', check: true}"
restore of a standby: |
  existingSecret: own
  restore: {existingClaim: data-fastqueue-standby-0, source: /source/node, paused: true}
number as a tag: "config: {queues: [{name: emails, tags: {tier: 1}}]}"
quotas and notices: |
  config:
    quotas: [{prefix: ads., max_bytes: 5GiB, max_objects: 100}]
    queues: [{name: ads.alerts}, {name: ads.orders, on_dead: ads.alerts}]
traefik: |
  ingress: {enabled: true, host: queue.example, controller: traefik}
  trustedProxies: [10.1.0.0/16]
other ingress controller: |
  ingress: {enabled: true, host: queue.example, controller: other}
  trustedProxies: [10.1.0.0/16]
limiters: |
  config:
    queues:
      - {name: provider, limiter: true, max_per_second: 10}
      - {name: orders, limited_by: provider}
relay: "relay: {existingSecret: relay, replicas: 3, table: outbox, allowCancel: true, podLabels: {mesh: joined}}"
files of the relay: |
  relay:
    existingSecret: relay
    volumes: [{name: database, secret: {secretName: database-ca}}]
    volumeMounts: [{name: database, mountPath: /database, readOnly: true}]
restore without a pause: "restore: {source: 's3://backups/fq/NAME', paused: false}"
labels and customer schedules: "config: {queues: [{name: builds, labels: [group, order], max_schedules: 1000, interruptible: true}]}"
