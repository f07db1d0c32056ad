{{- range $name, $hook := dict "migrate" "pre-install,pre-upgrade" "seed" "post-install" "bye" "pre-delete" "try" "test" "back" "post-rollback" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  annotations: {helm.sh/hook: "{{ $hook }}", helm.sh/hook-weight: "5"}
spec:
  template:
    spec:
      serviceAccountName: {{ include "web.name" $ }}
      restartPolicy: Never
      containers: [{name: {{ $name }}, image: {{ $.Values.image | quote }}}]
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: migrations, annotations: {helm.sh/hook: pre-install}}
---
# The chart has it itself, too.
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ include "web.name" . }}, annotations: {helm.sh/hook: pre-install}}
