package components

import (
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/components/resource"
)

// ViewsDir has a directory for each isolated service, with copies of its files.
const ViewsDir = "/run/clusterctl-views"

// Isolation gives a service its own /etc/kubernetes, which has only the files that the service reads.
//
// These are copies, which a path unit keeps current. A bind mount of each file would keep showing the old content after
// a renewal, because files are replaced by a rename.
type Isolation struct {
	Reads        []resource.Resource // only the files below /etc/kubernetes matter
	Files        []string            // further files, which may be missing
	Capabilities string              // the bounding set, as systemd.exec(5) spells it
	Shown        []string            // directories in hidden trees that it reads; they are created if missing
	Stores       []string            // directories in hidden trees that it writes to; they are created if missing
	Writable     []string            // paths that it writes to
	// Open leaves the rest of the host visible and writable, for a service that runs the operator's commands.
	Open bool
}

// hiddenTrees hold the data, keys and control sockets of other programs. shownPaths are the exceptions.
var (
	hiddenTrees = []string{"/etc/ssh", "/run/containerd", "/run/dbus", "/run/systemd", "/run/udev", "/var/lib", "/var/log"}
	shownPaths  = []string{"/run/systemd/notify", "/run/systemd/resolve", "/var/lib/ca-certificates"}
)

// ViewUnitPaths returns the files of the units that copy the files of an isolated service.
func ViewUnitPaths(service string) []string {
	return []string{UnitDir + "/" + service + "-view.service", UnitDir + "/" + service + "-view.path"}
}

// Isolated returns the service with an Isolation, and two unit files that must be among its inputs.
// It changes nothing on a host with SELinux, whose policy may forbid systemd these mounts.
func (s Service) Isolated(n Node, i Isolation) (Service, []resource.Resource) {
	if n.Facts.SELinuxTools {
		return s, nil
	}
	files := slices.Clone(i.Files)
	for _, r := range i.Reads {
		files = append(files, r.Key().Name)
	}
	files = slices.DeleteFunc(files, func(path string) bool { return !strings.HasPrefix(path, KubernetesDir+"/") })
	files = slices.Compact(slices.Sorted(slices.Values(files)))

	view := ViewsDir + "/" + s.Name
	s.Wants = append(slices.Clone(s.Wants), s.Name+"-view.service", s.Name+"-view.path")
	s.After = append(slices.Clone(s.After), s.Name+"-view.service")
	s.Hidden = append([]string{EtcdDataDir}, strings.Fields(n.Host.CustomKubeletDir)...)
	s.settings = []string{"CapabilityBoundingSet=" + i.Capabilities, "BindReadOnlyPaths=" + view + KubernetesDir + ":" + KubernetesDir, "TemporaryFileSystem=" + ViewsDir + ":ro"}
	if !i.Open {
		s.settings = append(s.settings, "ProtectSystem=strict", "ProtectHome=tmpfs", "ProtectKernelTunables=yes", "PrivateDevices=yes",
			"TemporaryFileSystem="+strings.Join(hiddenTrees, ":ro ")+":ro",
			"BindReadOnlyPaths="+s.Args[0]+" -"+strings.Join(slices.Concat(shownPaths, i.Shown), " -")) // A link can lead from /opt into a hidden tree.
		for _, path := range i.Stores {
			s.settings = append(s.settings, "BindPaths=-"+path)
		}
		for _, path := range i.Writable {
			s.settings = append(s.settings, "ReadWritePaths="+path)
		}
	}

	about := "[Unit]\nDescription=Copies of the files of " + s.Name + "\nStartLimitIntervalSec=0\n"
	copier := about + "\n[Service]\nType=oneshot\nUMask=0077\nExecStart=mkdir -p " + strings.Join(slices.Concat([]string{view + KubernetesDir}, i.Shown, i.Stores), " ") +
		"\nExecStart=-" + CommandLine(append([]string{"cp", "--parents", "--dereference", "--remove-destination", "--target-directory=" + view}, files...)) + "\n"
	watcher := about + "PartOf=" + s.Name + ".service\n\n[Path]\n"
	for _, path := range files {
		watcher += "PathChanged=" + EscapeUnit(path) + "\n"
	}
	paths := ViewUnitPaths(s.Name)
	return s, []resource.Resource{Public(n.Host.Name, paths[0], []byte(copier)), Public(n.Host.Name, paths[1], []byte(watcher))}
}

// IsolatedResources is Resources for a service that reads i.Reads at its start, and runs isolated.
func (s Service) IsolatedResources(n Node, i Isolation) ([]resource.Resource, error) {
	var view []resource.Resource
	if !n.Format.Lacks(release.Isolation) {
		s, view = s.Isolated(n, i)
	}
	unit, err := s.Resources(n.Host.Name, slices.Concat(i.Reads, view)...)
	return append(view, unit...), err
}
