{{/*
An object of the release's namespace as JSON, given (list $ API_VERSION KIND NAME). It is empty if the object does
not exist, or if Helm only renders the chart. An empty name gives a list. The tests replace this file.
*/}}
{{- define "tidemark.lookup" -}}
{{ lookup (index . 1) (index . 2) (first .).Release.Namespace (index . 3) | toJson }}
{{- end -}}
