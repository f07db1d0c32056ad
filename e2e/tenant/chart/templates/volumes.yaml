{{- range .Values.nodes }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: tenant-{{ . }}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: tenant
  local:
    path: {{ $.Values.dir }}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions:
        - {key: kubernetes.io/hostname, operator: In, values: [{{ . }}]}
{{- end }}
