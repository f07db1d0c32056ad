# A cluster on vSphere: three control planes and two workers, cloned from a template. docs/vsphere.md
# says what is made, what the template must have and which permissions it needs.
#
#   export VSPHERE_USER=... VSPHERE_PASSWORD=...
#   clusterctl plan examples/vsphere.yaml     # shows what would be made
#   clusterctl up examples/vsphere.yaml
apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata:
  # Part of the names of everything that is made.
  name: vsphere
spec:
  kubernetes:
    version: v1.37.3

  provider:
    vsphere:
      server: vcenter.example.com
      datacenter: dc-1
      # Where machines run: a cluster, and, where it has several, a resource pool.
      cluster: cluster-1
      # resourcePool: cluster-1/Resources/kubernetes
      # The cluster gets a folder of its own in this one.
      folder: kubernetes
      # Or datastoreCluster.
      datastore: datastore-1
      network: VM Network
      # A Linux with cloud-init and VMware's tools.
      template: debian-12
      # Its login user.
      user: debian

      # Ranges for documentation (RFC 5737): replace them by your own.
      addresses:
        # The part of the network that only hosts of this cluster use.
        hostCIDR: 192.0.2.64/26
        subnet: 192.0.2.0/24
        gateway: 192.0.2.1
        nameservers: [192.0.2.2]

      controlPlane:
        cpus: 2
        memoryGiB: 8
        rootDisk: {sizeGiB: 50}
        # A disk of its own: what else the host writes does not slow etcd down.
        etcdDisk: {sizeGiB: 20}
      # Hosts for etcd alone, where spec.etcd.replicas asks for them. What is not set is as in controlPlane:
      # etcd: {cpus: 4}
      workers:
        cpus: 4
        memoryGiB: 16
        rootDisk: {sizeGiB: 100}

      # A cloud controller of your choice: a file with all of its objects, beside this one, or an image that
      # hosts can pull. Nodes have their provider id without it, the datacenter as region and the cluster as zone.
      # cloudController:
      #   manifest: cloud-controller.yaml
      #   image: registry.example.com/cloud-controller-manager:v1.37.0 # instead of a manifest

      # Control planes run on different physical hosts; true where there are too few.
      # allowSharedHosts: true

  controlPlane:
    replicas: 3
    # There is no load balancer here. Hosts balance over the API servers by themselves; for people and
    # programs outside name one of your own, or a virtual address:
    # endpoint: k8s.example.com:6443

  workers:
    - name: default
      replicas: 2
