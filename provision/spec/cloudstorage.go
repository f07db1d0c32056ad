package spec

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// CloudStorage configures the CSI driver and default StorageClass of storage: cloud.
type CloudStorage struct {
	// Registry, with an optional path, that replaces public.ecr.aws and registry.k8s.io in the driver's image names.
	Registry string `json:"registry,omitempty"`
	// Tag of the driver's image, such as v1.26.4. The sidecars keep their versions. Default: the version that this release of clusterctl pins.
	DriverVersion string `json:"driverVersion,omitempty" jsonschema:"pattern=^[A-Za-z0-9_][-.A-Za-z0-9_]*$"`
	// Check that the driver's controller is healthy and, on GCP, that it reaches Compute Engine. This needs the image livenessprobe. Default true.
	HealthCheck *bool `json:"healthCheck,omitempty"`
	// Disk type of the default StorageClass. AWS: gp3 (default) or gp2. GCP: pd-balanced, pd-ssd, pd-standard or hyperdisk-balanced; the default depends on the machine series.
	Type string `json:"type,omitempty"`
	// vSphere only, and required there: the driver's vCenter user, with its domain. Tenants' volumes are managed as this user.
	Credentials *Credentials `json:"credentials,omitempty"`
	// vSphere only: storage policy of the default StorageClass. Volumes are encrypted if the policy encrypts them. Default: any datastore that all nodes share.
	StoragePolicy string `json:"storagePolicy,omitempty"`
}

// UsesCloudStorage reports whether the cluster runs its cloud's CSI driver.
func (c *Cluster) UsesCloudStorage() bool { return c.Spec.Addons.Storage == "cloud" }

// ChecksCloudStorage reports whether the cluster runs its cloud's CSI driver with a health check.
func (c *Cluster) ChecksCloudStorage() bool {
	check := c.Spec.Addons.CloudStorage.HealthCheck
	return c.UsesCloudStorage() && (check == nil || *check)
}

// VolumeType returns the disk type of the default StorageClass on AWS and GCP.
func (c *Cluster) VolumeType() string {
	if c.Spec.Provider.GCP == nil {
		return cmp.Or(c.Spec.Addons.CloudStorage.Type, "gp3")
	}
	for _, machineType := range c.gcpWorkloadMachines() {
		if !slices.Contains(gcpDiskTypes(machineType), "pd-balanced") {
			return cmp.Or(c.Spec.Addons.CloudStorage.Type, Hyperdisk)
		}
	}
	return cmp.Or(c.Spec.Addons.CloudStorage.Type, "pd-balanced")
}

// gcpWorkloadMachines lists the machine types of the nodes without taints.
func (c *Cluster) gcpWorkloadMachines() (out []string) {
	g := c.Spec.Provider.GCP
	if c.PlanesSchedulable() {
		out = append(out, g.ControlPlane.MachineType)
	}
	for _, pool := range c.Spec.Workers {
		if len(pool.Taints) == 0 {
			out = append(out, g.Machine(pool.Name).MachineType)
		}
	}
	return out
}

// NeededTexts yields the texts of Elsewhere, followed by those that the CSI driver and the autoscaler need on vSphere.
func (c *Cluster) NeededTexts() iter.Seq2[Elsewhere, *field.Path] {
	return func(yield func(Elsewhere, *field.Path) bool) {
		for text, path := range c.Elsewhere() {
			if !yield(text, path) {
				return
			}
		}
		v, credentials := c.Spec.Provider.VSphere, c.Spec.Addons.CloudStorage.Credentials
		if v == nil || credentials != nil && !yield(credentials.Password(), at("addons", "cloudStorage", "credentials")) {
			return
		}
		scales := v.AutoscalerCredentials != nil && c.Autoscales()
		if scales && !yield(v.AutoscalerCredentials.Password(), at("provider", "vsphere", "autoscalerCredentials")) {
			return
		}
		if (scales || credentials != nil) && v.CAPath != "" {
			yield(Elsewhere{Path: v.CAPath}, at("provider", "vsphere", "caPath"))
		}
	}
}

var (
	registryPrefix = regexp.MustCompile(`^[A-Za-z0-9][-.A-Za-z0-9]*(:\d+)?(/[a-z0-9][-._a-z0-9]*)*$`)
	// Container runtimes read any other first component of an image name as a namespace of Docker Hub.
	explicitRegistry = regexp.MustCompile(`^(localhost(/|$)|[^/]*[.:])`)
	// qualifiedUser matches the user names that the vSphere CSI driver accepts.
	qualifiedUser = regexp.MustCompile(`^([-.\w]+@[-.A-Za-z0-9]+|[-.A-Za-z0-9]+\\[-.\w]+)$`)
)

var driverTag = regexp.MustCompile(`^\w[-.\w]{0,127}$`)

func (v *validator) checkCloudStorage() {
	path, s, p := at("addons", "cloudStorage"), v.c.Spec.Addons.CloudStorage, v.c.Spec.Provider
	switch {
	case !v.c.UsesCloudStorage():
		if v.isSet(path) {
			v.add(path, "requires spec.addons.storage: cloud", nil)
		}
		return
	case p.Cloud() == nil:
		v.add(at("addons", "storage"), "\"cloud\" requires the provider aws, gcp or vsphere", nil)
		return
	}
	if s.Registry != "" && (!registryPrefix.MatchString(s.Registry) || !explicitRegistry.MatchString(s.Registry)) {
		v.add(path.Child("registry"), fmt.Sprintf("must be a registry host with an optional path, such as registry.example.com/mirror, got %q", s.Registry), nil)
	}
	if s.DriverVersion != "" && !driverTag.MatchString(s.DriverVersion) {
		v.add(path.Child("driverVersion"), fmt.Sprintf("must be an image tag, such as v1.2.3, got %q", s.DriverVersion), nil)
	}
	if s.Registry == "" && v.c.cannotPullFrom(v.c.storageRegistry()) {
		v.add(path.Child("registry"), "is required with network.nat: none, because the bundle does not contain the CSI driver's images", nil)
	}
	if p.VSphere != nil {
		v.checkVSphereStorage(path, s)
		return
	}
	for _, name := range []string{"credentials", "storagePolicy"} {
		if v.isSet(path.Child(name)) {
			v.add(path.Child(name), "is supported only on vSphere", nil)
		}
	}
	diskType := v.c.VolumeType()
	if p.AWS != nil {
		v.checkCloudID(path.Child("type"), diskType, "gp3|gp2", "gp3 or gp2")
		return
	}
	for _, machineType := range v.c.gcpWorkloadMachines() {
		if supported := gcpDiskTypes(machineType); !slices.Contains(supported, diskType) {
			v.add(path.Child("type"), fmt.Sprintf("machine type %s cannot attach %q volumes, only %s", machineType, diskType, strings.Join(supported, ", ")),
				remedy.Do("choose a type that all nodes without taints support, or taint the pools of this machine type"))
			return
		}
	}
}

// storageRegistry returns the registry of the CSI driver's images.
func (c *Cluster) storageRegistry() string {
	if c.Spec.Provider.AWS != nil {
		return "public.ecr.aws"
	}
	return "registry.k8s.io"
}

// cannotPullFrom reports whether hosts have no route, mirror or proxy to a public registry.
func (c *Cluster) cannotPullFrom(registry string) bool {
	mirrored := slices.ContainsFunc(c.Spec.Registries, func(r Registry) bool { return r.Name == registry || r.Name == AnyRegistry })
	return !mirrored && c.Spec.Host.ImageProxy == "" && c.Spec.Provider.Isolated()
}

// Isolated reports whether the provider creates a network from which hosts cannot reach the internet.
func (p Provider) Isolated() bool {
	return p.AWS != nil && p.AWS.Network.NAT == "none" && p.AWS.Access.SSH != "public" ||
		p.GCP != nil && p.GCP.Network.NAT == "none" && p.GCP.Access.SSH != "public"
}

func (v *validator) checkVSphereStorage(path *field.Path, s CloudStorage) {
	if s.Type != "" {
		v.add(path.Child("type"), "is not supported on vSphere", nil)
	}
	if s.Credentials == nil {
		v.add(path.Child("credentials"), "is required on vSphere, because the CSI driver logs in to vCenter", nil)
		return
	}
	v.checkCredentials(path.Child("credentials"), *s.Credentials)
	if name := s.Credentials.Username; name != "" && !qualifiedUser.MatchString(name) {
		v.add(path.Child("credentials", "username"), fmt.Sprintf("must include the domain, such as csi@vsphere.local, got %q", name), nil)
	}
}
