apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1}
  workers: [{name: web, replicas: 1}, {name: gpu, replicas: 2}]
  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a, eu-central-1b]
      network: {nat: single}
      access: {ssh: private, sshFrom: [198.51.100.0/24]}
      workloadIdentity:
        bucket: dev-issuer
        roles: [{name: shop, namespace: shop, serviceAccounts: [api], inlinePolicy: 'DOCUMENT'}]
      pools:
        - {name: web, iam: {instanceProfile: site}}
        - name: gpu
          instanceType: g4dn.xlarge
          accelerators: [{type: nvidia-tesla-t4, count: 1}]
          zones: [eu-central-1b]
          tags: {team: ml}
          iam: {inlinePolicy: 'DOCUMENT'}
          additionalSecurityGroups: []
          userData: "#!/bin/sh\necho pool"
          dataDisks:
            - {name: models, mountPath: /mnt/models, sizeGiB: 100, iops: 4000}
            - {name: cache, mountPath: /mnt/cache, sizeGiB: 30}
