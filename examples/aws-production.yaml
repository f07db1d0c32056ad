# A private cluster on AWS: no bastion, three pools, and an IAM role for pods.
# Replace the buckets, the age recipient and apiFrom. See docs/providers/aws.md.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod-aws
spec:
  kubernetes:
    version: v1.38.0

  provider:
    aws:
      region: eu-central-1
      zones: [eu-central-1a, eu-central-1b, eu-central-1c]
      backend: s3://example-pulumi-state
      tags: {environment: production}
      ecr: true

      # SSH goes through Session Manager, whose agent is in Ubuntu's images.
      access: {ssh: private, sshFrom: [], apiFrom: [198.51.100.0/24]}
      proxyCommand: [aws, ssm, start-session, --region, eu-central-1, --target, "%i", --document-name, AWS-StartSSHSession, --parameters, "portNumber=%p"]
      image: {owner: "099720109477", name: ubuntu/images/hvm-ssd-gp3/ubuntu-noble-24.04-amd64-server-*}
      user: ubuntu
      iam:
        controlPlane: {policyARNs: ["arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore"]}
        workers: {policyARNs: ["arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore"]}

      controlPlane: {instanceType: m6i.xlarge}
      workers: {instanceType: m6i.2xlarge}
      pools:
        - name: db
          instanceType: r6i.2xlarge
          dataDisks:
            - {name: db, mountPath: /mnt/db, sizeGiB: 500, iops: 6000}
          userData: |
            #!/bin/sh
            install -d -o 999 -g 999 /mnt/db/postgres
        - name: gpu
          instanceType: g6.xlarge
          accelerators: [{type: nvidia-l4, count: 1}]
          zones: [eu-central-1b]
          tags: {team: ml}
          iam:
            policyARNs:
              - arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore
              - arn:aws:iam::aws:policy/CloudWatchAgentServerPolicy

      workloadIdentity:
        bucket: example-prod-issuer
        roles:
          - name: uploads
            namespace: shop
            serviceAccounts: [api]
            inlinePolicy: |
              {"Version": "2012-10-17", "Statement": [
                {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": "arn:aws:s3:::example-uploads/*"}]}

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
    backupBucket: {bucket: example-cluster-backups, region: eu-central-1}
