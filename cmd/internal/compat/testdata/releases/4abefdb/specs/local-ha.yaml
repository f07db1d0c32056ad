# A cluster that survives the loss of one control plane: three control planes and two workers on
# this machine. Use it to try changes, losses and repair before doing them for real.
#
#   clusterctl up examples/local-ha.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: local-ha
spec:
  kubernetes:
    version: v1.37.3

  provider:
    local: {}

  controlPlane:
    # Three etcd members bear the loss of one; five bear two.
    replicas: 3

  workers:
    - name: default
      replicas: 2
      # Labels are on every node of the pool.
      labels:
        example.com/pool: default

  # These are the defaults, written out. The ranges must not overlap each other or the addresses
  # of any host, and cannot be changed once the cluster exists.
  network:
    podCIDR: 10.244.0.0/16
    serviceCIDR: 10.96.0.0/16
    cni: flannel
    kubeProxy: nftables
