# A highly available cluster on this machine: three control-plane hosts and two workers.
# Use it to rehearse upgrades, failures and recovery.
#
#   clusterctl up examples/local-ha.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: local-ha
spec:
  kubernetes:
    version: v1.38.0

  provider:
    local: {}

  controlPlane:
    # Three etcd members tolerate one failure; five tolerate two.
    replicas: 3

  workers:
    - name: default
      replicas: 2
      # Labels apply to every node in the pool.
      labels:
        example.com/pool: default

  # These are the defaults, written out. The ranges must not overlap each other or the addresses
  # of any host, and cannot be changed once the cluster exists.
  network:
    podCIDR: 10.244.0.0/16
    serviceCIDR: 10.96.0.0/16
    cni: flannel
    kubeProxy: nftables
