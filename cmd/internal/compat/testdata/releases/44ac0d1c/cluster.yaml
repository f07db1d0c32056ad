apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.3}
  provider: {ssh: {user: ops, port: 22, keyPath: key}}
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11}]}
