package spec

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// VSphere provisions hosts as vCenter virtual machines. Credentials come from VSPHERE_USER and VSPHERE_PASSWORD.
type VSphere struct {
	// Host name or IP address of vCenter, with an optional port.
	Server string `json:"server"`
	// PEM file with the CA certificates of vCenter, relative to the spec file. They are trusted in addition to the system's.
	CAPath string `json:"caPath,omitempty"`
	// Do not check the vCenter's certificate. For test installations only.
	AllowUnverifiedTLS bool `json:"allowUnverifiedTLS,omitempty"`
	// Datacenter name.
	Datacenter string `json:"datacenter"`
	// Compute cluster. Its root resource pool is used unless resourcePool is set. Required for anti-affinity rules.
	Cluster string `json:"cluster,omitempty"`
	// Resource pool that the machines run in, by name or path.
	ResourcePool string `json:"resourcePool,omitempty"`
	// Existing parent of the cluster's folder. Default: the datacenter's VM folder.
	Folder string `json:"folder,omitempty"`
	// Datastore of the disks.
	Datastore string `json:"datastore,omitempty"`
	// Datastore cluster of the disks, instead of a datastore.
	DatastoreCluster string `json:"datastoreCluster,omitempty"`
	// Network (port group) of the machines.
	Network string `json:"network"`
	// Linux template with cloud-init and open-vm-tools.
	Template string `json:"template"`
	// Static addresses, configured by cloud-init.
	Addresses VSphereAddresses `json:"addresses"`
	// Control-plane machines.
	ControlPlane VSphereEtcdMachine `json:"controlPlane,omitempty"`
	// Dedicated etcd machines (spec.etcd.replicas). Unset fields default to controlPlane.
	Etcd VSphereEtcdMachine `json:"etcd,omitempty"`
	// Default worker machines.
	Workers VSphereMachine `json:"workers,omitempty"`
	// Machine settings for individual worker pools.
	Pools []VSpherePool `json:"pools,omitempty"`
	// Manifest of a cloud controller manager. clusterctl needs none on vSphere. Default: none.
	CloudController *CloudController `json:"cloudController,omitempty"`
	// vCenter user of the autoscaler. Required with autoscaling. Allow it only to power the autoscaled VMs on and off.
	AutoscalerCredentials *Credentials `json:"autoscalerCredentials,omitempty"`
	// Omit the anti-affinity rules that keep control-plane and etcd machines on separate ESXi hosts. Default false.
	AllowSharedHosts bool `json:"allowSharedHosts,omitempty"`

	CloudSettings `json:",inline"`
}

// VSphereAddresses configures static addresses.
type VSphereAddresses struct {
	// Address range reserved for this cluster's hosts. Nothing else may use it.
	HostCIDR string `json:"hostCIDR"`
	// CIDR of the network.
	Subnet string `json:"subnet"`
	// Gateway of the network.
	Gateway string `json:"gateway"`
	// DNS servers.
	Nameservers []string `json:"nameservers,omitempty"`
}

// VSphereMachine is a virtual machine's size.
type VSphereMachine struct {
	// Number of CPUs. Default 2.
	CPUs int `json:"cpus,omitempty" jsonschema:"minimum=1,maximum=768"`
	// Memory in GiB. Default 8.
	MemoryGiB int `json:"memoryGiB,omitempty" jsonschema:"minimum=2,maximum=24576"`
	// Root disk. It must be at least as large as the template's. Default 50 GiB.
	RootDisk CloudDisk `json:"rootDisk,omitempty"`
}

// VSphereEtcdMachine is a machine with a disk for etcd.
type VSphereEtcdMachine struct {
	VSphereMachine `json:",inline"`
	// Dedicated etcd disk. Default 20 GiB.
	EtcdDisk CloudDisk `json:"etcdDisk,omitempty"`

	BootScript `json:",inline"`
}

// VSpherePool is the machines of one worker pool.
type VSpherePool struct {
	// Name of the pool, as in spec.workers.
	Name string `json:"name"`
	// Template of the pool's machines. Default: the provider's.
	Template string `json:"template,omitempty"`
	// Network (port group) of the pool's machines. Default: the provider's.
	Network string `json:"network,omitempty"`
	// Static addresses, if the pool's network has another subnet. It must be routed to the other hosts. Default: the provider's.
	Addresses *VSphereAddresses `json:"addresses,omitempty"`
	// Datastore of the pool's disks. Default: the provider's datastore or datastore cluster.
	Datastore string `json:"datastore,omitempty"`
	// Resource pool of the pool's machines, by name or path. Default: the provider's.
	ResourcePool string `json:"resourcePool,omitempty"`

	VSphereMachine `json:",inline"`
	PoolSettings   `json:",inline"`
}

// Machine gives the size of a worker of a pool.
func (v *VSphere) Machine(pool string) VSphereMachine {
	for _, p := range v.Pools {
		if p.Name == pool {
			return p.VSphereMachine
		}
	}
	return v.Workers
}

// defaultVSphereUser is that of Debian's generic cloud image.
const defaultVSphereUser = "debian"

func (m *VSphereMachine) setDefaults(like VSphereMachine) {
	m.CPUs, m.MemoryGiB = cmp.Or(m.CPUs, like.CPUs), cmp.Or(m.MemoryGiB, like.MemoryGiB)
	m.RootDisk.SizeGiB = cmp.Or(m.RootDisk.SizeGiB, like.RootDisk.SizeGiB)
}

func (c *Cluster) setVSphereDefaults(v *VSphere) {
	setTagDefaults(reflect.ValueOf(v).Elem())
	v.User = cmp.Or(v.User, defaultVSphereUser)
	usual := VSphereMachine{CPUs: 2, MemoryGiB: 8, RootDisk: CloudDisk{SizeGiB: defaultRootDisk}}
	v.ControlPlane.setDefaults(usual)
	v.ControlPlane.EtcdDisk.SizeGiB = cmp.Or(v.ControlPlane.EtcdDisk.SizeGiB, defaultEtcdDisk)
	inherit(&v.Etcd, v.ControlPlane)
	v.Workers.setDefaults(usual)
	for i := range v.Pools {
		v.Pools[i].setDefaults(v.Workers)
	}
}

// maxVSphereName is what a cluster's name may have with vSphere: names have at most 80 characters
// there (vSphere API, VirtualMachine.name), which host names never reach; those of pools do not
// count, so this is the rule for host names, DNS labels.
const maxVSphereName = 63 - len("-control-planes")

// checkVSphere checks what can be known of a vCenter without asking it.
func (v *validator) checkVSphere() {
	s := v.c.Spec.Provider.VSphere
	if s == nil {
		return
	}
	path := at("provider", "vsphere")
	v.checkCloudName("vSphere", maxVSphereName, "the anti-affinity rule name "+v.c.Metadata.Name+"-control-planes is limited to 63 characters")
	server := s.Server
	if host, _, err := splitPort(server); err == nil {
		server = host
	}
	v.checkHostField(path.Child("server"), server)
	if s.CAPath != "" && s.AllowUnverifiedTLS {
		v.add(path.Child("caPath"), "cannot be used together with allowUnverifiedTLS", nil)
	}
	if s.Cluster == "" && s.ResourcePool == "" {
		v.add(path, "requires the field \"cluster\" or \"resourcePool\"", remedy.Do("specify where the VMs run"))
	}
	if s.Cluster == "" && s.ResourcePool != "" && !s.AllowSharedHosts && max(v.c.Spec.ControlPlane.Replicas, v.c.Spec.Etcd.Replicas) > 1 {
		v.add(path.Child("cluster"), "is required to keep control-plane and etcd VMs on separate ESXi hosts", remedy.Do("set this field, or set allowSharedHosts: true"))
	}
	if (s.Datastore == "") == (s.DatastoreCluster == "") {
		v.add(path, "requires exactly one of datastore and datastoreCluster", remedy.Do("specify where the disks are stored"))
	}
	v.checkVSphereAddresses(path.Child("addresses"), s.Addresses)
	v.checkFirstBoot(path, s.CloudSettings)
	for i, name := range s.SkipChecks {
		v.checkCloudID(path.Child("skipChecks").Index(i), name, strings.Join(vSphereChecks, "|"), "guest-tools, datastore-space or privileges")
	}
	v.checkBackend(path.Child("backend"), s.Backend)
	v.checkCloudController(path.Child("cloudController"), s.CloudController)
	if len(s.Tags) > 0 {
		v.add(path.Child("tags"), "vSphere does not support free-form tags", remedy.Do("remove this field"))
	}
	for _, name := range []string{"controlPlane", "etcd", "workers"} {
		v.checkVSphereDisk(path.Child(name, "rootDisk"))
		v.checkVSphereDisk(path.Child(name, "etcdDisk"))
	}
	for name, m := range map[string]VSphereEtcdMachine{"controlPlane": s.ControlPlane, "etcd": s.Etcd} {
		v.unlessInherited(func() { v.checkPoolSettings(path.Child(name), s.CloudSettings, PoolSettings{BootScript: m.BootScript}) })
	}
	pools := v.distinct()
	for i, p := range s.Pools {
		name := path.Child("pools").Index(i).Child("name")
		pools.add(p.Name, name, "the pool %s")
		v.checkPoolExists(name, p.Name)
		v.checkVSphereDisk(path.Child("pools").Index(i).Child("rootDisk"))
		v.checkVSpherePool(path.Child("pools").Index(i), s, p)
	}
	v.checkCloudProxy(path, s.CloudSettings, CloudAccess{})
}

// checkVSphereAddresses checks that hosts and gateway are in the network.
func (v *validator) checkVSphereAddresses(path *field.Path, a VSphereAddresses) {
	v.checkHostRange(path.Child("hostCIDR"), a.HostCIDR)
	subnet, ok := v.checkRange(path.Child("subnet"), a.Subnet)
	if !ok {
		return
	}
	if hosts, err := netip.ParsePrefix(a.HostCIDR); err == nil && (!subnet.Contains(hosts.Addr()) || hosts.Bits() < subnet.Bits()) {
		v.add(path.Child("hostCIDR"), fmt.Sprintf("%s is not within the subnet %s", hosts, subnet), nil)
	}
	gateway, err := netip.ParseAddr(a.Gateway)
	if err != nil || !subnet.Contains(gateway) {
		v.add(path.Child("gateway"), fmt.Sprintf("must be an address in the subnet %s, got %q", subnet, a.Gateway), nil)
	} else if hosts, err := netip.ParsePrefix(a.HostCIDR); err == nil && hosts.Contains(gateway) {
		v.add(path.Child("gateway"), fmt.Sprintf("%s is inside hostCIDR %s", gateway, hosts), remedy.Do("set hostCIDR to a range that does not contain the gateway"))
	}
	for i, text := range a.Nameservers {
		if _, err := netip.ParseAddr(text); err != nil {
			v.add(path.Child("nameservers").Index(i), fmt.Sprintf("must be an IP address, got %q", text), nil)
		}
	}
}
