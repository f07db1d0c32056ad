# Two replicas on different workers, without a PodDisruptionBudget. Each is ready 15 seconds after its start.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: slow
  labels: {app: slow}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: slow}
  template:
    metadata:
      labels: {app: slow}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: slow}}}
      containers:
      - name: slow
        image: localhost/clusterctl-testpod:1
        readinessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 15, periodSeconds: 1}
