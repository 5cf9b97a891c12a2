{{- /* The files are symbolic links to deploy/prometheus and deploy/grafana. "helm package" stores their contents. */}}
{{- $name := include "fastqueue.name" . }}
{{- $labels := include "fastqueue.labels" . | fromYaml }}
{{- $job := include "fastqueue.prometheusJob" . }}
{{- $monitor := .Values.metrics.serviceMonitor }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (dict) $monitor.labels $labels | toJson }}
spec:
  selector:
    matchLabels:
      {{- include "fastqueue.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: http
      interval: {{ $monitor.interval }}
      scheme: {{ include "fastqueue.scheme" . }}
      {{- if .Values.tls.enabled }}
      tlsConfig:
        serverName: {{ .Values.tls.serverName | default $name | quote }}
        {{- with .Values.tls.caKey }}
        ca:
          secret: {name: {{ include "fastqueue.tlsSecret" $ }}, key: {{ quote . }}}
        {{- end }}
      {{- end }}
      {{- with $monitor.apiKeySecret }}
      authorization:
        credentials: {name: {{ quote . }}, key: api-key}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        # The address of a pod changes with each restart.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.metrics.rules.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ merge (dict) .Values.metrics.rules.labels $labels | toJson }}
spec:
  {{- $rules := include "fastqueue.file" (list . "files/alerts.yaml") }}
  {{- if $monitor.enabled }}
  {{- $rules = replace `job="fastqueue"` (printf "job=%q" $job) $rules }}
  {{- /* The chart knows which jobs must exist, so it also notices pods that have never run. The other jobs belong to other releases. */}}
  {{- $missing := dict "FastQueueNodesMissing" "" "FastQueueRelaysMissing" "" }}
  {{- if not (include "fastqueue.isStandby" .) }}
  {{- $_ := set $missing "FastQueueNodesMissing" (printf "absent(fastqueue_node_ready{job=%q})" $job) }}
  {{- end }}
  {{- if include "fastqueue.hasRelay" . }}
  {{- $rules = replace `job="fastqueue-relay"` (printf `job="%s-relay"` $job) $rules }}
  {{- $_ := set $missing "FastQueueRelaysMissing" (printf `absent(fastqueue_relay_database_up{job="%s-relay"})` $job) }}
  {{- end }}
  {{- $file := fromYaml $rules }}
  {{- range $group := $file.groups }}
  {{- $kept := list }}
  {{- range $group.rules }}
  {{- if dig .alert .expr $missing }}
  {{- $kept = append $kept (set . "expr" (dig .alert .expr $missing)) }}
  {{- end }}
  {{- end }}
  {{- $_ := set $group "rules" $kept }}
  {{- end }}
  {{- $rules = toYaml $file }}
  {{- end }}
  {{- nindent 2 $rules }}
{{- end }}
{{- if .Values.metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict) .Values.metrics.dashboard.labels $labels | toJson }}
data:
  fastqueue.json: {{ include "fastqueue.file" (list . "files/dashboard.json") | toJson }}
{{- end }}
