{{- if .Values.update.image }}
{{- $name := include "fastqueue.name" . }}
{{- $pods := list }}
{{- range until (int (include "fastqueue.replicas" .)) }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-update
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-update
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-update
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-update}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-update, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-update
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
data:
  kubernetes_update.sh: {{ include "fastqueue.file" (list . "files/kubernetes_update.sh") | toJson }}
---
# Runs before the Job that applies the configuration, which can need the new version.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-update
  labels:
    {{- include "fastqueue.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 1
  template:
    {{- include "fastqueue.jobMetadata" . | nindent 4 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-update
      {{- include "fastqueue.pod" . | nindent 6 }}
      containers:
        - name: update
          image: {{ quote .Values.update.image }}
          command: [bash, /script/kubernetes_update.sh, {{ $name }}]
          env:
            - {name: KUBECACHEDIR, value: /tmp/cache}
          {{- include "fastqueue.containerSecurity" . | nindent 10 }}
          {{- include "fastqueue.jobResources" . | nindent 10 }}
          volumeMounts:
            - {name: script, mountPath: /script, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: script
          configMap: {name: {{ $name }}-update}
        - name: tmp
          emptyDir: {}
{{- end }}
