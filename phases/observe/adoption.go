package observe

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
)

// adoptionRequest returns the probe's lines for a resource of a rollback to kubeadm, or "" for any other resource.
func adoptionRequest(want resource.Resource) string {
	var b strings.Builder
	switch r := want.(type) {
	case resource.Handback:
		fmt.Fprintf(&b, "unit\t%s\n", r.Unit)
		if r.Manifest != "" {
			fmt.Fprintf(&b, "path\t%s\n", r.Manifest)
		}
		for _, path := range r.Paths {
			fmt.Fprintf(&b, "file\t%s\nfile\t%s\n", path, resource.ForeignDir+path)
		}
	case resource.Uninstall:
		fmt.Fprintf(&b, "tree\t%s/\n", components.StampDir)
	}
	return b.String()
}

// handback is as wanted if kubeadm's component is in place with its own files. Active means that the step interrupts it.
func (r raw) handback(want resource.Handback) resource.Fact {
	unit := r.units[want.Unit]
	active := unit["ActiveState"] == "active"
	ours := strings.HasPrefix(r.commandLine(unit)[0], components.InstallDir+"/")
	inPlace := active
	if want.Manifest != "" {
		inPlace = r.has(want.Manifest)
	}
	changed := slices.ContainsFunc(want.Paths, func(path string) bool {
		return slices.Contains(r.files[resource.RecordPath], path) && r.sums[path] != r.sums[resource.ForeignDir+path]
	})
	if inPlace && !ours && !changed {
		return resource.Fact{Exists: true, Digest: want.Digest()}
	}
	return resource.Fact{Exists: true, Active: active}
}

func (r raw) uninstall() resource.Fact {
	if slices.Contains(r.sections["tree"], components.StampDir+"/") {
		return resource.Present("kubeadm does not need them")
	}
	return resource.Gone()
}
