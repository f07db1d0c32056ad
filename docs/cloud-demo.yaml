# A web server with a volume and a load balancer, to try a new cloud cluster. The cloud bills both until you delete them.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: demo}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: demo}
spec:
  strategy: {type: Recreate} # the volume attaches to one node at a time
  selector:
    matchLabels: {app: demo}
  template:
    metadata:
      labels: {app: demo}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 101
        fsGroup: 101
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: web
          image: docker.io/nginxinc/nginx-unprivileged:stable
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: demo}
---
apiVersion: v1
kind: Service
metadata: {name: demo}
spec:
  type: LoadBalancer
  selector: {app: demo}
  ports: [{port: 80, targetPort: 8080}]
