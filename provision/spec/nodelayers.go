package spec

import (
	"fmt"
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// NodeLayers returns the settings that the spec has for one node only.
func (c *Cluster) NodeLayers(name string) HostLayers {
	return c.nodeLayers(func(h Host) bool { return h.Name == name })
}

func (c *Cluster) nodeLayers(selected func(Host) bool) (out HostLayers) {
	add := func(hosts []Host, group *field.Path) {
		for i, h := range hosts {
			if len(h.StaticPods) > 0 && selected(h) {
				out = append(out, HostLayer{HostConfig{StaticPods: h.StaticPods}, group.Child("hosts").Index(i)})
			}
		}
	}
	add(c.Spec.ControlPlane.Hosts, at("controlPlane"))
	for i, pool := range c.Spec.Workers {
		add(pool.Hosts, at("workers").Index(i))
	}
	return out
}

// plainDir matches the clean absolute paths that units and scripts can use without quoting.
var plainDir = regexp.MustCompile(`^(/\.?[\w-][\w.-]*)+$`)

// checkNodeSettings checks the fields of single hosts that configure their kubelets.
func (v *validator) checkNodeSettings() {
	for h, path := range v.c.hosts() {
		if h.KubeletDir != "" && !plainDir.MatchString(h.KubeletDir) {
			v.add(path.Child("kubeletDir"), fmt.Sprintf("must be an absolute path of letters, digits, dots, dashes and underscores, without a trailing slash, got %q", h.KubeletDir), nil)
		}
	}
	for i, h := range v.c.Spec.Etcd.Hosts {
		path := at("etcd", "hosts").Index(i)
		if len(h.StaticPods) > 0 {
			v.add(path.Child("staticPods"), "cannot run on a dedicated etcd host, which has no kubelet", nil)
		}
		if h.KubeletDir != "" {
			v.add(path.Child("kubeletDir"), "cannot be set on a dedicated etcd host, which has no kubelet", nil)
		}
	}
}
