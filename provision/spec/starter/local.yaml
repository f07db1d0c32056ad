# A Kubernetes cluster on this machine, managed by clusterctl.
#
#   clusterctl up FILE          creates or updates the cluster
#   clusterctl down FILE        deletes the cluster
#   clusterctl spec validate FILE
#
# Omitted fields use their defaults; "clusterctl spec schema" describes them all.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Letters, digits and hyphens. Part of the host names; it cannot be changed later.
  name: dev
spec:
  kubernetes:
    # Always x.y.z. Change it and run "clusterctl up FILE" to upgrade.
    version: v1.38.0

  # Local hosts are containers with systemd and sshd; creating them requires root.
  provider:
    local: {}

  # The hosts that run etcd, the API server and the controllers: 1, 3 or 5. Three tolerate the loss
  # of one.
  controlPlane:
    replicas: 1
    # A load balancer or DNS name in front of all API servers.
    # endpoint: k8s.example.com:6443

  # Hosts that run workloads, grouped in pools. Without workers, pods run on control planes.
  workers:
    - name: default
      replicas: 1
      # labels:
      #   example.com/disk: ssd
      # taints:
      #   - key: example.com/dedicated
      #     value: batch
      #     effect: NoSchedule

  # Network settings, shown with their defaults. Ranges must not overlap
  # each other or any host's address, and cannot be changed later.
  # network:
  #   podCIDR: 10.244.0.0/16
  #   serviceCIDR: 10.96.0.0/16
  #   cni: flannel              # or cilium, calico, or none to bring your own
  #   kubeProxy: nftables       # or iptables, ipvs, none
