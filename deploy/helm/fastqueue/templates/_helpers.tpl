{{- define "fastqueue.name" -}}
{{ .Values.fullnameOverride | default (contains "fastqueue" .Release.Name | ternary .Release.Name (print .Release.Name "-fastqueue")) }}
{{- end }}

{{/* Only the pods of nodes may have the label "app": the Services and the disruption budget select by it. */}}
{{- define "fastqueue.selector" -}}
app: {{ include "fastqueue.name" . }}
{{- end }}

{{- define "fastqueue.labels" -}}
{{ include "fastqueue.selector" . }}
app.kubernetes.io/name: fastqueue
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Empty, unless the release is a standby. */}}
{{- define "fastqueue.isStandby" -}}
{{ if .Values.standby.of }}true{{ end }}
{{- end }}

{{/* Empty, unless the release runs relays. */}}
{{- define "fastqueue.hasRelay" -}}
{{ if and .Values.relay.existingSecret (not (include "fastqueue.isStandby" .)) }}true{{ end }}
{{- end }}

{{- define "fastqueue.replicas" -}}
{{ if include "fastqueue.isStandby" . }}1{{ else }}{{ .Values.replicas }}{{ end }}
{{- end }}

{{- define "fastqueue.image" -}}
{{- /* A repository that ends with a tag or a digest gets no default tag. */ -}}
{{- $default := ternary "" .Chart.AppVersion (regexMatch ":[^/]*$" .Values.image.repository) -}}
{{ list .Values.image.repository (.Values.image.tag | default $default) | compact | join ":" | quote }}
{{- end }}

{{- define "fastqueue.secret" -}}
{{ .Values.existingSecret | default (include "fastqueue.name" .) | quote }}
{{- end }}

{{/* cert-manager gets another name, because it could not change the generated Secret. */}}
{{- define "fastqueue.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "fastqueue.name" .) (empty .Values.tls.certManager.issuerRef | ternary "-tls" "-certificate")) | quote }}
{{- end }}

{{- define "fastqueue.scheme" -}}
{{ .Values.tls.enabled | ternary "https" "http" }}
{{- end }}

{{/* The names of the Service and the pods, as a JSON list. The wildcards cover nodes that are added later. */}}
{{- define "fastqueue.dnsNames" -}}
{{- $name := include "fastqueue.name" . }}
{{- $names := list }}
{{- range list $name (printf "*.%s-peers" $name) }}
{{- $inNamespace := printf "%s.%s" . $.Release.Namespace }}
{{- $names = concat $names (list . $inNamespace (print $inNamespace ".svc") (print $inNamespace ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* The alerts add up the series of a job, so each cluster needs its own. */}}
{{- define "fastqueue.prometheusJob" -}}
{{ .Release.Namespace }}/{{ include "fastqueue.name" . }}
{{- end }}

{{/* What the pods of nodes and Jobs have in common. */}}
{{- define "fastqueue.pod" -}}
# Service links would set FASTQUEUE_PORT, and the program reads all FASTQUEUE_* variables.
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Keeps pods apart, for the values of "spread" together with the "selector" of the pods. */}}
{{- define "fastqueue.spread" -}}
affinity:
  podAntiAffinity:
    {{- if eq .machines "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{ .selector }}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{ .selector }}
    {{- end }}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    {{- if eq .zones "required" }}
    # One of two zones would have the majority.
    minDomains: 3
    whenUnsatisfiable: DoNotSchedule
    {{- else }}
    whenUnsatisfiable: ScheduleAnyway
    {{- end }}
    labelSelector:
      matchLabels: {{ .selector }}
{{- end }}

{{- define "fastqueue.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "fastqueue.jobResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 512Mi}
{{- end }}

{{- define "fastqueue.jobMetadata" -}}
metadata:
  labels: {{ .Values.jobs.podLabels | default dict | toJson }}
  annotations: {{ .Values.jobs.podAnnotations | default dict | toJson }}
{{- end }}

{{/*
An ordinary sidecar would keep the Job that waits for the nodes running forever. A native sidecar ends with the Job, and still lets it
into a mesh with strict mutual TLS. Kubernetes has those from 1.29, so before that the Job asks for no sidecar.
*/}}
{{- define "fastqueue.waitMetadata" -}}
{{- if or .Values.jobs.podLabels .Values.jobs.podAnnotations }}
{{- include "fastqueue.jobMetadata" . }}
{{- else if semverCompare ">=1.29.0-0" .Capabilities.KubeVersion.Version -}}
metadata:
  labels: {}
  annotations: {sidecar.istio.io/nativeSidecar: "true", config.alpha.linkerd.io/proxy-enable-native-sidecar: "true"}
{{- else -}}
metadata:
  labels: {sidecar.istio.io/inject: "false"}
  annotations: {linkerd.io/inject: disabled}
{{- end }}
{{- end }}

{{- define "fastqueue.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}

{{/*
The content of a file, for a list of the root context and a path. In a clone, these files are symbolic links.
By default, Git for Windows turns a link into a text file that has only the path of its target.
*/}}
{{- define "fastqueue.file" -}}
{{- $content := (first .).Files.Get (last .) }}
{{- if hasPrefix "../" $content }}
{{- fail (printf "%s must be a symbolic link, but Git has checked it out as text: use the chart of a release, or clone the repository inside WSL 2" (last .)) }}
{{- end }}
{{- $content }}
{{- end }}
