package spec

import "k8s.io/apimachinery/pkg/util/validation/field"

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

func (v *validator) checkEtcdStaticPods() {
	for i, h := range v.c.Spec.Etcd.Hosts {
		if len(h.StaticPods) > 0 {
			v.add(at("etcd", "hosts").Index(i).Child("staticPods"), "cannot run on a dedicated etcd host, which has no kubelet", "")
		}
	}
}
