{{- if .Values.crds.enabled }}
{{- if not (.Files.Glob "files/crds/*.yaml") }}
{{- fail "files/crds is missing: it is a symbolic link, which some tools drop (Flux's GitRepository, git without core.symlinks). Use a chart built by `helm package`, or apply crds/yaml separately and set crds.enabled=false" }}
{{- end }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
{{- if ne (base $path) "kustomization.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- if $.Values.crds.keep }}
{{- $kept := dict "metadata" (dict "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{- $crd = merge $kept $crd }}
{{- end }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
{{- end }}
