# A cluster on AWS: three control planes and three workers over three zones, in a VPC of its own.
# docs/aws.md says what is made, what it costs and which permissions it needs.
#
#   export AWS_PROFILE=...                # or any other way the AWS tools take credentials from
#   clusterctl plan examples/aws.yaml     # shows what would be made
#   clusterctl up examples/aws.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Part of the names of everything that is made.
  name: aws
spec:
  kubernetes:
    version: v1.37.3

  provider:
    aws:
      region: eu-central-1
      # The first host of a kind is in the first zone, the second in the second, round and round. Add
      # new zones at the end: hosts that are there stay where they are.
      zones: [eu-central-1a, eu-central-1b, eu-central-1c]

      network:
        # A VPC is made with this range. Each zone gets a private subnet for hosts and a small public
        # one for the load balancer, the NAT gateway and the bastion.
        cidr: 10.0.0.0/16
        # perZone bears the loss of a zone; single costs a third; none: hosts reach nothing outside, and
        # nothing but the cloud controller needs to.
        nat: perZone
        # An existing VPC instead of a new one. It is never changed or deleted:
        # vpcID: vpc-0123456789abcdef0
        # subnets:
        #   - {id: subnet-0123456789abcdef0, zone: eu-central-1a, hostCIDR: 10.20.4.0/24}
        # edgeSubnetIDs: [subnet-0123456789abcdef1]

      access:
        # Through a small machine with a public address. public: hosts have public addresses.
        # private: you reach the hosts' private addresses (VPN, peering).
        ssh: bastion
        # A range for documentation (RFC 5737): replace it by the one that you work from.
        sshFrom: [198.51.100.0/24]
        # Who may talk to the API's load balancer. The default is sshFrom.
        apiFrom: [198.51.100.0/24]
        # nodePortsFrom: [10.0.0.0/16]
        # internalAPI: true
        # With network.cni: none, the ports that hosts reach each other at for your pod network:
        # podNetworkPorts: [udp/4789]

      # The newest image that fits is looked up once, when the cluster is made, and then stays the
      # cluster's image. Give an id to decide it yourself.
      image:
        owner: "136693071363" # Debian
        name: debian-12-amd64-*
        # id: ami-0123456789abcdef0

      controlPlane:
        instanceType: m6i.large
        rootDisk: {sizeGiB: 50}
        # A disk of its own: what else the host writes does not slow etcd down.
        etcdDisk: {sizeGiB: 20, iops: 3000, throughputMiB: 125}
      # Hosts for etcd alone, where spec.etcd.replicas asks for them. What is not set is as in controlPlane:
      # etcd: {instanceType: m6i.xlarge}
      workers:
        instanceType: m6i.large
        rootDisk: {sizeGiB: 50}
      # Pools with other machines than the rest:
      pools:
        - name: memory
          instanceType: r6i.large

      # Kubernetes' cloud controller for AWS, on the control planes. It needs a way to AWS' services: a NAT
      # gateway, public addresses, or endpoints in the VPC.
      cloudController:
        enabled: true
        # Where services are, if not at their public endpoints:
        # endpoints:
        #   - {service: ec2, url: https://vpce-0123.ec2.eu-central-1.vpce.amazonaws.com}
        #   - {service: elasticloadbalancing, url: https://vpce-4567.elasticloadbalancing.eu-central-1.vpce.amazonaws.com}

      # On everything that is made.
      tags:
        environment: test

      # Where Pulumi keeps what it made. The default is the state directory beside this file.
      # backend: s3://my-bucket

  controlPlane:
    replicas: 3
    # A name of your own for the API's load balancer (make it a CNAME of the one that up prints at its end):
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
