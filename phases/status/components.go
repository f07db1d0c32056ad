package status

import (
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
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
		versions[h.Name], emulating[h.Name] = running(h.answer)
	}
	wanted := c.Release
	var err error
	if wanted.Former, err = cluster.Former(c.Desired, versions, emulating); err != nil {
		note(faultf("", "%v", err))
	}
	s.Former = wanted.FormerVersion()
	wanted = runningPatches(wanted, s.Hosts)
	for i, h := range s.Hosts {
		s.Hosts[i].Components = componentVersions(h.answer, wanted)
	}
}

// running reads the script's answer: by unit the version that runs, and the minor version that it
// emulates.
func running(text string) (versions, emulating map[string]string) {
	versions, emulating = map[string]string{}, map[string]string{}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		p := strings.Split(strings.Trim(f[2], "/"), "/")
		switch {
		case f[0] == "running" && len(p) == 5: // opt/clusterctl/etcd/v3.7.4/etcd
			versions[f[1]] = p[3]
		case f[0] == "emulating":
			emulating[f[1]] = f[2]
		}
	}
	return versions, emulating
}

// componentVersions reads the script's answer.
func componentVersions(text string, r release.Release) []Component {
	disk := map[string][]string{} // versions by project
	_, emulating := running(text)
	var out []Component
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 0 {
			continue
		}
		p := strings.Split(strings.Trim(f[len(f)-1], "/"), "/")
		switch {
		case len(f) == 2 && f[0] == "disk" && len(p) == 4: // opt/clusterctl/etcd/v3.7.4
			disk[p[2]] = append(disk[p[2]], p[3])
		case len(f) == 3 && f[0] == "running" && len(p) == 5: // opt/clusterctl/etcd/v3.7.4/etcd
			out = append(out, Component{Name: f[1], Running: release.As(p[3], emulating[f[1]]), Wanted: r.Wanted(f[1], p[2]), OnDisk: p[2]})
		}
	}
	for i, c := range out {
		out[i].OnDisk = list(slices.Clone(disk[c.OnDisk]))
	}
	return out
}
