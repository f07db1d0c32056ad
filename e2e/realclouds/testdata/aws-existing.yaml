apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1, endpoint: api.example.test}
  addons: {storage: cloud}
  workers: [{name: web, replicas: 1}]
  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a]
      network:
        vpcID: VPC
        subnets: [{id: SUBNET, zone: eu-central-1a, hostCIDR: 10.20.4.0/24}]
        edgeSubnetIDs: [SUBNET]
      dnsZone: ZONE
      user: root
      tags: {environment: test}
      access:
        sshFrom: [10.9.100.0/24]
        internalAPI: false
        nodeToNodePorts: [tcp/10250]
        additionalRules: [{ports: [udp/30000-32767, icmp], from: [10.0.0.0/8], to: [workers]}]
      bastion: {instanceType: t3.small, rootDisk: {sizeGiB: 16}}
      controlPlane:
        etcdDisk: {sizeGiB: 20, type: io2, kmsKey: "arn:aws:kms:eu-central-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"}
      additionalSecurityGroups: {workers: [GROUP]}
      iam:
        controlPlane: {policyARNs: ["POLICY"], inlinePolicy: 'DOCUMENT'}
        workers: {instanceProfile: site}
