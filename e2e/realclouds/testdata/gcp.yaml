apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1, endpoint: api.example.test}
  addons: {storage: cloud}
  workers: [{name: web, replicas: 1}]
  provider:
    gcp:
      project: my-project
      region: europe-west3
      zones: [europe-west3-a]
      network: {nat: auto}
      dnsZone: example
      user: root
      tags: {environment: test}
      access:
        sshFrom: [10.9.100.0/24]
        internalAPI: false
        nodeToNodePorts: [tcp/10250]
        additionalRules: [{ports: [udp/30000-32767, icmp], from: [10.0.0.0/8], to: [workers]}]
      bastion: {machineType: e2-small}
      controlPlane:
        machineType: n4-standard-2
        etcdDisk: {sizeGiB: 20, iops: 4000, kmsKey: projects/my-project/locations/europe-west3/keyRings/r/cryptoKeys/k}
      workers: {spot: true, machineType: n4-standard-2}
      iam:
        workers: {roles: [roles/artifactregistry.reader]}
