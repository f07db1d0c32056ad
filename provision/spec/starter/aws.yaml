# A Kubernetes cluster on AWS, managed by clusterctl.
#
#   clusterctl plan FILE        previews the changes
#   clusterctl up FILE          creates or updates the cluster
#   clusterctl spec validate FILE
#
# Omitted fields use their defaults; "clusterctl spec schema" describes them all.
# Replace the example address range with the range that you connect from.
# This cluster fits the quotas of a new account. It is not highly available.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Letters, digits and hyphens; it cannot be changed later.
  name: dev
spec:
  kubernetes:
    # Always x.y.z. Change it and run "clusterctl up FILE" to upgrade.
    version: v1.38.0

  provider:
    aws:
      region: eu-central-1
      # Hosts are distributed across these zones.
      zones: [eu-central-1a, eu-central-1b, eu-central-1c]
      access:
        # Ranges that may connect to SSH and to the API.
        sshFrom: [198.51.100.0/24]
      # An account on the Free plan allows these instance types. Each has 2 vCPUs.
      bastion:
        instanceType: t3.micro
      controlPlane:
        instanceType: m7i-flex.large
      workers:
        instanceType: m7i-flex.large

  # Machines that run etcd, the API server and the controllers: 1, 3 or 5. Use 3 in production.
  controlPlane:
    replicas: 1
    # A DNS name for the API's load balancer. You create its record, unless you set the provider's dnsZone.
    # endpoint: k8s.example.com

  # Pools of machines that run pods only. While there are none, pods run on the control plane.
  workers:
    - name: default
      # A worker needs more than the default quota of 5 vCPUs. See docs/providers/aws.md.
      replicas: 0
      # To stop idle machines, use autoscaling instead of replicas. For data disks, workload identity
      # and proxy commands, see examples/aws-production.yaml.

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
