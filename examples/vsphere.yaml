# Three control-plane nodes and two workers, cloned from a template. See docs/providers/vsphere.md.
#
#   export VSPHERE_USER=... VSPHERE_PASSWORD=... VSPHERE_CSI_PASSWORD=...
#   clusterctl plan examples/vsphere.yaml     # previews the changes
#   clusterctl up examples/vsphere.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Prefix of all resource names.
  name: vsphere
spec:
  kubernetes:
    version: v1.38.0

  provider:
    vsphere:
      server: vcenter.example.com
      # Root certificate of vCenter, unless the system trusts it:
      # caPath: vcenter-ca.pem
      datacenter: dc-1
      # Compute cluster and optional resource pool.
      cluster: cluster-1
      # resourcePool: cluster-1/Resources/kubernetes
      # Parent of the cluster's folder.
      folder: kubernetes
      # Or datastoreCluster.
      datastore: datastore-1
      network: VM Network
      # A Linux template with cloud-init and open-vm-tools.
      template: debian-12
      # Default user of the template.
      user: debian

      # Replace these example addresses.
      addresses:
        # Reserved for this cluster's hosts.
        hostCIDR: 192.0.2.64/26
        subnet: 192.0.2.0/24
        gateway: 192.0.2.1
        nameservers: [192.0.2.2]

      controlPlane:
        cpus: 2
        memoryGiB: 8
        rootDisk: {sizeGiB: 50}
        # A dedicated disk isolates etcd from other I/O.
        etcdDisk: {sizeGiB: 20}
      # Dedicated etcd hosts (spec.etcd.replicas). Unset fields default to controlPlane:
      # etcd: {cpus: 4}
      workers:
        cpus: 4
        memoryGiB: 16
        rootDisk: {sizeGiB: 100}

      # Omit the anti-affinity rules if there are too few ESXi hosts:
      # allowSharedHosts: true

  controlPlane:
    replicas: 3
    # No load balancer is created. For external clients, set virtualIP or provide your own:
    # endpoint: k8s.example.com:6443

  workers:
    - name: default
      replicas: 2

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
    cloudStorage:
      # A separate vCenter user for the driver.
      credentials: {username: csi@vsphere.local, passwordVariable: VSPHERE_CSI_PASSWORD}
