apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1}
  workers: [{name: web, replicas: 1}]
  registries:
    - {name: 123456789012.dkr.ecr.eu-central-1.amazonaws.com, serversOnly: true, servers: [{url: "http://RELAY"}]}
  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a, eu-central-1b]
      network: {cidr: 10.92.0.0/16}
      access: {sshFrom: [10.92.0.0/24]}
      controlPlane: {etcdDisk: {sizeGiB: 20}}
      pools: [{name: web, spot: true}]
      cloudController:
        endpoints: [{service: ec2, url: "http://127.0.0.1:5000"}, {service: elasticloadbalancing, url: "http://127.0.0.1:5000"}]
      ecr: true
      tags: {environment: test}
      userData: |
        #!/bin/sh
        echo "it's $(hostname)" >/etc/from-user-data
