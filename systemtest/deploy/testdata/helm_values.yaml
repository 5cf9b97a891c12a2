# Turns on most parts of the Helm chart.
image: {repository: registry.example/fastqueue, tag: v1, pullSecrets: [registry]}
replicas: 5
storage: {size: 2048Gi, className: fast}
resources:
  limits: {memory: 4Gi}
spread: {machines: preferred, zones: required}
existingSecret: own
tls:
  certManager:
    issuerRef: {name: internal, kind: ClusterIssuer}
service:
  annotations: {a: b}
ingress: {enabled: true, host: queues.example, className: nginx, tlsSecret: public}
trustedProxies: [10.1.0.0/16, "fd00::/8"]
backups: {to: s3://backups/fq, every: 6h, existingSecret: aws}
metrics:
  serviceMonitor: {enabled: true, apiKeySecret: monitoring, labels: {release: prometheus}}
  rules: {enabled: true}
  dashboard: {enabled: true}
config:
  queues:
    - {name: emails, max_length: 10000000}
  a_later_section:
    - name: passed
apply: {prune: true, existingSecret: keys}
update: {image: kubectl}
jobs: {podAnnotations: {sidecar: native}, podLabels: {team: jobs}}
extraArgs: [--heartbeat=1s]
extraEnv:
  - {name: AWS_REGION, value: eu-west-1}
serviceAccountName: backups
podAnnotations: {a: b}
podLabels: {team: shop}
nodeSelector: {pool: queues}
tolerations:
  - {key: queues, operator: Exists}
relay: {existingSecret: outbox, allowCancel: true}
