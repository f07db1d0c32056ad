# A namespace to delete and to recover from a backup.
apiVersion: v1
kind: Namespace
metadata: {name: orders}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Mi}
  persistentVolumeReclaimPolicy: Retain
  storageClassName: orders
  hostPath: {path: /var/tmp/orders, type: DirectoryOrCreate}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: orders}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: orders
  resources: {requests: {storage: 1Mi}}
---
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: orders}
stringData: {password: swordfish}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: orders}
spec:
  type: NodePort
  selector: {app: web}
  ports: [{port: 80}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: report, namespace: orders}
spec:
  suspend: true
  template:
    spec:
      restartPolicy: Never
      containers: [{name: report, image: "localhost/clusterctl-testpod:1", imagePullPolicy: Never}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: orders}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: web
          image: "localhost/clusterctl-testpod:1"
          imagePullPolicy: Never
          envFrom: [{secretRef: {name: login}}]
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
