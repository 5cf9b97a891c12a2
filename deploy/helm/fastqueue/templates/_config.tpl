{{/* The file for "fastqueue apply". */}}
{{- define "fastqueue.config" -}}
{{- if kindIs "string" .Values.config }}
{{- .Values.config }}
{{- else if .Values.config }}
{{- $_ := include "fastqueue.changedTexts" . }}
{{- toYaml .Values.config }}
{{- end }}
{{- end }}

{{/* A line for each text in config that Helm may have changed. */}}
{{- define "fastqueue.changedTexts" -}}
{{- if kindIs "map" .Values.config }}
{{- $installed := dig "data" "config.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace (print (include "fastqueue.name" .) "-config")) }}
{{- $schema := include "fastqueue.file" (list . "files/apply.schema.json") | mustFromJson }}
{{- include "fastqueue.checkTexts" (dict "path" "config" "value" .Values.config "schema" $schema "installed" (list (fromYaml $installed))) }}
{{- end }}
{{- end }}

{{/*
Lists where apply wants a text and Helm has read something else: "no" has become false, and 007 has become 7. The spelling is lost
before a template runs. It fails only for a number from 2^53, whose last digits are lost. "installed" lists what the release has at
the same place. These values pass, because they change nothing.
*/}}
{{- define "fastqueue.checkTexts" -}}
{{- $advice := "write \"config: |\", which passes the lines below it unchanged" }}
{{- $schema := kindIs "map" .schema | ternary .schema dict }}
{{- with $schema.anyOf }}
  {{- $schema = kindIs "map" $.value | ternary (last .) (first .) }}
{{- end }}
{{- if kindIs "map" .value }}
  {{- range $key, $value := .value }}
    {{- $installed := list }}
    {{- range $.installed }}{{ if and (kindIs "map" .) (hasKey . $key) }}{{ $installed = append $installed (get . $key) }}{{ end }}{{ end }}
    {{- if and $schema.additionalProperties (regexMatch "^(true|false|-?[0-9]+(\\.[0-9]+)?(e[-+][0-9]+)?)$" $key) (not $installed) }}
      {{- if regexMatch "e\\+(19|[2-9][0-9])$" $key }}
        {{- fail (printf "Helm has read a name in %s as %s, and may have changed it: %s" $.path $key $advice) }}
      {{- end }}
      {{- printf "\n  a name in %s as %s" $.path $key }}
    {{- end }}
    {{- $inner := dig "properties" $key $schema.additionalProperties $schema }}
    {{- include "fastqueue.checkTexts" (dict "path" (print $.path "." $key) "value" $value "schema" $inner "installed" $installed) }}
  {{- end }}
{{- else if kindIs "slice" .value }}
  {{- $installed := list }}
  {{- range .installed }}{{ if kindIs "slice" . }}{{ $installed = concat $installed . }}{{ end }}{{ end }}
  {{- range $i, $value := .value }}
    {{- include "fastqueue.checkTexts" (dict "path" (printf "%s[%d]" $.path $i) "value" $value "schema" $schema.items "installed" $installed) }}
  {{- end }}
{{- else if or (kindIs "float64" .value) (and (kindIs "bool" .value) (not (contains "].claims." .path))) }}
  {{- $types := toString $schema.type }}
  {{- if and (contains "string" $types) (not (contains "integer" $types)) (not (has .value .installed)) }}
    {{- if or (ge (float64 .value) 9007199254740992.0) (le (float64 .value) -9007199254740992.0) }}
      {{- fail (printf "Helm has read the text %s as %s, and may have changed it: put it in quotes, or %s" .path (toJson .value) $advice) }}
    {{- end }}
    {{- printf "\n  %s as %s" .path (toJson .value) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The nodes read the keys of an issuer with "kubernetes: true" from the API server, which allows that to each service account. */}}
{{- define "fastqueue.needsToken" -}}
{{- $needs := .Values.mountServiceAccountToken }}
{{- range regexSplit "(?m)^---" (include "fastqueue.config" .) -1 }}
  {{- $document := fromYaml . }}
  {{- if and $document.Error (contains "kubernetes" .) (not $needs) }}
    {{- fail (printf "Helm cannot look for Kubernetes issuers in config: %s. If apply accepts the file, set mountServiceAccountToken" $document.Error) }}
  {{- end }}
  {{- range kindIs "slice" $document.issuers | ternary $document.issuers list }}
    {{- $needs = or $needs (and (kindIs "map" .) (has (lower (toString .kubernetes)) (list "true" "t" "yes" "y" "on" "1"))) }}
  {{- end }}
{{- end }}
{{- $needs }}
{{- end }}
