# Three control-plane nodes and three workers in a new VPC. See docs/providers/aws.md.
# This cluster exceeds the default vCPU quota of a new account. The spec of "clusterctl spec init" does not.
#
#   export AWS_PROFILE=...                # or any other standard credential source
#   clusterctl plan examples/aws.yaml     # previews the changes
#   clusterctl up examples/aws.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Prefix of all resource names.
  name: aws
spec:
  kubernetes:
    version: v1.38.0

  provider:
    aws:
      region: eu-central-1
      # Hosts are distributed round-robin. Add new zones at the end.
      zones: [eu-central-1a, eu-central-1b, eu-central-1c]

      network:
        # Each zone gets a private subnet for hosts and a small public subnet.
        cidr: 10.0.0.0/16
        # NAT gateways: perZone (survives a zone outage), single or none.
        nat: perZone
        # To use an existing VPC, replace cidr and nat with:
        # vpcID: vpc-0123456789abcdef0
        # subnets:
        #   - {id: subnet-0123456789abcdef0, zone: eu-central-1a, hostCIDR: 10.20.4.0/24}
        # edgeSubnetIDs: [subnet-0123456789abcdef1]

      access:
        # bastion, public (hosts have public addresses) or private (VPN, peering).
        ssh: bastion
        # Replace this example with the range that you connect from.
        sshFrom: [198.51.100.0/24]
        # Clients of the API load balancer. Default: sshFrom.
        apiFrom: [198.51.100.0/24]
        # nodePortsFrom: [10.0.0.0/16]
        # internalAPI: true
        # Let Prometheus scrape node exporters and kubelets:
        # nodeToNodePorts: [tcp/9100, tcp/10250]
        # With network.cni: none, the ports that your CNI plugin uses between nodes:
        # podNetworkPorts: [udp/4789]

      # The newest matching image is pinned when the cluster is created.
      image:
        owner: "136693071363" # Debian
        name: debian-12-amd64-*
        # id: ami-0123456789abcdef0

      controlPlane:
        instanceType: m6i.large
        rootDisk: {sizeGiB: 50}
        # A dedicated disk isolates etcd from other I/O.
        etcdDisk: {sizeGiB: 20, iops: 3000, throughputMiB: 125}
      # Dedicated etcd hosts (spec.etcd.replicas). Unset fields default to controlPlane:
      # etcd: {instanceType: m6i.xlarge}
      workers:
        instanceType: m6i.large
        rootDisk: {sizeGiB: 50}
      # Overrides for individual pools:
      pools:
        - name: memory
          instanceType: r6i.large

      # The cloud controller manager needs a NAT gateway, public addresses or VPC endpoints.
      cloudController:
        enabled: true
        # Custom service endpoints:
        # endpoints:
        #   - {service: ec2, url: https://vpce-0123.ec2.eu-central-1.vpce.amazonaws.com}
        #   - {service: elasticloadbalancing, url: https://vpce-4567.elasticloadbalancing.eu-central-1.vpce.amazonaws.com}

      # Tags for created resources.
      tags:
        environment: test

      # Pulumi state backend. Default: the state directory next to this file.
      # backend: s3://my-bucket

  controlPlane:
    replicas: 3
    # Custom API host name. Set provider.aws.dnsZone to create its record, or point it at the load balancer yourself:
    # endpoint: k8s.example.com:6443

  workers:
    - name: default
      replicas: 2
    - name: memory
      replicas: 1
      labels:
        example.com/memory: large

  # The ranges must not overlap each other or the VPC's.
  network:
    podCIDR: 10.244.0.0/16
    serviceCIDR: 10.96.0.0/16

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
