// Package selinux is the policy module that labels the cluster's files on hosts with SELinux.
package selinux

import (
	_ "embed"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

//go:embed clusterctl.cil
var module []byte

// Managed reports whether up configures SELinux on the hosts that have it. Labels would confine the running pods of an
// older cluster, so it must opt in.
func Managed(s spec.HostSettings, f release.Format) bool {
	return s.SELinux == "manage" || s.SELinux == "" && !f.Lacks(release.SELinux)
}

// Labels reports whether a host gets the module.
func Labels(n components.Node) bool {
	return n.Facts.SELinuxTools && Managed(n.Spec.Spec.Host, n.Format)
}

// ConfinesPods reports whether a host's container runtime gives each pod its own categories.
func ConfinesPods(n components.Node) bool { return Labels(n) && n.Facts.ContainerPolicy }

// Module returns the source of the module.
func Module(host string) resource.File {
	return components.Public(host, "/etc/selinux/clusterctl.cil", module)
}
