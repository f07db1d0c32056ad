# The kind of an operator's workload, with a scale subresource.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clonesets.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {kind: CloneSet, plural: clonesets}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources:
      scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}
---
# Returns to its node after each eviction.
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: e2e-drains-a-1}
      tolerations: [{operator: Exists}]
      containers: [{name: operator, image: "localhost/clusterctl-testpod:1"}]
---
# Runs until its standard input is closed.
apiVersion: batch/v1
kind: Job
metadata: {name: backup}
spec:
  backoffLimit: 0
  template:
    metadata: {labels: {app: backup}}
    spec:
      restartPolicy: Never
      nodeSelector: {kubernetes.io/hostname: e2e-drains-a-1}
      containers: [{name: backup, image: "localhost/clusterctl-testpod:1", args: [write, /dev/null], stdin: true, stdinOnce: true}]
