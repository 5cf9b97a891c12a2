{{- $relay := .Values.relay }}
{{- if include "fastqueue.hasRelay" . }}
{{- $name := include "fastqueue.name" . }}
{{- $authority := and .Values.tls.enabled .Values.tls.caKey }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-relay
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
spec:
  replicas: {{ $relay.replicas }}
  # An update must not wait for a machine without a relay.
  strategy:
    rollingUpdate: {maxUnavailable: 1}
  # The label of the nodes would make their Service send requests to these pods.
  selector:
    matchLabels: {app: {{ $name }}-relay}
  template:
    metadata:
      labels: {{ merge (dict "app" (print $name "-relay")) ($relay.podLabels | default dict) | toJson }}
      annotations: {{ $relay.podAnnotations | default dict | toJson }}
    spec:
      {{- $spread := merge (dict "selector" (printf "{app: %s-relay}" $name)) .Values.spread }}
      {{- if gt (int $relay.replicas) (int .Values.replicas) }}{{/* There may be only a machine for each node. */}}
      {{- $_ := set $spread "machines" "preferred" }}
      {{- end }}
      {{- include "fastqueue.spread" $spread | nindent 6 }}
      automountServiceAccountToken: false
      {{- include "fastqueue.pod" . | nindent 6 }}
      containers:
        - name: relay
          image: {{ include "fastqueue.image" . }}
          args:
            - relay
            - {{ print "--url=" (.Values.apply.url | default (printf "%s://%s:9080" (include "fastqueue.scheme" .) $name)) | quote }}
            - {{ print "--table=" $relay.table | quote }}
            - --metrics-addr=:9090
            {{- if $relay.allowCancel }}
            - --allow-cancel
            {{- end }}
            {{- if $authority }}
            - --ca-file=/tls/ca.crt
            {{- end }}
          envFrom:
            - secretRef: {name: {{ quote $relay.existingSecret }}}
          ports:
            - {name: metrics, containerPort: 9090}
          {{- include "fastqueue.containerSecurity" . | nindent 10 }}
          {{- include "fastqueue.jobResources" . | nindent 10 }}
          volumeMounts:
            {{- if $authority }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- range $relay.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- if $authority }}
        - name: tls
          secret:
            secretName: {{ include "fastqueue.tlsSecret" . }}
            items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
        {{- end }}
        {{- range $relay.volumes }}
        - {{ toJson . }}
        {{- end }}
{{- $monitor := .Values.metrics.serviceMonitor }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-relay
  labels: {{ merge (dict) $monitor.labels (include "fastqueue.labels" . | fromYaml) | toJson }}
spec:
  selector:
    matchLabels: {app: {{ $name }}-relay}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitor.interval }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ print (include "fastqueue.prometheusJob" .) "-relay" | quote }}}
{{- end }}
{{- end }}
