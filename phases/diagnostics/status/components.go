package status

import (
	"slices"

	"clusterctl/components/balancer"
	"clusterctl/components/release"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
)

// Component is a program of ours that runs on a host.
type Component struct {
	Name    string `json:"name"`    // of its unit
	OnDisk  string `json:"onDisk"`  // versions installed, oldest first
	Running string `json:"running"` // as release.As writes it
	Wanted  string `json:"wanted"`  // the same, in the spec's release
}

// readComponents compares what runs with what is wanted, which depends on what runs everywhere: a
// control plane may emulate the version that the cluster comes from.
func (s *Status) readComponents(c *cluster.Model, note func(finding.Finding)) {
	versions, emulating := cluster.Versions{}, cluster.Versions{}
	for _, h := range s.Hosts {
		versions[h.Name], emulating[h.Name] = map[string]string{}, map[string]string{}
		for _, p := range processes(h.vitals) {
			if versions[h.Name][p.Unit] = p.Version; p.Emulates != "" {
				emulating[h.Name][p.Unit] = p.Emulates
			}
		}
	}
	wanted := c.Release
	var err error
	if wanted.Former, err = cluster.Former(c.Desired, versions, emulating); err != nil {
		note(faultf("", "%v", err))
	}
	s.Former = wanted.FormerVersion()
	wanted = appliedVersions(wanted, c.Applied, s.Hosts)
	s.Warnings = append(s.Warnings, newerVersions(wanted, s.Hosts)...)
	desired := c.Desired
	desired.Release = wanted
	held := desired.HeldHosts()
	for i, h := range s.Hosts {
		s.Hosts[i].Components = componentVersions(h.vitals, wanted)
		for j, component := range s.Hosts[i].Components {
			if held[h.Name] != "" && cluster.FollowsPool(component.Name) {
				s.Hosts[i].Components[j].Wanted = held[h.Name]
			}
		}
	}
}

// processes omits the etcd balancer, which changes its version with the API server.
func processes(v observe.Vitals) []observe.UnitProcess {
	return slices.DeleteFunc(slices.Clone(v.Processes), func(p observe.UnitProcess) bool { return p.Unit == balancer.EtcdName })
}

// versions returns the Kubernetes versions of a host.
func versions(v observe.Vitals) (onDisk, running string) {
	var run []string
	for _, p := range processes(v) {
		if p.Project == "kubernetes" {
			run = append(run, p.Version)
		}
	}
	return list(slices.Clone(v.Installed["kubernetes"])), list(run)
}

func componentVersions(v observe.Vitals, r release.Release) (out []Component) {
	for _, p := range processes(v) {
		out = append(out, Component{Name: p.Unit, Running: release.As(p.Version, p.Emulates), Wanted: r.Wanted(p.Unit, p.Project), OnDisk: list(slices.Clone(v.Installed[p.Project]))})
	}
	return out
}
