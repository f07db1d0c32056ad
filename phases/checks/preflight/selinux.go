package preflight

import (
	"clusterctl/components"
	"clusterctl/components/selinux"
	"clusterctl/provision/remedy"
)

// enforcingSELinux checks that the cluster's policy module can be loaded. Without it, the binaries have a type from which
// systemd starts no service. Components that already run may have been started before SELinux was enforced.
func enforcingSELinux(m machine) []Finding {
	var found []Finding
	switch facts := m.report.Facts(); {
	case !m.report.SELinux:
		return nil
	case !selinux.Managed(m.spec().Host, m.in.Format):
		found = failure(remedy.Do("set spec.host.selinux: manage, or make SELinux permissive on the host"),
			"SELinux is enforcing, and its policy prevents systemd from running binaries in %s", components.InstallDir)
	case !facts.SELinuxTools:
		found = failure(m.install("semodule"), "SELinux is enforcing, and the host lacks semodule or restorecon")
	case m.node() && !facts.ContainerPolicy:
		found = failure(installContainerPolicy(m), "SELinux is enforcing, and its policy has no module for containers")
	default:
		return nil
	}
	if len(m.report.Running) > 0 {
		found[0].Severity = SeverityWarning
	}
	return found
}

func installContainerPolicy(m machine) remedy.Steps {
	if m.like("debian") {
		return remedy.Do("install the package selinux-policy-default on the host, and enable its modules container and docker")
	}
	return remedy.Do("install the package container-selinux on the host")
}
