{{- $name := include "fastqueue.name" . }}
{{- $selector := printf "{%s}" (include "fastqueue.selector" .) }}
{{- $backups := .Values.backups }}
{{- $standby := include "fastqueue.isStandby" . }}
{{- $domain := list (print $name "-peers") .Values.peerDomain | compact | join "." }}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
{{- $peers = append $peers (printf "%s-%d.%s:9081" $name . $domain) }}
{{- end -}}
# Maintenance and updates stop one node at a time, so a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $selector }}
---
{{- /* serviceName, podManagementPolicy, selector and volumeClaimTemplates are immutable, so no release may change them. */}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  {{- with .Values.removedNodes }}
  # For kubernetes_update.sh.
  annotations: {fastqueue-removed-nodes: {{ join "," . | quote }}}
  {{- end }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ include "fastqueue.replicas" . }}
  # Start all nodes at once, because the first one is not ready until it has found the others.
  podManagementPolicy: Parallel
  # A rolling update of parallel pods can stop a pod while another one is down, and ignores the PodDisruptionBudget. So
  # kubernetes_update.sh replaces the pods. The null removes the default of a StatefulSet that exists already.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # An update continues when the new node has been ready for 10 seconds.
  minReadySeconds: 10
  selector:
    matchLabels: {{ $selector }}
  template:
    metadata:
      labels:
        {{- include "fastqueue.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # Run each node on a different machine.
      {{- include "fastqueue.spread" (merge (dict "selector" $selector) .Values.spread) | nindent 6 }}
      automountServiceAccountToken: {{ include "fastqueue.needsToken" . }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      # A node needs up to 20 seconds to stop.
      terminationGracePeriodSeconds: 40
      {{- include "fastqueue.pod" . | nindent 6 }}
      containers:
        - name: fastqueue
          image: {{ include "fastqueue.image" . }}
          # The data directory is a subdirectory, because a new volume contains lost+found.
          args:
            - serve
            - --node-name=$(POD_NAME)
            - --data-dir=/data/node
            {{- if $standby }}
            - --standby
            - {{ print "--peers=" (join "," .Values.standby.of) | quote }}
            {{- else }}
            - --peers={{ join "," $peers }}
            {{- end }}
            - --http-addr=0.0.0.0:9080
            - --advertise-http=$(POD_NAME).{{ $name }}-peers:9080
            - --cluster-addr=0.0.0.0:9081
            - --advertise-cluster=$(POD_NAME).{{ $domain }}:9081
            {{- if .Values.tls.enabled }}
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            {{- else }}
            - --plain-http
            {{- end }}
            {{- with .Values.trustedProxies }}
            - {{ print "--trusted-proxies=" (join "," .) | quote }}
            {{- else }}
            # If you use an ingress, add --trusted-proxies with the network of its pods.
            {{- end }}
            - --log-format=json
            # Longer than the default, because machines learn late that a node is stopping.
            - --drain-time=10s
            {{- if .Values.metrics.open }}
            - --metrics-open
            {{- end }}
            {{- if or $backups.to $backups.existingClaim }}
            - {{ print "--backup-to=" ($backups.to | default "/backups") | quote }}
            - --backup-every={{ $backups.every }}
            - --backup-keep={{ int $backups.keep }}
            {{- with $backups.keepDaily }}
            - --backup-keep-daily={{ int . }}
            {{- end }}
            {{- range $backups.recipients }}
            - --backup-recipient={{ . }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Commands in the pod find the node there.
            - {name: FASTQUEUE_DATA_DIR, value: /data/node}
            - name: FASTQUEUE_JOIN_TOKEN
              valueFrom:
                secretKeyRef: {name: {{ include "fastqueue.secret" . }}, key: join-token}
            - name: FASTQUEUE_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "fastqueue.secret" . }}, key: admin-password}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with $backups.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: http, containerPort: 9080}
            - {name: cluster, containerPort: 9081}
          # Health checks need no HTTPS. Check /livez and not /readyz: a restart does not help a node that waits for other nodes or for disk space.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            {{- /* A standby is never ready for clients, but updates wait for its pod. */}}
            httpGet: {path: {{ if $standby }}/livez{{ else }}/readyz{{ end }}, port: http}
            periodSeconds: 1
            failureThreshold: 2
          {{- include "fastqueue.containerSecurity" . | nindent 10 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
            {{- if $backups.existingClaim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        # For "restore --check".
        - name: tmp
          emptyDir: {}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "fastqueue.tlsSecret" . }}}
        {{- end }}
        {{- with $backups.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "fastqueue.claim" . | nindent 8 }}
