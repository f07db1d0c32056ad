# A bound claim whose data is only on the node named "old".
apiVersion: v1
kind: PersistentVolume
metadata: {name: ledger}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  storageClassName: ""
  local: {path: /var/tmp}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [old]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ledger, namespace: default}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: ""
  volumeName: ledger
  resources:
    requests: {storage: 1Mi}
