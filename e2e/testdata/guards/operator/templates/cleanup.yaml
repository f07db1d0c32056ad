apiVersion: v1
kind: ConfigMap
metadata:
  name: cleanup-ran
  annotations: {helm.sh/hook: pre-delete}
