package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components/hostconfig"
	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Compare checks a user's spec and its hosts against the running cluster. A contradiction is an error. Any other
// difference from the imported spec is a warning, because the adoption applies it.
func (r Result) Compare(c *spec.Cluster, hosts inventory.Inventory) []finding.Finding {
	if r.spec == nil {
		return nil // The translation has reported why.
	}
	t := &translation{}
	running, wanted := cluster.AdoptionSettings(r.spec), cluster.AdoptionSettings(c)
	if r.guessedPodCIDR {
		running["network.podCIDR"] = wanted["network.podCIDR"]
	}
	if r.externalCloud {
		running["provider.ssh.cloudController"] = "set"
	}
	for _, field := range differences(running, wanted) {
		t.block(nil, contradicts, "spec.%s is %s, but the cluster needs %s", field, orUnset(wanted[field]), orUnset(running[field]))
	}
	for _, name := range r.spec.Spec.ControlPlane.CertSANs {
		if !slices.Contains(c.Spec.ControlPlane.CertSANs, name) {
			t.block(nil, contradicts, "spec.controlPlane.certSANs lacks %s, which the API servers' certificates have", name)
		}
	}
	imported := specHosts(r.spec)
	for _, h := range hosts.Hosts {
		if live, ok := imported[h.Name]; !ok {
			t.block(nil, contradicts, "the spec has host %s, which is not a node of the cluster", h.Name)
		} else {
			t.compareHost(c, h, r.spec, live)
		}
	}
	t.changes("spec.", behavior(r.spec), behavior(c))
	return t.Findings
}

const contradicts remedy.Text = "make the spec match the running cluster; you can change it after the adoption is finalized"

func orUnset(value string) string { return cmp.Or(value, "unset") }

// importedHost is a host of the imported spec.
type importedHost struct {
	inventory.Host
	addresses string
}

func specHosts(c *spec.Cluster) map[string]importedHost {
	out := map[string]importedHost{}
	add := func(hosts []spec.Host, role inventory.Role, pool string) {
		for _, h := range hosts {
			out[h.Name] = importedHost{inventory.Host{Name: h.Name, Role: role, Pool: pool}, cmp.Or(h.PrivateAddress, h.Address)}
		}
	}
	add(c.Spec.ControlPlane.Hosts, inventory.ControlPlane, "")
	for _, pool := range c.Spec.Workers {
		add(pool.Hosts, inventory.Worker, pool.Name)
	}
	return out
}

func (t *translation) compareHost(c *spec.Cluster, h inventory.Host, imported *spec.Cluster, live importedHost) {
	if h.Role != live.Role || h.AddressList() != live.addresses {
		t.block(nil, contradicts, "the spec has %s as %s at %s, but it is %s at %s", h.Name, h.Role, h.AddressList(), live.Role, live.addresses)
		return
	}
	wanted, running := hostconfig.Layers(c, h), hostconfig.Layers(imported, live.Host)
	for _, pod := range running.StaticPods() {
		if !slices.ContainsFunc(wanted.StaticPods(), func(own spec.Setting[spec.Fragment]) bool { return own.Name == pod.Name }) {
			t.block(nil, contradicts, "the spec lacks the static pod %s, which runs on %s", pod.Name, h.Name)
		}
	}
	if len(running.ContainerdDropIns()) > 0 && len(wanted.ContainerdDropIns()) == 0 {
		t.warn(nil, intended, "the spec lacks the containerd settings of %s", h.Name)
	}
	merged := func(layers spec.KubeletLayers) map[string]string {
		out := map[string]string{}
		for _, layer := range layers {
			maps.Copy(out, flatten(map[string]map[string]any{"kubeletConfig": layer}))
		}
		return out
	}
	group := "control-plane hosts: "
	if h.Pool != "" {
		group = fmt.Sprintf("pool %s: ", h.Pool)
	}
	t.changes(group, merged(imported.KubeletLayers(live.Pool)), merged(c.KubeletLayers(h.Pool)))
}

const intended remedy.Text = "if that is not intended, restore the setting that \"spec import\" writes"

func (t *translation) changes(prefix string, running, wanted map[string]string) {
	for _, field := range differences(running, wanted) {
		t.warn(nil, intended, "the adoption changes %s%s from %s to %s", prefix, field, orUnset(running[field]), orUnset(wanted[field]))
	}
}

// behavior returns the cluster-wide settings that an adoption may change. Of a file, only its presence counts.
func behavior(c *spec.Cluster) map[string]string {
	s := c.Spec
	s.Kubernetes.KubeletConfig = nil
	out := flatten(spec.Spec{
		Kubernetes: s.Kubernetes, Authentication: s.Authentication, Etcd: spec.Etcd{Args: s.Etcd.Args},
		ControlPlane: spec.ControlPlane{Schedulable: s.ControlPlane.Schedulable, ExposeMetrics: s.ControlPlane.ExposeMetrics},
		Host:         spec.HostSettings{Swap: s.Host.Swap, Firewalld: s.Host.Firewalld},
	})
	var issuers []string
	for _, jwt := range s.Authentication.JWT {
		issuers = append(issuers, jwt.Issuer.URL)
	}
	out["authentication.jwt"] = strings.Join(issuers, ",")
	for field := range out {
		if strings.HasSuffix(field, "Path") {
			out[field] = "set"
		}
	}
	for field := range cluster.AdoptionSettings(c) {
		maps.DeleteFunc(out, func(key, _ string) bool { return key == field || strings.HasPrefix(key, field+".") })
	}
	return out
}
