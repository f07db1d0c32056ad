# Pod Security admits hostPath in kube-system.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: owner, namespace: kube-system}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: owner, namespace: kube-system}
spec:
  selector:
    matchLabels: {app: owner}
  template:
    metadata:
      labels: {app: owner}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: owner
          image: localhost/clusterctl-testpod:1
          volumeMounts: [{name: data, mountPath: /data}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: owner}}
---
apiVersion: v1
kind: Pod
metadata: {name: other, namespace: kube-system}
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: other
      image: localhost/clusterctl-testpod:1
      volumeMounts: [{name: volumes, mountPath: /volumes}]
  volumes:
    - {name: volumes, hostPath: {path: /opt/local-path-provisioner, type: DirectoryOrCreate}}
