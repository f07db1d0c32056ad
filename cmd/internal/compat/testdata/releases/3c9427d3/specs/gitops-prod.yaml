# A production cluster on existing hosts. Replace the addresses, names and public keys with your own.
# Put the hosts' SSH keys in known_hosts and the bundle's public key in bundle.pub, both in this directory.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod
spec:
  kubernetes:
    version: v1.37.3

  # Push a signed bundle for each version before you change kubernetes.version.
  bundle:
    registry: oci://registry.corp.example/clusterctl/bundle
    keyPath: bundle.pub

  provider:
    ssh:
      user: ops
      keyPath: ~/.ssh/id_ed25519

  controlPlane:
    # An unused address in the subnet of these hosts, and a DNS name that points to it.
    virtualIP: 192.0.2.10
    endpoint: k8s.corp.example
    hosts:
      - {name: cp-1, address: 192.0.2.11}
      - {name: cp-2, address: 192.0.2.12}
      - {name: cp-3, address: 192.0.2.13}

  workers:
    - name: default
      hosts:
        - {name: worker-1, address: 192.0.2.21}
        - {name: worker-2, address: 192.0.2.22}
        - {name: worker-3, address: 192.0.2.23}

  # To remove a control-plane host, delete it above and name it here in the same change:
  # allowRemove: [cp-0]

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
    # These keys also encrypt the backups. Keep one private key offline.
    ageRecipients:
      - age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN recovery

  etcd:
    backupBucket: {bucket: corp-cluster-backups, region: eu-central-1}
