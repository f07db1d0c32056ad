package kubeadm

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Compare checks the fields of a user's spec that Differences cannot see. A contradiction is an error. Any other
// difference from the imported spec is a warning, because the adoption applies it.
func (r Result) Compare(c *spec.Cluster, hosts inventory.Inventory, texts components.Texts) []finding.Finding {
	if r.spec == nil {
		return nil // The translation has reported why.
	}
	t := &translation{cluster: r.read}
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
	t.checkNodeRanges(c.Spec.Network)
	imported := specInventory(r.spec)
	for _, h := range hosts.Hosts {
		if live, ok := imported.Get(h.Name); !ok {
			t.block(nil, contradicts, "the spec has host %s, which is not a node of the cluster", h.Name)
		} else if h.Role != live.Role || h.AddressList() != live.AddressList() {
			t.block(nil, contradicts, "the spec has %s as %s at %s, but it is %s at %s", h.Name, h.Role, h.AddressList(), live.Role, live.AddressList())
		}
	}
	before, after := behavior(r.spec, func(path string) []byte { return r.Files[path] }), behavior(c, texts.File)
	for _, field := range differences(before, after) {
		if strings.HasPrefix(before[field], hiddenPrefix) || strings.HasPrefix(after[field], hiddenPrefix) {
			t.warn(nil, intended, "the adoption changes spec.%s", difference{" " + field, before[field], after[field]})
		} else {
			t.warn(nil, intended, "the adoption changes spec.%s from %s to %s", field, orUnset(before[field]), orUnset(after[field]))
		}
	}
	return t.Findings
}

var contradicts = remedy.Do("make the spec match the running cluster").Then("you can change it after the adoption is finalized")

func orUnset(value string) string { return cmp.Or(value, "unset") }

// specInventory returns the hosts of an imported spec, whose cluster addresses need no lookup.
func specInventory(c *spec.Cluster) inventory.Inventory {
	inv := inventory.Inventory{ExternalEtcd: c.Spec.Etcd.External != nil}
	add := func(hosts []spec.Host, role inventory.Role, pool spec.WorkerPool) {
		for _, h := range hosts {
			out := inventory.Host{Name: h.Name, Role: role, Pool: pool.Name, Address: h.ClusterAddress(), Secondary: h.SecondaryAddress(), Labels: map[string]string{}}
			out.SSH.Address, out.CustomKubeletDir = h.Address, h.KubeletDir
			maps.Copy(out.Labels, pool.Labels)
			maps.Copy(out.Labels, h.Labels)
			for _, taint := range pool.Taints {
				out.Taints = append(out.Taints, inventory.Taint(taint))
			}
			inv.Hosts = append(inv.Hosts, out)
		}
	}
	add(c.Spec.ControlPlane.Hosts, inventory.ControlPlane, spec.WorkerPool{})
	for _, pool := range c.Spec.Workers {
		add(pool.Hosts, inventory.Worker, pool)
	}
	return inv
}

var intended = remedy.Do("if that is not intended, restore the setting that \"spec import\" writes")

// behavior returns the cluster-wide settings that end up in files or objects instead of flags. A file counts by its content.
func behavior(c *spec.Cluster, read func(path string) []byte) map[string]string {
	s := c.Spec
	k := s.Kubernetes
	k.KubeletConfig, k.KubeletArgs, k.KubeProxyArgs, k.APIServerArgs, k.ControllerManagerArgs, k.SchedulerArgs = nil, nil, nil, nil, nil, nil
	out := flatten(spec.Spec{Kubernetes: k, Authentication: s.Authentication, Host: spec.HostSettings{Swap: s.Host.Swap, Firewalld: s.Host.Firewalld, UFW: s.Host.UFW, SELinux: s.Host.SELinux}})
	for field, value := range out {
		if strings.HasSuffix(field, "Path") {
			out[field] = hidden(string(read(value)))
		}
	}
	delete(out, "authentication.jwt")
	for _, jwt := range s.Authentication.JWT {
		jwt.Issuer.CAPath = string(read(jwt.Issuer.CAPath))
		out["authentication.jwt["+jwt.Issuer.URL+"]"] = hidden(fmt.Sprint(flatten(jwt)))
	}
	for field := range cluster.AdoptionSettings(c) {
		maps.DeleteFunc(out, func(key, _ string) bool { return key == field || strings.HasPrefix(key, field+".") })
	}
	return out
}
