{{- /* Only for "helm template --show-only": the pod must have ended before a node starts. */}}
{{- $restore := .Values.restore | default dict }}
{{- if $restore.source }}
{{- $name := include "fastqueue.name" . }}
{{- if lookup "v1" "Secret" .Release.Namespace (.Values.existingSecret | default $name) }}
{{- fail "restore.source is only for \"helm template\": see \"Restore a backup\" in docs/kubernetes.md" }}
{{- end }}
{{- $pod := print $name ($restore.check | ternary "-check" "-restore") }}
{{- $claim := $restore.check | ternary $pod (printf "data-%s-0" $name) -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  labels: { {{- include "fastqueue.selector" . -}} }
spec:
  {{- include "fastqueue.claim" . | nindent 2 }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $pod }}
  {{- /* Those of the nodes can give access to the bucket. */}}
  {{- $jobs := .Values.jobs | default dict }}
  labels: {{ merge dict ($jobs.podLabels | default dict) (.Values.podLabels | default dict) | toJson }}
  annotations: {{ merge dict ($jobs.podAnnotations | default dict) (.Values.podAnnotations | default dict) | toJson }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- with .Values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- include "fastqueue.pod" . | nindent 2 }}
  containers:
    - name: restore
      image: {{ include "fastqueue.image" . }}
      args:
        - restore
        - {{ quote $restore.source }}
        {{- if $restore.check }}
        - --check
        {{- else }}
        - --data-dir=/data/node
        - --node-name={{ $name }}-0
        {{- if eq (toString $restore.paused) "false" }}
        - --paused=false
        {{- end }}
        {{- range .Values.extraArgs }}
        {{- if hasPrefix "--log-store=" . }}
        - {{ quote . }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- if $restore.identitySecret }}
        - --identity-file=/identity/key.txt
        {{- end }}
      env:
        - {name: TMPDIR, value: /data/}
        - name: FASTQUEUE_JOIN_TOKEN
          valueFrom:
            secretKeyRef: {name: {{ include "fastqueue.secret" . }}, key: join-token}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      {{- with .Values.backups.existingSecret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      {{- include "fastqueue.containerSecurity" . | nindent 6 }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- if .Values.backups.existingClaim }}
        - {name: backups, mountPath: /backups, readOnly: true}
        {{- end }}
        {{- if $restore.existingClaim }}
        - {name: source, mountPath: /source, readOnly: true}
        {{- end }}
        {{- if $restore.identitySecret }}
        - {name: identity, mountPath: /identity, readOnly: true}
        {{- end }}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: {{ $claim }}}
    {{- with .Values.backups.existingClaim }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ quote . }}}
    {{- end }}
    {{- with $restore.existingClaim }}
    - name: source
      persistentVolumeClaim: {claimName: {{ quote . }}}
    {{- end }}
    {{- with $restore.identitySecret }}
    - name: identity
      secret: {secretName: {{ quote . }}}
    {{- end }}
{{- end }}
