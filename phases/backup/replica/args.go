package replica

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/provision/spec"
)

// Args are the configurable flags of each component, by component and flag name.
type Args map[string]map[string]string

// SpecArgs returns the flags that a spec sets.
func SpecArgs(s *spec.Cluster) Args {
	return Args{spec.EtcdMember: s.Spec.Etcd.Args, spec.APIServer: s.Spec.Kubernetes.APIServerArgs, spec.ControllerManager: s.Spec.Kubernetes.ControllerManagerArgs}
}

// APIs returns only the flags that select the served APIs.
func (a Args) APIs() Args {
	server := maps.Clone(a[spec.APIServer])
	maps.DeleteFunc(server, func(name, _ string) bool { return name != "feature-gates" && name != "runtime-config" })
	return Args{spec.APIServer: server}
}

// ParseArgs returns the arguments of the form --name=value.
func ParseArgs(args []string) map[string]string {
	out := map[string]string{}
	for _, arg := range args {
		if name, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(name, "--") {
			out[name[2:]] = value
		}
	}
	return out
}

// override sets flags in an argument list.
func override(args []string, flags map[string]string) []string {
	for name := range flags {
		args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--"+name+"=") })
	}
	return append(args, components.Flags(flags, nil)...)
}
