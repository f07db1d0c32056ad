# The settings that all clusters share. This file has no metadata.name, so it is not a cluster.
# Put the hosts' SSH keys in known_hosts and the bundle's public key in bundle.pub, both in this directory.
apiVersion: clusterctl/v1alpha1
kind: Cluster
spec:
  kubernetes:
    version: v1.38.0

  # Push a signed bundle for each version before you change kubernetes.version.
  bundle:
    registry: oci://registry.corp.example/clusterctl/bundle
    keyPath: bundle.pub

  provider:
    ssh:
      user: ops
      keyPath: ~/.ssh/id_ed25519

  # Choose ranges that are unused in your network.
  network:
    podCIDR: 10.244.0.0/16
    serviceCIDR: 10.96.0.0/16

  authentication:
    jwt:
      - issuer:
          url: https://login.corp.example
          audiences: [kubernetes]
        claimMappings:
          username: {claim: email}
          groups: {claim: groups}
  access:
    - {role: cluster-admin, groups: [platform]}
    - {role: view, groups: [developers]}

  state:
    s3: {bucket: corp-cluster-states, region: eu-central-1}
    # Create each key with age-keygen. These keys also encrypt the backups. Keep one private key offline.
    ageRecipients:
      - REPLACE_WITH_THE_PIPELINE_PUBLIC_KEY
      - REPLACE_WITH_A_RECOVERY_PUBLIC_KEY

  etcd:
    backupBucket: {bucket: corp-cluster-backups, region: eu-central-1}
