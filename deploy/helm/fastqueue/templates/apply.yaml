{{- if .Values.config }}
{{- $name := include "fastqueue.name" . }}
{{- $authority := and .Values.tls.enabled .Values.tls.caKey -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-config
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- toYaml .Values.config | nindent 4 }}
---
# The Job stays until the next upgrade, because its log has the changes or the error.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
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
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "fastqueue.pod" . | nindent 6 }}
      containers:
        - name: apply
          image: {{ include "fastqueue.image" . }}
          args:
            - apply
            - -f
            - /config/config.yaml
            {{- if .Values.apply.prune }}
            - --prune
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
          {{- with .Values.apply.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          {{- include "fastqueue.containerSecurity" . | nindent 10 }}
          {{- include "fastqueue.jobResources" . | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            {{- if $authority }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}-config}
        {{- if $authority }}
        - name: tls
          secret:
            secretName: {{ include "fastqueue.tlsSecret" . }}
            items: [{key: {{ quote .Values.tls.caKey }}, path: ca.crt}]
        {{- end }}
{{- end }}
