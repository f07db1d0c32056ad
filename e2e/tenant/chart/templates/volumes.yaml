{{- range $i, $node := .Values.nodes }}
{{- $suffix := ternary (printf "-%d" $i) "" (has $node (slice $.Values.nodes 0 $i)) }}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: tenant-{{ $node }}{{ $suffix }}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: tenant
  local:
    path: {{ $.Values.dir }}{{ $suffix }}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions:
        - {key: kubernetes.io/hostname, operator: In, values: [{{ $node }}]}
{{- end }}
