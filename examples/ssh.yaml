# A cluster on existing hosts: three control planes and two workers, reached over SSH.
# See docs/start/ssh.md for the requirements.
# Replace the example addresses with your own.
#
#   clusterctl plan examples/ssh.yaml     # previews the changes
#   clusterctl up examples/ssh.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod
spec:
  kubernetes:
    # Always x.y.z.
    version: v1.38.0

  provider:
    # Default SSH settings, which each host can override. Omitted settings come from
    # ~/.ssh/config. An address can be a Host alias from that file.
    ssh:
      # A non-root user needs passwordless sudo, unless sudoPassword is set.
      user: ops
      # Without keyPath the keys of the SSH agent are offered.
      keyPath: ~/.ssh/id_ed25519
      # sudoPassword: true
      # bastion:
      #   address: bastion.example.com
      #   user: jump

  controlPlane:
    # An unused address in the subnet of these hosts. clusterctl moves it to a healthy API server.
    # virtualIP: 192.0.2.10

    # Your own load balancer or DNS name for external API clients.
    # Nodes do not need it: they fail over between API servers automatically.
    # endpoint: k8s.example.com:6443
    hosts:
      - name: cp-1
        address: 192.0.2.11
        # The address for cluster traffic, if it differs from the SSH address:
        # privateAddress: 10.0.0.11
      - name: cp-2
        address: 192.0.2.12
      - name: cp-3
        address: 192.0.2.13

  workers:
    - name: default
      hosts:
        - name: worker-1
          address: 192.0.2.21
        - name: worker-2
          address: 192.0.2.22
          # On this node only.
          labels:
            example.com/disk: ssd
