# A cluster with dedicated etcd hosts, which isolate etcd's disk I/O: three control-plane hosts,
# three etcd hosts and two workers, reached over SSH. To migrate a running cluster,
# see docs/guides/high-availability.md.
#
#   clusterctl plan examples/etcd-hosts.yaml
#   clusterctl up examples/etcd-hosts.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: large
spec:
  kubernetes:
    version: v1.38.0

  provider:
    ssh: {}

  controlPlane:
    hosts:
      - name: cp-1
        address: 192.0.2.11
      - name: cp-2
        address: 192.0.2.12
      - name: cp-3
        address: 192.0.2.13

  etcd:
    # One, three or five. With other providers, set a count instead: replicas: 3.
    hosts:
      - name: etcd-1
        address: 192.0.2.31
      - name: etcd-2
        address: 192.0.2.32
      - name: etcd-3
        address: 192.0.2.33

  workers:
    - name: default
      hosts:
        - name: worker-1
          address: 192.0.2.21
        - name: worker-2
          address: 192.0.2.22
