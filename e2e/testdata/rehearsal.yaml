# An object that Kubernetes 1.37 cannot read, and others that it can.
apiVersion: scheduling.k8s.io/v1alpha2
kind: Workload
metadata: {name: training, namespace: default}
spec:
  podGroupTemplates: [{name: workers, schedulingPolicy: {gang: {minCount: 2}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database, namespace: default}
spec:
  selector: {matchLabels: {app: database}}
  template:
    metadata: {labels: {app: database}}
    spec:
      containers: [{name: main, image: absent, imagePullPolicy: Never}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: default}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      containers: [{name: main, image: absent, imagePullPolicy: Never}]
