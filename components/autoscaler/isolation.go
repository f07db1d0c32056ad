package autoscaler

import (
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components"
	"clusterctl/components/hostconfig"
	"clusterctl/components/resource"
)

// isolation returns what a version of the autoscaler needs of its host.
func isolation(n components.Node, binaryVersion string, reads []resource.Resource) components.Isolation {
	i := components.Isolation{Reads: reads}
	if n.Spec.Spec.Provider.VSphere != nil {
		i.Files = []string{passwordPath}
	}
	for _, h := range n.Spec.AutoscaledHosts() {
		for _, arg := range slices.Concat(h.Power.Start, h.Power.Stop) {
			i.Open = true
			if at := strings.Index(arg, components.KubernetesDir+"/"); at >= 0 {
				i.Files = append(i.Files, strings.Trim(strings.Fields(arg[at:])[0], `"';)`))
			}
		}
	}
	denied := "~CAP_SYS_ADMIN CAP_DAC_READ_SEARCH"
	// Earlier versions detect the cluster lock by the open files of its holder.
	if v, err := version.NewSemver(binaryVersion); err != nil || v.LessThan(version.Must(version.NewSemver("v1.2.0"))) {
		i.Capabilities = "CAP_SYS_PTRACE"
	} else {
		denied += " CAP_SYS_PTRACE"
	}
	if i.Open {
		i.Capabilities = denied
		for _, f := range hostconfig.Layers(n.Spec, n.Host).Files() {
			i.Files = append(i.Files, f.Value.Path)
		}
	}
	return i
}
