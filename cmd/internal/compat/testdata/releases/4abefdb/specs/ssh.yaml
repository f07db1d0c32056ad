# A cluster on hosts that exist already: three control planes and two workers, reached over SSH.
# Any Linux with systemd will do. The addresses are of a range for documentation (RFC 5737):
# replace them by your own.
#
#   clusterctl plan examples/ssh.yaml     # shows what would be done
#   clusterctl up examples/ssh.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod
spec:
  kubernetes:
    # Always x.y.z.
    version: v1.37.3

  provider:
    # What all hosts share. A host below may set any of these for itself. What neither does is
    # taken from ~/.ssh/config, where an address below may be the name of a Host section.
    ssh:
      # A user that is not root needs sudo; without sudoPassword, sudo must not ask for a password.
      user: ops
      # Without keyPath the keys of the SSH agent are offered.
      keyPath: ~/.ssh/id_ed25519
      # sudoPassword: true
      # bastion:
      #   address: bastion.example.com
      #   user: jump

  controlPlane:
    # An address in front of all API servers, for people and programs outside: a load balancer, a
    # virtual IP or a DNS name. Hosts of the cluster balance over the API servers by themselves.
    # endpoint: k8s.example.com:6443
    hosts:
      - name: cp-1
        address: 192.0.2.11
        # The address for the cluster's own traffic, when SSH goes to another one:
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
