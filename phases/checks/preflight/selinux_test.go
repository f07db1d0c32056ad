package preflight

import (
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/inventory"
)

func TestSELinuxIsRefusedOnlyWithoutAContainerPolicy(t *testing.T) {
	enforcing := func(system string, parts ...string) func(*Input) {
		return func(in *Input) {
			in.Format = release.NewFormat()
			onW1(func(r *observe.Report) {
				r.SELinux, r.SELinuxParts, r.OS = true, parts, map[string]string{"ID": system}
			})(in)
		}
	}
	older := func(setting string) func(*Input) {
		return func(in *Input) {
			enforcing("debian", "tools", "containers")(in)
			in.Format, in.Spec.Spec.Host.SELinux = release.Format{Kept: release.SELinux}, setting
		}
	}
	runCases(t, []checkCase{
		{"with a policy", enforcing("debian", "tools", "containers"), nil},
		{"Debian without it", enforcing("debian", "tools"),
			w1Error("selinux", "install the package selinux-policy-default on the host, and enable its modules container and docker")},
		{"without the tools", enforcing("debian", "containers"), w1Error("selinux", "apt-get install policycoreutils")},
		{"an etcd host", func(in *Input) { enforcing("debian", "tools")(in); in.Inventory.Hosts[1].Role = inventory.Etcd }, nil},
		{"an older cluster", older(""), w1Error("selinux", "/opt/clusterctl", "set spec.host.selinux: manage, or make SELinux permissive on the host")},
		{"an older cluster opts in", older("manage"), nil},
		{"components already run", func(in *Input) {
			older("")(in)
			onW1(func(r *observe.Report) { r.Running = map[string]string{"kubelet": "v1.37.4"} })(in)
		}, w1Warning("selinux")},
	})
	if got := installContainerPolicy(machine{report: observe.Report{OS: map[string]string{"ID": "rhel"}}}); got.String() != "install the package container-selinux on the host" {
		t.Errorf("Red Hat's remedy is %q", got)
	}
}
