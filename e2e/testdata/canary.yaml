# One pod per node. Its subPath volume is a bind mount below the kubelet's directory.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: canary
  namespace: kube-system
spec:
  selector:
    matchLabels: {app: canary}
  template:
    metadata:
      labels: {app: canary}
    spec:
      terminationGracePeriodSeconds: 1
      tolerations:
        - operator: Exists
      containers:
        - name: canary
          image: localhost/clusterctl-testpod:1
          imagePullPolicy: Never
          volumeMounts:
            - {name: data, mountPath: /volume, subPath: volume}
      volumes:
        - name: data
          hostPath: {path: /data/volumes}
