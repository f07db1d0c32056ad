# A Kubernetes cluster on GCP, managed by clusterctl.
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
    gcp:
      project: my-project
      region: europe-west3
      # Hosts are distributed across these zones.
      zones: [europe-west3-a, europe-west3-b, europe-west3-c]
      access:
        # Ranges that may connect to SSH and to the API.
        sshFrom: [198.51.100.0/24]
      # Google's cloud controller manager creates load balancers for Services.
      cloudController: {}
      # Nodes pull images from the project's Artifact Registry.
      artifactRegistry: true
      # Each machine has 2 vCPUs. A free trial allows 8, including the bastion's.
      controlPlane:
        machineType: e2-standard-2
      workers:
        machineType: e2-standard-2

  # Machines that run etcd, the API server and the controllers: 1, 3 or 5. Use 3 in production.
  controlPlane:
    replicas: 1
    # A DNS name for the API's load balancer. You create its record, unless you set the provider's dnsZone.
    # endpoint: k8s.example.com

  # Pools of machines that run pods only.
  workers:
    - name: default
      replicas: 2
      # To stop idle machines, use autoscaling instead of replicas. For data disks, workload identity
      # and proxy commands, see examples/gcp-production.yaml.

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
