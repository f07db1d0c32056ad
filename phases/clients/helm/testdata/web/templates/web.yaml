apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "web.name" . }}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: {{ include "web.name" . }}
      containers: [{name: web, image: {{ .Values.image | quote }}}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ include "web.name" . }}}
{{- if .Capabilities.APIVersions.Has "example.com/v1/Site" }}
---
apiVersion: example.com/v1
kind: Site
metadata: {name: {{ .Release.Name }}}
spec:
  hosts: {{ toJson .Values.hosts }}
  kubernetes: {{ .Capabilities.KubeVersion.Version }}
  budgets: {{ .Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget" }}
  oldBudgets: {{ .Capabilities.APIVersions.Has "policy/v1beta1" }}
{{- end }}
