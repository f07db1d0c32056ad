apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: clgcp}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1}
  workers: [{name: web, replicas: 1}]
  registries:
    - {name: registry.k8s.io, serversOnly: true, servers: [{url: "http://RELAY"}]}
  provider:
    gcp:
      project: my-project
      region: europe-west3
      zones: [europe-west3-a]
      network: {cidr: 10.89.60.0/24}
      access: {sshFrom: [10.89.60.0/24]}
      workers: {machineType: e2-standard-2}
      cloudController: {}
      userData: |
        #!/bin/sh
        echo "it's $(hostname)" >/etc/from-user-data
