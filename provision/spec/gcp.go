package spec

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// GCP provisions hosts as Compute Engine instances.
type GCP struct {
	// Project ID.
	Project string `json:"project" jsonschema:"pattern=^[a-z][-a-z0-9]+[a-z0-9]$"`
	// Region, such as europe-west3.
	Region string `json:"region" jsonschema:"pattern=^[a-z]+-[a-z]+[0-9]+$"`
	// Zones. Hosts are distributed round-robin, and existing hosts never move. Add new zones at the end.
	Zones []string `json:"zones"`
	// Network to create, or an existing one.
	Network GCPNetwork `json:"network,omitempty"`
	// Network access to the hosts and the API.
	Access CloudAccess `json:"access"`
	// The hosts' image.
	Image GCPImage `json:"image,omitempty"`
	// Control-plane machines.
	ControlPlane GCPEtcdMachine `json:"controlPlane,omitempty"`
	// Dedicated etcd machines (spec.etcd.replicas). Unset fields default to controlPlane.
	Etcd GCPEtcdMachine `json:"etcd,omitempty"`
	// Default worker machines.
	Workers GCPMachine `json:"workers,omitempty"`
	// Machine settings for individual worker pools.
	Pools []GCPPool `json:"pools,omitempty"`
	// Size of the bastion.
	Bastion GCPBastion `json:"bastion,omitempty"`
	// Additional IAM roles, or existing service accounts.
	IAM GCPIAM `json:"iam,omitempty"`
	// IAM roles for pods. Default: none.
	WorkloadIdentity *GCPWorkloadIdentity `json:"workloadIdentity,omitempty"`
	// Name of a Cloud DNS managed zone of the project in which to create a record for spec.controlPlane.endpoint. Default: no record.
	DNSZone string `json:"dnsZone,omitempty"`
	// Let nodes pull images from the project's Artifact Registry with their service account. Hosts need curl. Default false.
	ArtifactRegistry bool `json:"artifactRegistry,omitempty"`
	// Google's cloud controller manager, which provisions load balancers for Services. Set {} to run the pinned image. Default: none.
	CloudController *CloudController `json:"cloudController,omitempty"`
	// Grant the control plane the permissions of a Persistent Disk CSI driver that you install yourself. spec.addons.storage: cloud implies it. Default false.
	DiskDriver bool `json:"diskDriver,omitempty"`
	// Whether pods can reach the metadata server, which gives them their node's credentials. allow requires a CNI other than flannel. Default deny.
	MetadataAccess string `json:"metadataAccess,omitempty" jsonschema:"enum=deny,enum=allow"`

	CloudSettings `json:",inline"`
}

// GCPNetwork is the network and its subnetwork.
type GCPNetwork struct {
	// CIDR of the new subnetwork. Default 10.0.0.0/20.
	CIDR string `json:"cidr,omitempty"`
	// How hosts without public addresses reach the internet: Cloud NAT, or not at all. Default auto.
	NAT string `json:"nat,omitempty" jsonschema:"enum=auto,enum=none,default=auto"`
	// Name of an existing network. clusterctl does not modify or delete it.
	Name string `json:"name,omitempty"`
	// Name of the existing network's subnetwork in the region.
	Subnetwork string `json:"subnetwork,omitempty"`
	// Address range reserved for this cluster's hosts. Nothing else may use it.
	HostCIDR string `json:"hostCIDR,omitempty"`
}

// GCPImage selects an image by name or by family. A family is resolved once, when the cluster is created.
type GCPImage struct {
	// Name of the image.
	Name string `json:"name,omitempty"`
	// Project that has the image. Default debian-cloud.
	Project string `json:"project,omitempty" jsonschema:"default=debian-cloud"`
	// Family of the image. Default debian-12.
	Family string `json:"family,omitempty" jsonschema:"default=debian-12"`
}

// GCPMachine is an instance's size.
type GCPMachine struct {
	// Machine type. Default n2-standard-2.
	MachineType string `json:"machineType,omitempty" jsonschema:"default=n2-standard-2"`
	// Boot disk. Default 50 GiB of pd-balanced, or hyperdisk-balanced if the machine series requires it.
	RootDisk CloudDisk `json:"rootDisk,omitempty"`
	// Use spot instances. Workers only. "up" recreates an instance that the cloud has reclaimed. Default false; a pool inherits the setting of workers.
	Spot *bool `json:"spot,omitempty"`
	// Enable Secure Boot, which rejects unsigned kernel modules such as NVIDIA's GPU driver. Default true; a pool inherits the setting of workers.
	SecureBoot *bool `json:"secureBoot,omitempty"`
}

// GCPEtcdMachine is an instance with a disk for etcd.
type GCPEtcdMachine struct {
	GCPMachine `json:",inline"`
	// Dedicated etcd disk. Default 20 GiB of pd-ssd, or hyperdisk-balanced if iops is set or the machine series requires it.
	EtcdDisk CloudDisk `json:"etcdDisk,omitempty"`

	BootScript  `json:",inline"`
	MachineTags `json:",inline"`
	GCPFirewall `json:",inline"`
}

// GCPPool is the machines of one worker pool.
type GCPPool struct {
	// Name of the pool, as in spec.workers.
	Name string `json:"name"`
	// The image of the pool. Default: the provider's.
	Image GCPImage `json:"image,omitempty"`
	// Dedicated or existing service account of the pool. It replaces iam.workers, and cannot be added or removed while the pool has hosts.
	IAM *GCPAccount `json:"iam,omitempty" omitted:"use the service account of all workers; for a dedicated account without roles, write {}"`

	GCPFirewall       `json:",inline"`
	GCPMachine        `json:",inline"`
	ZonalPoolSettings `json:",inline"`
}

// Machine gives the size of a worker of a pool.
func (g *GCP) Machine(pool string) GCPMachine {
	for _, p := range g.Pools {
		if p.Name == pool {
			return p.GCPMachine
		}
	}
	return g.Workers
}

// PoolImage gives the image of a worker of a pool; the provider's for the empty name, which is other hosts'.
func (g *GCP) PoolImage(pool string) GCPImage {
	for _, p := range g.Pools {
		if pool != "" && p.Name == pool {
			return p.Image
		}
	}
	return g.Image
}

const (
	defaultSubnetwork = "10.0.0.0/20"
	// defaultGCPUser is made by the guest agent of Google's images.
	defaultGCPUser = "clusterctl"
)

func (c *Cluster) setGCPDefaults(g *GCP) {
	setElementDefaults(&g.ControlPlane)
	g.ControlPlane.RootDisk.SizeGiB = cmp.Or(g.ControlPlane.RootDisk.SizeGiB, defaultRootDisk)
	g.ControlPlane.EtcdDisk.SizeGiB = cmp.Or(g.ControlPlane.EtcdDisk.SizeGiB, defaultEtcdDisk)
	inherit(&g.Etcd, g.ControlPlane)
	setTagDefaults(reflect.ValueOf(g).Elem())
	g.User = cmp.Or(g.User, defaultGCPUser)
	if g.Network.Name == "" {
		g.Network.CIDR = cmp.Or(g.Network.CIDR, defaultSubnetwork)
	}
	g.Access.setDefaults()
	g.Workers.RootDisk.SizeGiB = cmp.Or(g.Workers.RootDisk.SizeGiB, defaultRootDisk)
	for i := range g.Pools {
		p := &g.Pools[i]
		p.MachineType = cmp.Or(p.MachineType, g.Workers.MachineType)
		p.RootDisk = cmp.Or(p.RootDisk, g.Workers.RootDisk)
		p.RootDisk.SizeGiB = cmp.Or(p.RootDisk.SizeGiB, g.Workers.RootDisk.SizeGiB)
		p.RootDisk.KMSKey = cmp.Or(p.RootDisk.KMSKey, g.Workers.RootDisk.KMSKey)
		p.SecureBoot = cmp.Or(p.SecureBoot, g.Workers.SecureBoot)
		for j, d := range p.DataDisks {
			p.DataDisks[j].Type = cmp.Or(d.Type, gcpDiskTypes(p.MachineType)[0])
		}
		if p.Image == (GCPImage{}) {
			p.Image = g.Image
		}
		p.Image.Project, p.Image.Family = cmp.Or(p.Image.Project, g.Image.Project), cmp.Or(p.Image.Family, g.Image.Family)
	}
}

// maxGCPName is what a cluster's name may have with GCP: its service accounts are called
// NAME-worker and so on, and have at most 30 characters (IAM API, projects.serviceAccounts.create).
const maxGCPName = 30 - len("-worker")

// gcpName is how names in GCP begin: with a letter (RFC 1035, as Compute Engine wants it).
const gcpName = `^[a-z]`

// checkGCP checks what can be known of GCP without asking it.
func (v *validator) checkGCP() {
	g := v.c.Spec.Provider.GCP
	if g == nil {
		return
	}
	path := at("provider", "gcp")
	v.checkCloudName("GCP", maxGCPName, "the service account name "+v.c.Metadata.Name+"-worker is limited to 30 characters")
	if name := v.c.Metadata.Name; name != "" && !regexp.MustCompile(gcpName).MatchString(name) {
		v.add(field.NewPath("metadata", "name"), fmt.Sprintf("must begin with a letter on GCP, got %q", name), nil)
	}
	zones := v.distinct()
	for i, z := range g.Zones {
		zones.add(z, path.Child("zones").Index(i), "the zone %s")
		if !strings.HasPrefix(z, g.Region+"-") {
			v.add(path.Child("zones").Index(i), fmt.Sprintf("%s is not a zone of region %s", z, g.Region), remedy.Do("use a zone such as %s-a", g.Region))
		}
	}
	v.checkGCPNetwork(path.Child("network"), g.Network)
	v.checkAccess(path.Child("access"), g.Access)
	v.checkLabelsOfGCP(path.Child("tags"), g.Tags)
	v.checkGCPOptions(path, g)
	v.checkBackend(path.Child("backend"), g.Backend)
	v.checkCloudController(path.Child("cloudController"), g.CloudController)
	for name, m := range map[string]GCPEtcdMachine{"controlPlane": g.ControlPlane, "etcd": g.Etcd} {
		v.checkGCPDisk(path.Child(name), "rootDisk", m.MachineType, m.RootDiskType(), m.RootDisk)
		v.checkGCPDisk(path.Child(name), "etcdDisk", m.MachineType, m.EtcdDiskType(), m.EtcdDisk)
		v.unlessInherited(func() { v.checkGCPMachines(path.Child(name), g, m.AsPool()) })
	}
	v.checkGCPDisk(path.Child("workers"), "rootDisk", g.Workers.MachineType, g.Workers.RootDiskType(), g.Workers.RootDisk)
	pools := v.distinct()
	for i, p := range g.Pools {
		name := path.Child("pools").Index(i).Child("name")
		pools.add(p.Name, name, "the pool %s")
		v.checkPoolExists(name, p.Name)
		v.checkGCPDisk(path.Child("pools").Index(i), "rootDisk", p.MachineType, p.RootDiskType(), p.RootDisk)
	}
	v.checkGCPPools(path.Child("pools"), g)
	v.checkCloudProxy(path, g.CloudSettings, g.Access)
	v.checkGCPWorkloadIdentity(path.Child("workloadIdentity"), g.WorkloadIdentity)
	if g.MetadataAccess == MetadataAllow && v.c.Spec.Network.CNI == "flannel" {
		v.add(at("provider", "gcp", "metadataAccess"), "\"allow\" requires a CNI other than flannel", remedy.Do("to give pods credentials, use workloadIdentity"))
	}
}

func (v *validator) checkGCPNetwork(path *field.Path, n GCPNetwork) {
	if n.Name == "" {
		for _, name := range []string{"subnetwork", "hostCIDR"} {
			if v.isSet(path.Child(name)) {
				v.add(path.Child(name), "is valid only for an existing network", remedy.Do("set network.name, or remove this field"))
			}
		}
		v.checkHostRange(path.Child("cidr"), n.CIDR)
		return
	}
	for _, name := range []string{"cidr", "nat"} {
		if v.isSet(path.Child(name)) {
			v.add(path.Child(name), "cannot be used with network.name, which selects an existing network", remedy.Do("remove either this field or network.name"))
		}
	}
	if n.Subnetwork == "" {
		v.add(path.Child("subnetwork"), "is required when network.name is set", nil)
	}
	v.checkHostRange(path.Child("hostCIDR"), n.HostCIDR)
}

const maxGCPLabels = 64 - 1 // every resource has the cluster's label

// checkLabelsOfGCP checks labels by Compute Engine's rules (Labeling resources, requirements).
func (v *validator) checkLabelsOfGCP(path *field.Path, tags map[string]string) {
	v.checkTags(path, tags)
	if len(tags) > maxGCPLabels {
		v.add(path, fmt.Sprintf("must have at most %d entries, has %d", maxGCPLabels, len(tags)), nil)
	}
	key, value := regexp.MustCompile(`^[a-z][-_a-z0-9]{0,62}$`), regexp.MustCompile(`^[-_a-z0-9]{0,63}$`)
	for k, text := range tags {
		if !key.MatchString(k) || !value.MatchString(text) {
			v.add(path.Key(k), "GCP label keys and values may have up to 63 lowercase letters, digits, hyphens and underscores, and keys must start with a letter", nil)
		}
	}
}
