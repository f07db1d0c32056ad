apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: localhost/clusterctl-testpod:1
          resources:
            limits: {memory: 64Mi}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: default}
spec:
  clusterIP: 10.96.0.80
  selector: {app: web}
  ports:
    - {port: 80, targetPort: 8080}
---
# Leaves a file on the host when the kubelet stops it gracefully. Pod Security admits hostPath in kube-system.
apiVersion: v1
kind: Pod
metadata: {name: hook, namespace: kube-system}
spec:
  containers:
    - name: hook
      image: localhost/clusterctl-testpod:1
      securityContext:
        seLinuxOptions: {type: spc_t}
      lifecycle:
        preStop:
          exec: {command: [/testpod, write, /srv/pre-stop]}
      volumeMounts:
        - {name: srv, mountPath: /srv}
  volumes:
    - {name: srv, hostPath: {path: /srv}}
