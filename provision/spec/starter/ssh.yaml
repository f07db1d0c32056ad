# A Kubernetes cluster on existing hosts, managed by clusterctl.
#
#   clusterctl plan FILE        previews the changes
#   clusterctl up FILE          creates or updates the cluster
#   clusterctl spec validate FILE
#
# Omitted fields use their defaults; "clusterctl spec schema" describes them all.
# Replace the example addresses with your own.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Letters, digits and hyphens; it cannot be changed later.
  name: dev
spec:
  kubernetes:
    # Always x.y.z. Change it and run "clusterctl up FILE" to upgrade.
    version: v1.38.0

  # Default SSH settings. Each host can override them.
  provider:
    ssh:
      # root, or a user that may use sudo.
      user: root
      # port: 22
      # keyPath: ~/.ssh/id_ed25519        # default: the keys of the SSH agent
      # sudoPassword: true                # sudo asks for a password
      # bastion:
      #   address: bastion.example.com

  # The hosts that run etcd, the API server and the controllers: 1, 3 or 5.
  controlPlane:
    # A stable address of the API: an unused address in the hosts' subnet, or your own load balancer.
    # virtualIP: 192.0.2.100
    # endpoint: k8s.example.com:6443
    hosts:
      - name: cp-1
        address: 192.0.2.11
        # privateAddress: 10.0.0.11       # for cluster traffic, if it differs from address
      - name: cp-2
        address: 192.0.2.12
      - name: cp-3
        address: 192.0.2.13

  # Hosts that run workloads, grouped in pools. Without workers, pods run on control planes.
  workers:
    - name: default
      # labels:
      #   example.com/disk: ssd
      # taints:
      #   - key: example.com/dedicated
      #     value: batch
      #     effect: NoSchedule
      hosts:
        - name: worker-1
          address: 192.0.2.21
        - name: worker-2
          address: 192.0.2.22

  # Network settings, shown with their defaults. Ranges must not overlap
  # each other or any host's address, and cannot be changed later.
  # network:
  #   podCIDR: 10.244.0.0/16
  #   serviceCIDR: 10.96.0.0/16
  #   cni: flannel              # or cilium, calico, or none to bring your own
  #   kubeProxy: nftables       # or iptables, ipvs, none
