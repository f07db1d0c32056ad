# A cluster on GCP: three control planes and three workers over three zones, in a network of its
# own. docs/gcp.md says what is made, what it costs and which permissions it needs.
#
#   gcloud auth application-default login # or any other way that Google's tools take credentials from
#   clusterctl plan examples/gcp.yaml     # shows what would be made
#   clusterctl up examples/gcp.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Part of the names of everything that is made.
  name: gcp
spec:
  kubernetes:
    version: v1.37.2

  provider:
    gcp:
      project: my-project
      region: europe-west3
      # The first host of a kind is in the first zone, the second in the second, round and round. Add
      # new zones at the end: hosts that are there stay where they are.
      zones: [europe-west3-a, europe-west3-b, europe-west3-c]

      network:
        # A network is made with one subnetwork of this range.
        cidr: 10.0.0.0/20
        # Cloud NAT; none: hosts reach nothing outside, and need nothing there.
        nat: auto
        # An existing network instead of a new one. It is never changed or deleted:
        # name: shared
        # subnetwork: shared-europe-west3
        # hostCIDR: 10.20.4.0/24

      access:
        # Through a small machine with a public address. public: hosts have public addresses.
        # private: you reach the hosts' private addresses (VPN, peering).
        ssh: bastion
        # A range for documentation (RFC 5737): replace it by the one that you work from.
        sshFrom: [198.51.100.0/24]
        # Who may talk to the API's load balancer. The default is sshFrom.
        apiFrom: [198.51.100.0/24]
        # internalAPI: true
        # With network.cni: none, the ports that hosts reach each other at for your pod network:
        # podNetworkPorts: [udp/4789]

      # The newest image of the family is looked up once, when the cluster is made, and then stays
      # the cluster's image. Give a name to decide it yourself.
      image:
        project: debian-cloud
        family: debian-12
        # name: debian-12-bookworm-v20261110

      controlPlane:
        machineType: n2-standard-2
        rootDisk: {sizeGiB: 50}
        # A disk of its own (pd-ssd): what else the host writes does not slow etcd down.
        etcdDisk: {sizeGiB: 20}
      workers:
        machineType: n2-standard-2
        rootDisk: {sizeGiB: 50}
      # Pools with other machines than the rest:
      pools:
        - name: memory
          machineType: n2-highmem-2

      # A cloud controller of your choice, for load balancers: as an image that hosts can pull, or as a file
      # with all of its objects, beside this one. Nodes have their provider id, zone and region without it.
      # cloudController:
      #   image: registry.example.com/cloud-controller-manager:v1.37.0
      #   args: {v: 2}
      #   manifest: cloud-controller.yaml # instead of an image

      # Let control planes manage disks, for Google's driver of persistent disks, which you install:
      # diskDriver: true

      # Labels on everything that takes labels.
      tags:
        environment: test

      # Where Pulumi keeps what it made. The default is the state directory beside this file.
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
