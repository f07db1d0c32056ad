package status

import (
	"slices"
	"strings"

	"clusterctl/components/balancer"
	"clusterctl/components/release"
	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
	"clusterctl/phases/observe"
)

// Component is a program of ours that runs on a host.
type Component struct {
	Name    string // of its unit
	OnDisk  string // versions installed, oldest first
	Running string // as release.As writes it
	Wanted  string // the same, in the spec's release
}

// readComponents compares what runs with what is wanted, which depends on what runs everywhere: a
// control plane may emulate the version that the cluster comes from.
func (s *Status) readComponents(c *cluster.Model, note func(finding.Finding)) {
	versions, emulating := cluster.Versions{}, cluster.Versions{}
	for _, h := range s.Hosts {
		versions[h.Name], emulating[h.Name] = map[string]string{}, map[string]string{}
		running, _ := binaries(h.answer)
		for _, p := range running {
			if versions[h.Name][p.unit] = p.Version; p.Emulates != "" {
				emulating[h.Name][p.unit] = p.Emulates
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
	for i, h := range s.Hosts {
		s.Hosts[i].Components = componentVersions(h.answer, wanted)
	}
}

// unitProcess is the process of one unit.
type unitProcess struct {
	unit string
	observe.Process
}

// binaries returns the processes of a host, and its installed versions by project.
func binaries(answer string) (running []unitProcess, disk map[string][]string) {
	disk = map[string][]string{}
	for line := range strings.Lines(answer) {
		switch f := strings.Fields(line); {
		case len(f) == 2 && f[0] == "disk":
			if p, ours := observe.ParseProcess(f[1:]); ours {
				disk[p.Project] = append(disk[p.Project], p.Version)
			}
		case len(f) > 2 && f[0] == "running" && f[1] != balancer.EtcdName: // It changes its version with the API server.
			if p, ours := observe.ParseProcess(f[2:]); ours {
				running = append(running, unitProcess{f[1], p})
			}
		}
	}
	return running, disk
}

// versions returns the Kubernetes versions of a host.
func versions(answer string) (onDisk, running string) {
	processes, disk := binaries(answer)
	var run []string
	for _, p := range processes {
		if p.Project == "kubernetes" {
			run = append(run, p.Version)
		}
	}
	return list(disk["kubernetes"]), list(run)
}

func componentVersions(answer string, r release.Release) (out []Component) {
	running, disk := binaries(answer)
	for _, p := range running {
		out = append(out, Component{Name: p.unit, Running: release.As(p.Version, p.Emulates), Wanted: r.Wanted(p.unit, p.Project), OnDisk: list(slices.Clone(disk[p.Project]))})
	}
	return out
}
