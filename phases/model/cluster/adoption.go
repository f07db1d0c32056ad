package cluster

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// AdoptionStep is what a run does with a cluster that comes from kubeadm.
type AdoptionStep uint8

// Values of AdoptionStep. The zero value is any other run.
const (
	Convert AdoptionStep = iota + 1
	RollBack
	Finalize
)

// Import is what the first run of an adoption takes from the running cluster.
type Import struct {
	Keys          pki.Imported
	EtcdClusterID string // empty with an external etcd
	Record        state.Adoption
}

// Adopted returns the identity of a new state for a cluster that already runs.
func (i Import) Adopted(id state.Identity) state.Identity {
	id.EtcdClusterID, id.EtcdRan, id.Adoption = i.EtcdClusterID, true, &i.Record
	id.Format = release.AdoptedFormat()
	return id
}

// Reversible reports whether the cluster must stay able to return to kubeadm during and after this run.
func (c *Model) Reversible() bool {
	return c.Adoption != nil && c.Adoption.Stage != state.Finalizing && c.AdoptionStep != Finalize
}

// StartsAdoption reports whether the run converts a cluster in which no host has been changed yet.
func (c *Model) StartsAdoption() bool {
	return c.AdoptionStep == Convert && !slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool {
		return c.Facts[resource.Record{Host: h.Name}.Key()].Exists
	})
}

// FinalizesAdoption reports whether the run is the first one that finalizes an adoption.
func (c *Model) FinalizesAdoption() bool {
	return c.AdoptionStep == Finalize && c.Adoption != nil && c.Adoption.Stage != state.Finalizing
}

// NextAdoption returns the record that a run stores before it changes a host.
func (c *Model) NextAdoption() *state.Adoption {
	switch {
	case c.Adoption == nil:
		return nil
	case c.AdoptionStep == RollBack:
		return c.Adoption.At(state.RollingBack)
	case c.AdoptionStep == Finalize:
		return c.Adoption.At(state.Finalizing)
	case c.AdoptionStep == Convert && c.Adoption.Stage == state.RollingBack:
		return c.Adoption.At(state.Converting)
	}
	return c.Adoption
}

// KubeadmUnits returns the units whose facts tell what kubeadm still runs. It is empty unless an adoption is open.
func KubeadmUnits(c *Model) (out []resource.Resource) {
	if !c.Reversible() {
		return nil
	}
	for _, h := range c.Inventory.Nodes() {
		for _, name := range c.kubeadmComponents(h) {
			out = append(out, resource.Unit{Host: h.Name, Name: name + ".service", Manifest: adoption.Manifest(name)})
		}
	}
	return out
}

func (c *Model) kubeadmComponents(h inventory.Host) []string {
	return slices.DeleteFunc(append(adoption.StaticPods(), "kubelet"), func(name string) bool {
		return name == "etcd" && !c.Inventory.RunsEtcd(h) || name != "kubelet" && h.Role != inventory.ControlPlane
	})
}

// countKubeadm adds kubeadm's components to those that run. The adoption has checked that their versions fit the spec.
func (c *Model) countKubeadm(seen Snapshot) {
	for _, r := range KubeadmUnits(c) {
		key := r.Key()
		name, fact := strings.TrimSuffix(key.Name, ".service"), seen.Facts[key]
		if !fact.Active || fact.Digest != resource.StaticPod && fact.Digest != resource.OtherProgram {
			continue
		}
		if c.AdoptionStep == Convert && podIsDown(name, seen.Reports[key.Host]) {
			continue
		}
		running := map[string]string{name: c.Release.Kubernetes} // The host's map belongs to the snapshot.
		if name == "etcd" {
			running[name] = c.Release.Version(name)
		}
		maps.Copy(running, c.Running[key.Host])
		c.Running[key.Host] = running
	}
}

// podIsDown reports whether a static pod does not listen on a host that an earlier run has changed.
func podIsDown(component string, r observe.Report) bool {
	port, isPod := map[string]uint16{
		spec.EtcdMember: components.EtcdPeerPort, spec.APIServer: components.APIServerPort,
		spec.ControllerManager: components.ControllerManagerPort, spec.Scheduler: components.SchedulerPort,
	}[component]
	return isPod && len(r.Recorded) > 0 && len(r.Listening) > 0 && !slices.ContainsFunc(r.Listening, func(a netip.AddrPort) bool { return a.Port() == port })
}

// Handbacks returns the resources that give the named components back to kubeadm, on every host in the run's scope.
func (c *Model) Handbacks(names ...string) (out []resource.Resource, err error) {
	for _, h := range c.InScope(c.Inventory.Nodes()) {
		for _, name := range names {
			if !slices.Contains(c.kubeadmComponents(h), name) {
				continue
			}
			rs, err := c.onHost(h, []string{name}, Everything)
			if err != nil {
				return nil, err
			}
			back := adoption.Handback(h.Name, name, rs)
			for _, d := range c.Adoption.Host(h.Name).Directories { // Earlier releases recorded only the outer directory.
				if d.Path == components.EtcdDataDir || d.Path == components.EtcdMemberDir {
					back.DataOwner = d.Owner
				}
			}
			out = append(out, back)
		}
	}
	return out, nil
}
