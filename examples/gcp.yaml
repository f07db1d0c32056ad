# Three control-plane nodes and three workers in a new network. See docs/providers/gcp.md.
# This cluster exceeds the default vCPU quota of a new account. The spec of "clusterctl spec init" does not.
#
#   gcloud auth application-default login # or any other standard credential source
#   clusterctl plan examples/gcp.yaml     # previews the changes
#   clusterctl up examples/gcp.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Prefix of all resource names.
  name: gcp
spec:
  kubernetes:
    version: v1.38.0

  provider:
    gcp:
      project: my-project
      region: europe-west3
      # Hosts are distributed round-robin. Add new zones at the end.
      zones: [europe-west3-a, europe-west3-b, europe-west3-c]

      network:
        # CIDR of the new subnetwork.
        cidr: 10.0.0.0/20
        # Cloud NAT: auto or none.
        nat: auto
        # To use an existing network, replace cidr and nat with:
        # name: shared
        # subnetwork: shared-europe-west3
        # hostCIDR: 10.20.4.0/24

      access:
        # bastion, public (hosts have public addresses) or private (VPN, peering).
        ssh: bastion
        # Replace this example with the range that you connect from.
        sshFrom: [198.51.100.0/24]
        # Clients of the API load balancer. Default: sshFrom.
        apiFrom: [198.51.100.0/24]
        # internalAPI: true
        # Let Prometheus scrape node exporters and kubelets:
        # nodeToNodePorts: [tcp/9100, tcp/10250]
        # With network.cni: none, the ports that your CNI plugin uses between nodes:
        # podNetworkPorts: [udp/4789]

      # The newest matching image is pinned when the cluster is created.
      image:
        project: debian-cloud
        family: debian-12
        # name: debian-12-bookworm-v20261110

      controlPlane:
        machineType: n2-standard-2
        rootDisk: {sizeGiB: 50}
        # A dedicated disk isolates etcd from other I/O.
        etcdDisk: {sizeGiB: 20}
      # Dedicated etcd hosts (spec.etcd.replicas). Unset fields default to controlPlane:
      # etcd: {machineType: n2-standard-4}
      workers:
        machineType: n2-standard-2
        rootDisk: {sizeGiB: 50}
      # Overrides for individual pools:
      pools:
        - name: memory
          machineType: n2-highmem-2

      # Google's cloud controller manager creates load balancers for Services.
      cloudController: {}
      # Nodes pull images from the project's Artifact Registry.
      artifactRegistry: true

      # Cloud DNS zone for a record of spec.controlPlane.endpoint:
      # dnsZone: example-com

      # Labels for created resources.
      tags:
        environment: test

      # Pulumi state backend. Default: the state directory next to this file.
      # backend: gs://my-bucket

  controlPlane:
    replicas: 3

  workers:
    - name: default
      replicas: 2
    - name: memory
      replicas: 1
      labels:
        example.com/memory: large

  # The ranges must not overlap each other or the network's.
  network:
    podCIDR: 10.244.0.0/16
    serviceCIDR: 10.96.0.0/16

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
