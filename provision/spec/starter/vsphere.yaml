# A Kubernetes cluster on vSphere, managed by clusterctl.
#
#   clusterctl plan FILE        previews the changes
#   clusterctl up FILE          creates or updates the cluster
#   clusterctl spec validate FILE
#
# Omitted fields use their defaults; "clusterctl spec schema" describes them all.
# Replace the example addresses.
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Letters, digits and hyphens; it cannot be changed later.
  name: dev
spec:
  kubernetes:
    # Always x.y.z. Change it and run "clusterctl up FILE" to upgrade.
    version: v1.38.0

  provider:
    vsphere:
      server: vcenter.example.com
      datacenter: dc-1
      cluster: cluster-1
      datastore: datastore-1
      network: VM Network
      # A Linux template with cloud-init and open-vm-tools.
      template: debian-12
      addresses:
        # Reserved for this cluster's hosts.
        hostCIDR: 192.0.2.64/26
        subnet: 192.0.2.0/24
        gateway: 192.0.2.1
        nameservers: [192.0.2.2]

  # Machines that run etcd, the API server and the controllers: 1, 3 or 5.
  controlPlane:
    replicas: 3
    # A stable address of the API: an unused address outside hostCIDR.
    # virtualIP: 192.0.2.10

  # Pools of machines that run pods only.
  workers:
    - name: default
      replicas: 3

  addons:
    # The cloud's CSI driver and a default StorageClass. Hosts pull its images from a registry.
    storage: cloud
    cloudStorage:
      # A separate vCenter user for the driver.
      credentials: {username: csi@vsphere.local, passwordVariable: VSPHERE_CSI_PASSWORD}
