{{- /* Rejects values that the schema cannot judge. "lookup" finds nothing in Argo CD and "helm template". */}}
{{- $name := include "fastqueue.name" . }}
{{- $v := .Values }}

{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "the name %q must begin with a letter, and have at most 52 lowercase letters, digits and hyphens: set fullnameOverride" $name) }}
{{- end }}
{{- if or (hasKey $v.podLabels "app") (hasKey (($v.jobs).podLabels | default dict) "app") }}
{{- fail "podLabels cannot change the label app, because the Services select by it" }}
{{- end }}
{{- if and $v.tls.existingSecret $v.tls.certManager.issuerRef }}
{{- fail "set either tls.existingSecret or tls.certManager.issuerRef" }}
{{- end }}
{{- if and (or $v.tls.certManager.issuerRef $v.tls.certManager.dnsNames) (not $v.tls.certManager.issuerRef.name) }}
{{- fail "tls.certManager needs issuerRef.name" }}
{{- end }}
{{- if and (not $v.tls.enabled) (or $v.tls.existingSecret $v.tls.certManager.issuerRef) }}
{{- fail "a certificate needs tls.enabled" }}
{{- end }}
{{- if and $v.ingress.enabled (not $v.ingress.host) }}
{{- fail "an Ingress needs ingress.host" }}
{{- end }}
{{- if and $v.ingress.enabled (not $v.trustedProxies) }}
{{- fail "an Ingress needs trustedProxies, the network of the controller's pods: otherwise one client's wrong passwords block all logins" }}
{{- end }}
{{- if and $v.ingress.enabled (eq (toString $v.ingress.controller) "traefik") $v.tls.enabled $v.tls.caKey (not (has $v.tls.caKey (list "ca.crt" "tls.ca"))) }}
{{- fail "Traefik reads the authority only from the key ca.crt or tls.ca of a Secret: change tls.caKey" }}
{{- end }}
{{- if and $v.backups.to $v.backups.existingClaim }}
{{- fail "set either backups.to or backups.existingClaim" }}
{{- end }}
{{- if and (or $v.backups.recipients $v.backups.existingSecret) (not (or $v.backups.to $v.backups.existingClaim)) }}
{{- fail "backups need backups.to or backups.existingClaim" }}
{{- end }}
{{- if and $v.metrics.serviceMonitor.enabled (not (or $v.metrics.open $v.metrics.serviceMonitor.apiKeySecret)) }}
{{- fail "a ServiceMonitor needs metrics.serviceMonitor.apiKeySecret or metrics.open" }}
{{- end }}

{{- $standby := include "fastqueue.isStandby" . }}
{{- if and $standby (not $v.existingSecret) }}
{{- fail "a standby needs existingSecret, with the join-token and admin-password of its cluster" }}
{{- end }}
{{- if and $standby $v.networkPolicy.enabled (not $v.networkPolicy.otherSites) }}
{{- fail "a standby needs networkPolicy.otherSites, the networks of the voters: otherwise they cannot reach it" }}
{{- end }}
{{- if and $standby (not $v.peerDomain) }}
{{- fail "a standby needs peerDomain, the domain in which the voters resolve its name" }}
{{- end }}

{{- /* A pod would wait forever for a missing key. A Secret that does not exist yet can still come from an operator. */}}
{{- $secret := and $v.existingSecret (lookup "v1" "Secret" .Release.Namespace $v.existingSecret) }}
{{- if and $secret (not (and (dig "data" "join-token" "" $secret) (dig "data" "admin-password" "" $secret))) }}
{{- fail (printf "the Secret %s needs the keys join-token and admin-password" $v.existingSecret) }}
{{- end }}
{{- $secret = and $v.tls.existingSecret (lookup "v1" "Secret" .Release.Namespace $v.tls.existingSecret) }}
{{- if and $secret $v.tls.caKey (or $v.config $v.metrics.serviceMonitor.enabled (include "fastqueue.hasRelay" .)) (not (dig "data" $v.tls.caKey "" $secret)) }}
{{- fail (printf "the Secret %s has no key %s: add the certificate authority to it, or set tls.caKey to \"\" for a public one" $v.tls.existingSecret $v.tls.caKey) }}
{{- end }}

{{- /* A node stays a voter when its pod is gone. With three of five voters, the next restart would stop the cluster. */}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range dig "spec" "template" "spec" "containers" list $set }}
{{- if and (eq .name "fastqueue") (ne (has "--standby" .args) (eq $standby "true")) }}
{{- fail (printf "%s cannot change between a cluster and a standby: give each its own release, as in \"A standby\" of docs/kubernetes.md" $name) }}
{{- end }}
{{- end }}
{{- range $i := until 7 }}
{{- $node := printf "%s-%d" $name $i }}
{{- $removed := has $node $v.removedNodes }}
{{- if lt $i (int $v.replicas) }}
  {{- if $removed }}
  {{- fail (printf "%s is in removedNodes, but %d replicas need it: delete its volume claim data-%s, and take it off the list" $node (int $v.replicas) $node) }}
  {{- end }}
{{- else if $removed }}
  {{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $node) }}
  {{- if and (eq .type "Ready") (eq .status "True") }}
  {{- fail (printf "%s is in removedNodes, but it is ready, so it is still a member: run \"fastqueue cluster remove %s\"" $node $node) }}
  {{- end }}
  {{- end }}
{{- else if or (lt $i (int (dig "spec" "replicas" 0 $set))) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $node)) }}
  {{- fail (printf "with %d replicas, %s would still count towards the quorum: run \"fastqueue cluster remove %s\", and add it to removedNodes" (int $v.replicas) $node $node) }}
{{- end }}
{{- end }}

{{- /* The API server would reject this change, but only after Helm has changed other objects. It shortens 1024Gi to 1Ti. */}}
{{- range dig "spec" "volumeClaimTemplates" list $set }}
{{- $size := .spec.resources.requests.storage }}
{{- $class := .spec.storageClassName | default "" }}
{{- $inGi := hasSuffix "Ti" $size | ternary (printf "%dGi" (mul 1024 (trimSuffix "Ti" $size))) $size }}
{{- if or (not (has $v.storage.size (list $size $inGi))) (ne $class $v.storage.className) }}
{{- fail (printf "storage has the size %s and the className %q, which a StatefulSet cannot change: resize the volume claims, run \"kubectl delete statefulset %s --cascade=orphan\", and upgrade again" $size $class $name) }}
{{- end }}
{{- end }}
