{{- $name := include "fastqueue.name" . -}}
{{- $standby := include "fastqueue.isStandby" . -}}
{{- $controller := and .Values.ingress.enabled (not $standby) .Values.ingress.controller | toString -}}
{{- $traefikWithTLS := and (eq $controller "traefik") .Values.tls.enabled -}}
{{- $serviceAnnotations := dict -}}
{{- if $traefikWithTLS -}}
{{- $serviceAnnotations = dict
  "traefik.ingress.kubernetes.io/service.serversscheme" "https"
  "traefik.ingress.kubernetes.io/service.serverstransport" (printf "%s-%s@kubernetescrd" .Release.Namespace $name) -}}
{{- end -}}
{{- if not $standby -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  {{- with mergeOverwrite $serviceAnnotations (.Values.service.annotations | default dict) }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: { {{- include "fastqueue.selector" . -}} }
  ports:
    - {name: http, port: 9080, targetPort: http, appProtocol: {{ include "fastqueue.scheme" . }}}
{{- end }}
---
# Gives each node a host name, such as {{ $name }}-0.{{ $name }}-peers.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # The nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { {{- include "fastqueue.selector" . -}} }
  ports:
    - {name: http, port: 9080, targetPort: http, appProtocol: {{ include "fastqueue.scheme" . }}}
    - {name: cluster, port: 9081, targetPort: cluster, appProtocol: tcp}
{{- if .Values.networkPolicy.enabled }}
---
# All clients can reach the API, but only the nodes can reach the cluster port. Your network plugin must support policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: { {{- include "fastqueue.selector" . -}} }
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http}
    - from:
        - podSelector:
            matchLabels: { {{- include "fastqueue.selector" . -}} }
        {{- range .Values.networkPolicy.otherSites }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
      ports:
        - {port: cluster}
{{- end }}
{{- if and .Values.ingress.enabled (not $standby) }}
{{- $annotations := dict }}
{{- if eq $controller "traefik" }}
{{- $annotations = dict "traefik.ingress.kubernetes.io/router.tls" "true" }}
{{- else if eq $controller "nginx" }}
{{- /* A request can take 90 seconds. The nodes limit its size themselves. */}}
{{- $annotations = dict
  "nginx.ingress.kubernetes.io/backend-protocol" (include "fastqueue.scheme" . | upper)
  "nginx.ingress.kubernetes.io/proxy-read-timeout" "100"
  "nginx.ingress.kubernetes.io/proxy-body-size" "0" }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations:
    {{- mergeOverwrite $annotations .Values.ingress.annotations | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote .Values.ingress.host }}]
      {{- with .Values.ingress.tlsSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote .Values.ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $name }}, port: {name: http}}
{{- end }}
{{- if $traefikWithTLS }}
---
# Traefik connects to the addresses of the pods, so it needs the name in their certificate.
apiVersion: traefik.io/v1alpha1
kind: ServersTransport
metadata:
  name: {{ $name }}
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
spec:
  serverName: {{ .Values.tls.serverName | default $name | quote }}
  {{- if .Values.tls.caKey }}
  rootCAs:
    - secret: {{ include "fastqueue.tlsSecret" . }}
  {{- end }}
{{- end }}
