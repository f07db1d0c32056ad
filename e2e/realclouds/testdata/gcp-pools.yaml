apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.38.0}
  controlPlane: {replicas: 1}
  workers: [{name: web, replicas: 1}, {name: gpu, replicas: 2}]
  provider:
    gcp:
      project: my-project
      region: europe-west3
      zones: [europe-west3-a, europe-west3-b]
      user: root
      access: {ssh: private, sshFrom: [198.51.100.0/24]}
      workloadIdentity:
        roles:
          - {name: shop, namespace: shop, serviceAccounts: [api], projectRoles: [roles/storage.objectViewer]}
          - {name: dns, namespace: dns, serviceAccounts: [dns], impersonate: external-dns@my-project.iam.gserviceaccount.com}
      pools:
        - {name: web, machineType: g2-standard-4, iam: {serviceAccount: site-web@my-project.iam.gserviceaccount.com}}
        - name: gpu
          machineType: n1-standard-4
          accelerators: [{type: nvidia-tesla-t4, count: 1}]
          secureBoot: false
          zones: [europe-west3-b]
          tags: {team: ml}
          iam: {roles: [roles/logging.logWriter]}
          networkTags: [training]
          userData: "#!/bin/sh\necho pool"
          dataDisks:
            - {name: models, mountPath: /mnt/models, sizeGiB: 100, type: pd-ssd}
            - {name: cache, mountPath: /mnt/cache, sizeGiB: 30}
