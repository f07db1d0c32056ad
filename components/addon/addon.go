// Package addon holds what comes with the cluster and runs in it as pods, each as a value: whatever differs between
// them is asked of one.
package addon

import (
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"clusterctl/components/addon/source"
	"clusterctl/components/coredns"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// Addon is objects of the API, and what they need.
type Addon struct {
	Title   string              // as people call it
	Images  []string            // artifacts of the bundle: every host holds them, so no registry is needed
	Objects []resource.Resource // in the order in which they are applied
	Planes  bool                // its pods run on control planes alone
	Own     bool                // the spec's own: it may need those before it
	Last    bool                // it is applied behind all others, whose namespaces it may need
	Yields  bool                // where others have installed the same, that stays as it is
	// After names the spec's add-ons whose workloads must be ready before this one is applied.
	After []string
	// Overtaken marks an add-on that the network's add-on has moved ahead of. The network may need it, so it waits only for After.
	Overtaken bool
	// First marks the cloud controller's add-on and what it needs. They precede the bundled add-ons, and wait for no pod.
	First bool
	// SinceMinor is the first Kubernetes minor version that serves the add-on's kinds. Older clusters omit the add-on.
	SinceMinor int
}

// Of returns the add-ons that come with the bundle and that a spec asks for, for a cluster of so many hosts.
func Of(c *spec.Cluster, hosts int) ([]Addon, error) {
	a := c.Spec.Addons
	dns, err := coredns.Objects(c, hosts)
	if err != nil {
		return nil, err
	}
	out, err := runtimeClasses(c)
	if err != nil {
		return nil, err
	}
	if a.DNS.Server != "none" {
		out = append(out, Addon{Title: "cluster DNS", Images: []string{"coredns-image"}, Objects: dns})
	}
	if a.DNS.Cache == "node" {
		cache, err := coredns.Cache(c)
		if err != nil {
			return nil, err
		}
		out = append(out, Addon{Title: "DNS cache", Images: []string{"coredns-image"}, Objects: cache})
	}
	for _, b := range []struct {
		wanted bool
		addon  Addon
		files  []string
	}{
		{a.Metrics == "metrics-server", Addon{Title: "metrics-server", Images: []string{"metrics-server-image"}, Planes: true, Yields: true}, []string{"metrics-server.yaml"}},
		{a.Storage == "local-path", Addon{Title: "local-path storage", Images: []string{"local-path-image", "volume-directory-image"}}, []string{"local-path.yaml"}},
		{a.Ingress == "traefik", Addon{Title: "traefik", Images: []string{"traefik-image"}}, []string{"gateway-api.yaml.gz", "traefik.yaml"}},
	} {
		if !b.wanted {
			continue
		}
		if b.addon.Objects, err = embedded(b.files...); err != nil {
			return nil, err
		}
		out = append(out, b.addon)
	}
	loadBalancer, err := metalLB(a)
	if err != nil {
		return nil, err
	}
	storage, err := cloudStorage(c)
	if err != nil {
		return nil, err
	}
	out = slices.Concat(out, loadBalancer, storage)
	return out, errors.Join(balanced(c, out), scrapeExternalIPs(c, out), applyPodSettings(c, out))
}

// balanced gives the ingress Service the type LoadBalancer if MetalLB or a cloud controller implements it.
func balanced(c *spec.Cluster, addons []Addon) error {
	if !c.Spec.Provider.CloudControlled() && c.Spec.Addons.LoadBalancer == nil {
		return nil
	}
	for _, a := range addons {
		for i, o := range a.Objects {
			if o.Key().Name != "Service/kube-system/traefik" {
				continue
			}
			fields := o.(resource.Manifest).Object.DeepCopy().Object
			fields["spec"].(map[string]any)["type"] = "LoadBalancer"
			if c.Spec.Addons.LoadBalancer != nil { // keeps client IPs, and sends no request to the pod of a failed node
				fields["spec"].(map[string]any)["externalTrafficPolicy"] = "Local"
			}
			if c.Spec.Network.IsDualStack() { // MetalLB assigns an address of each family that its pool has
				fields["spec"].(map[string]any)["ipFamilyPolicy"] = "PreferDualStack"
			}
			m, err := resource.ManifestOf(fields)
			if err != nil {
				return err
			}
			a.Objects[i] = m
		}
	}
	return nil
}

// OfVolumes returns the objects that make volumes and delete them, by the names that their keys have.
func OfVolumes() (map[string]bool, error) {
	objects, err := embedded("local-path.yaml")
	out := map[string]bool{}
	for _, o := range objects {
		out[o.Key().Name] = true
	}
	return out, err
}

//go:embed *.yaml *.yaml.gz
var manifests embed.FS

// embedded returns the objects of files beside this one.
func embedded(names ...string) ([]resource.Resource, error) {
	var out []resource.Resource
	for _, name := range names {
		text, err := read(name)
		if err != nil {
			return nil, err
		}
		objects, err := source.Objects(name, text)
		if err != nil {
			return nil, err
		}
		out = append(out, objects...)
	}
	return out, nil
}

// read returns the text of a file that may be compressed.
func read(name string) ([]byte, error) {
	f, err := manifests.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !strings.HasSuffix(name, ".gz") {
		return io.ReadAll(f)
	}
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return io.ReadAll(z)
}
