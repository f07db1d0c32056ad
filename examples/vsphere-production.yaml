# A cluster on vSphere with a virtual IP, a database pool on its own storage, and a pool in another network.
# Replace the vCenter objects, the addresses, the bucket and the age recipient. See docs/providers/vsphere.md.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  name: prod-vsphere
spec:
  kubernetes:
    version: v1.38.0

  provider:
    vsphere:
      server: vcenter.example.com
      datacenter: dc-1
      cluster: cluster-1
      datastore: datastore-1
      network: VM Network
      template: debian-12
      addresses: {hostCIDR: 192.0.2.64/26, subnet: 192.0.2.0/24, gateway: 192.0.2.1, nameservers: [192.0.2.2]}

      controlPlane: {cpus: 4, memoryGiB: 16}
      workers: {cpus: 8, memoryGiB: 32}
      pools:
        - name: db
          memoryGiB: 64
          datastore: nvme-1
          resourcePool: databases
          dataDisks:
            - {name: db, mountPath: /mnt/db, sizeGiB: 500}
        - name: edge
          template: debian-12-hardened
          network: DMZ
          addresses: {hostCIDR: 203.0.113.64/26, subnet: 203.0.113.0/24, gateway: 203.0.113.1, nameservers: [192.0.2.2]}

  controlPlane:
    replicas: 3
    virtualIP: 192.0.2.10

  workers:
    - {name: default, replicas: 3}
    - name: db
      replicas: 3
      labels: {example.com/pool: db}
      taints: [{key: example.com/pool, value: db, effect: NoSchedule}]
    - name: edge
      replicas: 2
      labels: {example.com/pool: edge}

  addons:
    storage: cloud
    cloudStorage:
      credentials: {username: csi@vsphere.local, passwordVariable: VSPHERE_CSI_PASSWORD}

  state:
    ageRecipients: [REPLACE_WITH_YOUR_PUBLIC_KEY]   # from age-keygen

  etcd:
    backupBucket: {bucket: example-cluster-backups, endpoint: "https://s3.example.com"}
