package spec

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// BootScript is the user data of a pool, the control plane or the etcd hosts.
type BootScript struct {
	// Script that runs as root at first boot, after the provider's userData. It must start with #!. The cloud stores it unencrypted. Changing it requires replacing the hosts.
	UserData string `json:"userData,omitempty" jsonschema:"format=multiline" sensitive:"text"`
}

// MachineTags are the tags of a pool, the control plane or the etcd hosts.
type MachineTags struct {
	// Tags (labels on GCP) of these machines and their disks, merged over the provider's tags.
	Tags map[string]string `json:"tags,omitempty"`
}

// AWSFirewall has the security groups of a pool, the control plane or the etcd hosts.
type AWSFirewall struct {
	// IDs of existing security groups, in addition to the provider's additionalSecurityGroups.
	AdditionalSecurityGroups []string `json:"additionalSecurityGroups,omitempty"`
}

// GCPFirewall has the network tags of a pool, the control plane or the etcd hosts.
type GCPFirewall struct {
	// Network tags of these machines, for your own firewall rules and routes.
	NetworkTags []string `json:"networkTags,omitempty"`
}

// PoolSettings are the settings that a worker pool has in every cloud.
type PoolSettings struct {
	BootScript `json:",inline"`
	// Up to 6 additional disks for each host. They are deleted with the host. Changing them requires replacing the hosts.
	DataDisks []DataDisk `json:"dataDisks,omitempty"`
}

// ZonalPoolSettings are the settings of a worker pool on AWS and GCP.
type ZonalPoolSettings struct {
	// Zones for new hosts, from the provider's zones. Existing hosts never move. Default: all zones. Must not be empty if set.
	Zones       []string `json:"zones,omitempty" omitted:"use all of the cluster's zones"`
	MachineTags `json:",inline"`
	// GPUs of each host. On GCP, they are attached to N1 machines. Other machine types, and all on AWS, have fixed GPUs, which this field must match.
	Accelerators []Accelerator `json:"accelerators,omitempty"`

	PoolSettings `json:",inline"`
}

// DataDisk is a disk that is formatted with ext4 and mounted at first boot. It requires sizeGiB.
type DataDisk struct {
	// Name of the disk: up to 11 lowercase letters and digits.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]+$,maxLength=11"`
	// Directory on the host, such as /mnt/data. It must not overlap a directory of the system or the cluster.
	MountPath string `json:"mountPath" jsonschema:"pattern=^/[-A-Za-z0-9_./]+$"`

	CloudDisk `json:",inline"`
}

// MaxDataDisks is how many data disks a host can have. On vSphere, SCSI unit 7 belongs to the controller.
const MaxDataDisks = 6

// Label is the name of the disk's file system.
func (d DataDisk) Label() string { return "data-" + d.Name }

// Pool returns the entry of a worker pool, or the zero value if it has none.
func (a *AWS) Pool(name string) AWSPool {
	return firstMatch(a.Pools, func(p AWSPool) bool { return p.Name == name })
}

// Pool returns the entry of a worker pool, or the zero value if it has none.
func (g *GCP) Pool(name string) GCPPool {
	return firstMatch(g.Pools, func(p GCPPool) bool { return p.Name == name })
}

// Pool returns the entry of a worker pool, or the zero value if it has none.
func (v *VSphere) Pool(name string) VSpherePool {
	return firstMatch(v.Pools, func(p VSpherePool) bool { return p.Name == name })
}

// AsPool returns the settings that these machines have in common with a pool.
func (m AWSEtcdMachine) AsPool() (p AWSPool) {
	p.BootScript, p.MachineTags, p.AWSFirewall = m.BootScript, m.MachineTags, m.AWSFirewall
	return p
}

// AsPool returns the settings that these machines have in common with a pool.
func (m GCPEtcdMachine) AsPool() (p GCPPool) {
	p.BootScript, p.MachineTags, p.GCPFirewall = m.BootScript, m.MachineTags, m.GCPFirewall
	return p
}

// BootScripts returns the user data of the control plane and of the etcd hosts.
func (p Provider) BootScripts() (controlPlane, etcd BootScript) {
	switch {
	case p.AWS != nil:
		return p.AWS.ControlPlane.BootScript, p.AWS.Etcd.BootScript
	case p.GCP != nil:
		return p.GCP.ControlPlane.BootScript, p.GCP.Etcd.BootScript
	}
	return p.VSphere.ControlPlane.BootScript, p.VSphere.Etcd.BootScript
}

func firstMatch[T any](list []T, matches func(T) bool) (found T) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return found
}

// Pool returns the settings of a worker pool that do not depend on the cloud.
func (p Provider) Pool(name string) ZonalPoolSettings {
	switch {
	case p.AWS != nil:
		return p.AWS.Pool(name).ZonalPoolSettings
	case p.GCP != nil:
		return p.GCP.Pool(name).ZonalPoolSettings
	case p.VSphere != nil:
		return ZonalPoolSettings{PoolSettings: p.VSphere.Pool(name).PoolSettings}
	}
	return ZonalPoolSettings{}
}

// ForPool returns a copy of the provider with the template, network and placement of a worker pool.
func (v *VSphere) ForPool(name string) *VSphere {
	out, p := *v, v.Pool(name)
	out.Template, out.Network, out.ResourcePool = cmp.Or(p.Template, v.Template), cmp.Or(p.Network, v.Network), cmp.Or(p.ResourcePool, v.ResourcePool)
	out.Addresses = *cmp.Or(p.Addresses, &v.Addresses)
	if p.Datastore != "" {
		out.Datastore, out.DatastoreCluster = p.Datastore, ""
	}
	return &out
}

// AWSRoleName returns the name of the IAM role of a pool (kind "worker") or of pods (kind "pod"). A cluster's name has no
// dot, so the roles of two clusters cannot collide.
func (c *Cluster) AWSRoleName(name, kind string) string {
	return c.Metadata.Name + "." + name + "-" + c.Spec.Provider.AWS.Region + "-" + kind
}

func (v *validator) checkAWSRoleName(path *field.Path, name, kind string) {
	if role := v.c.AWSRoleName(name, kind); len(role) > 64 {
		v.add(path, fmt.Sprintf("is too long: the IAM role name %s has %d characters (maximum 64)", role, len(role)), nil)
	}
}

// reservedDirectories must be neither hidden by a data disk nor contain one.
func reservedDirectories() []string {
	return []string{
		"/var/lib/etcd", "/var/lib/kubelet", "/var/lib/containerd", "/var/lib/clusterctl", "/var/lib/cni", "/opt/clusterctl", "/opt/cni",
		"/var/log/kubernetes", "/var/log/pods", "/var/log/containers", "/var/lib/first-boot", "/var/lib/cloud", "/var/lib/dpkg", "/var/lib/rpm", "/var/lib/systemd",
		"/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/lib64", "/proc", "/root", "/run", "/sbin", "/sys", "/tmp", "/usr", "/var/run", "/var/tmp",
	}
}

func overlaps(a, b string) bool {
	return strings.HasPrefix(a+"/", b+"/") || strings.HasPrefix(b+"/", a+"/")
}

var mountPathPattern = regexp.MustCompile(`^/[-\w./]+$`)

func (v *validator) checkDataDisks(list *field.Path, disks []DataDisk) {
	if len(disks) > MaxDataDisks {
		v.add(list, fmt.Sprintf("must list at most %d disks, got %d", MaxDataDisks, len(disks)), nil)
	}
	names := v.distinct()
	for i, d := range disks {
		disk := list.Index(i)
		names.add(d.Name, disk.Child("name"), "the disk name %s")
		v.checkCloudID(disk.Child("name"), d.Name, `[a-z0-9]{1,11}`, "up to 11 lowercase letters and digits")
		if d.SizeGiB == 0 {
			v.add(disk.Child("sizeGiB"), "is required", nil)
		}
		mount := disk.Child("mountPath")
		reserved := firstMatch(reservedDirectories(), func(dir string) bool { return overlaps(dir, d.MountPath) })
		other := slices.IndexFunc(disks[:i], func(o DataDisk) bool { return o.MountPath != "" && overlaps(o.MountPath, d.MountPath) })
		switch {
		case !mountPathPattern.MatchString(d.MountPath) || path.Clean(d.MountPath) != d.MountPath:
			v.add(mount, fmt.Sprintf("must be an absolute path such as /mnt/data, without spaces or a final slash, got %q", d.MountPath), nil)
		case reserved != "":
			v.add(mount, fmt.Sprintf("overlaps %s, which holds data of the cluster or the system", reserved), remedy.Do("mount the disk in a directory of its own, such as /mnt/data"))
		case other >= 0:
			v.add(mount, "overlaps "+v.where(list.Index(other).Child("mountPath")), nil)
		}
	}
}

func (v *validator) checkPoolSettings(path *field.Path, shared CloudSettings, p PoolSettings) {
	v.checkDataDisks(path.Child("dataDisks"), p.DataDisks)
	v.checkScript(path.Child("userData"), p.UserData)
	const bytesPerDisk = 100 // the command that mounts it
	own := len(p.UserData)
	for _, d := range p.DataDisks {
		own += bytesPerDisk + len(d.MountPath)
	}
	if size := own + shared.firstBootSize(); own > 0 && size > maxFirstBoot {
		v.add(path.Child("userData"), fmt.Sprintf("the scripts, packages and data disks of these hosts need %d bytes of user data (maximum %d)", size, maxFirstBoot), nil)
	}
}

// checkZonalPool takes the number of tags that the cloud leaves to the user.
func (v *validator) checkZonalPool(path *field.Path, shared CloudSettings, p ZonalPoolSettings, maxTags int) {
	v.checkPoolSettings(path, shared, p.PoolSettings)
	all, zones := v.c.Spec.Provider.Zones(), v.distinct()
	for i, zone := range p.Zones {
		zones.add(zone, path.Child("zones").Index(i), "the zone %s")
		if !slices.Contains(all, zone) {
			v.add(path.Child("zones").Index(i), fmt.Sprintf("%s is not one of the cluster's zones (%s)", zone, strings.Join(all, ", ")), remedy.Do("append it to the provider's zones, or choose one of them"))
		}
	}
	tags := maps.Collect(maps.All(shared.Tags))
	if maps.Copy(tags, p.Tags); len(p.Tags) > 0 && len(tags) > maxTags {
		v.add(path.Child("tags"), fmt.Sprintf("must have at most %d entries together with the provider's tags, has %d", maxTags, len(tags)), nil)
	}
}

func (v *validator) checkAWSPool(path *field.Path, a *AWS, p AWSPool) {
	v.checkZonalPool(path, a.CloudSettings, p.ZonalPoolSettings, maxAWSTags)
	v.checkTags(path.Child("tags"), p.Tags)
	v.checkAWSTags(path.Child("tags"), p.Tags)
	v.checkAccelerators(path.Child("accelerators"), p.Accelerators, p.InstanceType, awsGPUs)
	for i, d := range p.DataDisks {
		v.checkAWSDisk(path.Child("dataDisks").Index(i), d.CloudDisk)
		if slices.ContainsFunc(p.DataDisks[:i], func(o DataDisk) bool { return o.SizeGiB == d.SizeGiB }) && !strings.HasPrefix(cmp.Or(p.Image.ID, p.Image.Name), "debian-") {
			v.warn(path.Child("dataDisks").Index(i).Child("sizeGiB"), "equals the size of another disk, so the first boot fails unless the image has Amazon's udev rules", remedy.Do("give each disk a different size"))
		}
	}
	for i, id := range p.AdditionalSecurityGroups {
		v.checkCloudID(path.Child("additionalSecurityGroups").Index(i), id, `sg-[0-9a-f]+`, "a security group ID")
	}
	if p.IAM == nil {
		return
	}
	if v.checkAWSRole(path.Child("iam"), *p.IAM); p.IAM.InstanceProfile == "" {
		v.checkAWSRoleName(path.Child("name"), p.Name, "worker")
	}
}

func (v *validator) checkGCPMachines(path *field.Path, g *GCP, p GCPPool) {
	v.checkZonalPool(path, g.CloudSettings, p.ZonalPoolSettings, maxGCPLabels)
	v.checkLabelsOfGCP(path.Child("tags"), p.Tags)
	for j, tag := range p.NetworkTags {
		v.checkCloudID(path.Child("networkTags").Index(j), tag, `[a-z]([-a-z0-9]{0,61}[a-z0-9])?`, "a lowercase network tag")
	}
}

func (v *validator) checkGCPPools(list *field.Path, g *GCP) {
	const maxAccounts = 10 - 1 // A firewall rule selects up to 10 service accounts, including that of the other workers.
	accounts := map[string]bool{}
	for i, p := range g.Pools {
		path := list.Index(i)
		v.checkGCPMachines(path, g, p)
		v.checkAccelerators(path.Child("accelerators"), p.Accelerators, p.MachineType, gcpGPUs)
		for j, d := range p.DataDisks {
			v.checkGCPDisk(path, fmt.Sprintf("dataDisks[%d]", j), p.MachineType, d.Type, d.CloudDisk)
			if name := v.c.HostName(p.Name, 999) + "-" + d.Label(); len(name) > 63 {
				v.add(path.Child("dataDisks").Index(j).Child("name"), fmt.Sprintf("is too long: the disk name %s has %d characters (maximum 63)", name, len(name)), nil)
			}
		}
		if p.IAM == nil {
			continue
		}
		v.checkGCPAccount(path.Child("iam"), *p.IAM)
		v.checkWorkerAccount(path.Child("iam"), g, *p.IAM)
		if accounts[cmp.Or(p.IAM.ServiceAccount, p.Name)] = true; len(accounts) > maxAccounts {
			v.add(path.Child("iam"), fmt.Sprintf("pools can have at most %d different service accounts, because firewall rules list them", maxAccounts), nil)
		}
	}
}

func (v *validator) checkVSpherePool(path *field.Path, s *VSphere, p VSpherePool) {
	v.checkPoolSettings(path, s.CloudSettings, p.PoolSettings)
	for i := range p.DataDisks {
		v.checkVSphereDisk(path.Child("dataDisks").Index(i))
	}
	if p.Addresses != nil {
		v.checkVSphereAddresses(path.Child("addresses"), *p.Addresses)
	}
}

// unlessInherited drops the problems of fields that the file does not set. They are reported where they are written.
func (v *validator) unlessInherited(check func()) {
	before := len(v.problems)
	check()
	own := slices.DeleteFunc(v.problems[before:], func(p Problem) bool {
		_, set := v.read.at[p.Field]
		return !set
	})
	v.problems = v.problems[:before+len(own)]
}
