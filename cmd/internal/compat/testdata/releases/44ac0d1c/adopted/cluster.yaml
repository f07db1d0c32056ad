apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.3}
  provider: {ssh: {user: ops, port: 22, keyPath: key}}
  network:
    podCIDR: 10.244.0.0/16,fd00:10:244::/56
    serviceCIDR: 10.96.0.0/16,fd00:10:96::/112
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.11, privateAddress: "192.0.2.11,2001:db8::11"}]}
  workers:
    - name: general
      hosts: [{name: w-1, address: 192.0.2.21, privateAddress: "192.0.2.21,2001:db8::21"}]
