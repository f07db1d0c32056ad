# A private cluster on Google Cloud: no bastion, three pools, and IAM roles for pods.
# Replace the project, the buckets, the age recipient and apiFrom. See docs/providers/gcp.md.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod-gcp
spec:
  kubernetes:
    version: v1.38.0

  provider:
    gcp:
      project: my-project
      region: europe-west3
      zones: [europe-west3-a, europe-west3-b, europe-west3-c]
      backend: gs://example-pulumi-state
      tags: {environment: production}
      artifactRegistry: true
      cloudController: {}

      # SSH goes through Identity-Aware Proxy, which connects from 35.235.240.0/20.
      access: {ssh: private, sshFrom: [35.235.240.0/20], apiFrom: [198.51.100.0/24]}
      proxyCommand: [gcloud, compute, start-iap-tunnel, "%n", "%p", --listen-on-stdin, --project, my-project, --zone, "%z"]

      controlPlane: {machineType: n2-standard-4}
      workers: {machineType: n2-standard-8}
      pools:
        - name: db
          machineType: n2-highmem-8
          networkTags: [database]
          dataDisks:
            - {name: db, mountPath: /mnt/db, sizeGiB: 500, type: pd-ssd}
          userData: |
            #!/bin/sh
            install -d -o 999 -g 999 /mnt/db/postgres
        - name: gpu
          machineType: n1-standard-8
          accelerators: [{type: nvidia-tesla-t4, count: 1}]
          image: {project: ubuntu-os-cloud, family: ubuntu-2404-lts-amd64} # NVIDIA's operator has no driver for Debian.
          secureBoot: false # NVIDIA's operator builds an unsigned driver.
          zones: [europe-west3-b]
          tags: {team: ml}
          iam: {roles: [roles/monitoring.metricWriter]}

      workloadIdentity:
        roles:
          - {name: uploads, namespace: shop, serviceAccounts: [api], impersonate: uploads@my-project.iam.gserviceaccount.com}
          - {name: dns, namespace: external-dns, serviceAccounts: [external-dns], projectRoles: [roles/dns.admin]}

  controlPlane:
    replicas: 3

  workers:
    - {name: default, replicas: 3}
    - name: db
      replicas: 3
      labels: {example.com/pool: db}
      taints: [{key: example.com/pool, value: db, effect: NoSchedule}]
    - name: gpu
      replicas: 1
      taints: [{key: nvidia.com/gpu, effect: NoSchedule}]

  addons:
    storage: cloud

  state:
    ageRecipients: [REPLACE_WITH_YOUR_PUBLIC_KEY]   # from age-keygen

  etcd:
    backupBucket: {bucket: example-cluster-backups, endpoint: "https://storage.googleapis.com"}
