# The smallest useful cluster: one control plane and one worker on this machine.
#
#   clusterctl up examples/local.yaml
#
# Hosts are containers with systemd and sshd; creating them requires root.
# Omitted fields use their defaults; clusterctl spec schema describes all fields.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Part of the host names (local-cp-1, local-default-1) and of the state directory.
  name: local
spec:
  kubernetes:
    # Always x.y.z.
    version: v1.38.0

  provider:
    # No settings are needed; the hosts' addresses come from a /24 of 10.89.0.0/16.
    local: {}

  controlPlane:
    # 1, 3 or 5: etcd needs a majority of its members.
    replicas: 1

  workers:
    - name: default
      replicas: 1
