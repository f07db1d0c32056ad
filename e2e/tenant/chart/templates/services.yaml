apiVersion: v1
kind: Service
metadata:
  name: tenant
spec:
  type: NodePort
  selector: {app: tenant}
  ports:
  - name: client
    port: 2379
    nodePort: {{ .Values.nodePort }}
{{- range $i, $_ := .Values.nodes }}
---
# Each member has a Service, so its peers never use a cached address of an earlier pod.
apiVersion: v1
kind: Service
metadata:
  name: tenant-{{ $i }}
spec:
  type: NodePort
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: tenant-{{ $i }}
  ports:
  - {name: peer, port: 2380}
  - name: client
    port: 2379
    nodePort: {{ add $.Values.nodePort 1 $i }}
{{- end }}
