{{- /*
An upgrade copies the generated Secrets, and an uninstall keeps them, as it keeps the volumes. They are immutable, so that a tool
without "lookup" gets an error when it tries to replace them.
*/}}
{{- $name := include "fastqueue.name" . }}
{{- if not .Values.existingSecret }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- if not $data }}
  {{- if or (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}
  {{- fail (printf "the cluster has data, but the Secret %s is missing, and a new one would not match: set existingSecret to one with its join-token and admin-password, or delete the volume claims to start empty" $name) }}
  {{- end }}
  {{- $data = dict "join-token" (randAlphaNum 43 | b64enc) "admin-password" (randAlphaNum 24 | b64enc) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
immutable: true
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}

{{- if .Values.tls.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
spec:
  secretName: {{ include "fastqueue.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  commonName: {{ $name }}
  dnsNames: {{ concat (include "fastqueue.dnsNames" . | fromJsonArray) .Values.tls.certManager.dnsNames | toJson }}
{{- else if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace (print $name "-tls")).data }}
{{- if not $data }}
  {{- $authority := genCA (print $name "-authority") 3650 }}
  {{- $names := append (include "fastqueue.dnsNames" . | fromJsonArray) "localhost" }}
  {{- $pair := genSignedCert $name (list "127.0.0.1") $names 3650 $authority }}
  {{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "fastqueue.tlsSecret" . }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
type: kubernetes.io/tls
immutable: true
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
