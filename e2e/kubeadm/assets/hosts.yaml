apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: "{{.Name}}"}
spec:
  kubernetes: {version: "{{.Version}}"}
  provider: {local: {}}
  controlPlane: {replicas: 1}
