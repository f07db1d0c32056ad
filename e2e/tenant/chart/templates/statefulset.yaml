{{- $peers := list }}
{{- range $i, $_ := .Values.nodes }}
{{- $peers = append $peers (printf "tenant-%d=http://tenant-%d.default.svc:2380" $i $i) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tenant
spec:
  replicas: {{ len .Values.nodes }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: tenant}
  template:
    metadata:
      labels: {app: tenant}
    spec:
      automountServiceAccountToken: true # A CA rotation restarts only the pods that mount the CA.
      enableServiceLinks: false
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: etcd
        image: {{ .Values.image }}
        imagePullPolicy: Never
        env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        args:
        - --name=$(POD)
        - --data-dir=/data/etcd
        - --listen-peer-urls=http://0.0.0.0:2380
        - --listen-client-urls=http://0.0.0.0:2379
        - --initial-advertise-peer-urls=http://$(POD).default.svc:2380
        - --advertise-client-urls=http://$(POD).default.svc:2379
        - --initial-cluster={{ join "," $peers }}
        readinessProbe:
          httpGet: {path: /readyz, port: 2379}
          periodSeconds: 1
          timeoutSeconds: 3
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: data, mountPath: /data}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: tenant
      resources:
        requests: {storage: 1Gi}
