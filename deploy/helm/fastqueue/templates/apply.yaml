{{- $name := include "fastqueue.name" . }}
{{- $authority := and .Values.tls.enabled .Values.tls.caKey }}
{{- $config := include "fastqueue.config" . }}
{{- $applies := regexMatch "(?m)^\\s*[^#\\s]" $config }}
{{- /*
Helm takes a StatefulSet with OnDelete for ready at once, so a Job waits for the nodes. By default it does so only with new Secrets
of the chart: other ones may come later, or have an old password or other host names.
*/}}
{{- $waits := .Values.jobs.waitForNodes }}
{{- if not (kindIs "bool" $waits) }}
{{- $own := or .Values.existingSecret .Values.tls.existingSecret .Values.tls.certManager.issuerRef (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- $waits = and $authority (not $own) }}
{{- end }}
{{- if include "fastqueue.isStandby" . }}
{{- $applies = false }}
{{- $waits = false }}
{{- end }}
{{- $job := $applies | ternary "apply" "wait" }}
{{- if $applies }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
data:
  {{- if kindIs "string" .Values.config }}
  config.yaml: {{ toJson $config }}
  {{- else }}
  config.yaml: |
    {{- nindent 4 $config }}
  {{- end }}
{{- end }}
{{- if or $applies $waits }}
---
# The Job stays until the next upgrade, because its log has the changes or the error.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install{{ if $applies }},post-upgrade,post-rollback{{ end }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # The first attempts fail while the nodes start. An invalid file, a wrong password or a conflict needs no second attempt.
  backoffLimit: 8
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {operator: In, values: [2, 4, 6]}
  template:
    {{- include ($applies | ternary "fastqueue.jobMetadata" "fastqueue.waitMetadata") . | nindent 4 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "fastqueue.pod" . | nindent 6 }}
      containers:
        - name: {{ $job }}
          image: {{ include "fastqueue.image" . }}
          args:
            {{- if $applies }}
            - apply
            - -f
            - /config/config.yaml
            {{- if .Values.apply.prune }}
            - --prune
            {{- end }}
            {{- else }}
            - cluster
            - status
            - --wait
            {{- end }}
            - {{ print "--url=" (.Values.apply.url | default (printf "%s://%s:9080" (include "fastqueue.scheme" .) $name)) | quote }}
            - --username=admin
            {{- if $authority }}
            - --ca-file=/tls/ca.crt
            {{- end }}
          env:
            - name: FASTQUEUE_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "fastqueue.secret" . }}, key: admin-password}
          {{- with and $applies .Values.apply.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          {{- include "fastqueue.containerSecurity" . | nindent 10 }}
          {{- include "fastqueue.jobResources" . | nindent 10 }}
          volumeMounts:
            {{- if $applies }}
            - {name: config, mountPath: /config, readOnly: true}
            {{- end }}
            {{- if $authority }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        {{- if $applies }}
        - name: config
          configMap: {name: {{ $name }}-config}
        {{- end }}
        {{- if $authority }}
        - name: tls
          secret:
            secretName: {{ include "fastqueue.tlsSecret" . }}
            items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
        {{- end }}
{{- end }}
