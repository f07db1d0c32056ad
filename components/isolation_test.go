package components_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/autoscaler"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/balancer"
	"clusterctl/components/kubernetes"
	"clusterctl/components/policies"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

var format7 = createdWith(release.Format7)

// createdWith returns the record of a cluster that an earlier release created, before a run has applied its pending defaults.
func createdWith(format int) release.Format {
	return release.Stored{Format: release.Format{Version: format, Created: format}}.Migrated().Format
}

func TestAutoscalerKeepsWhatItsVersionAndPowerCommandsNeed(t *testing.T) {
	for _, c := range []struct{ example, version, want, file string }{
		{"local", "v1.2.0", "CapabilityBoundingSet=\n", "/etc/kubernetes/autoscaler.json"},
		{"local", "v1.1.0", "CapabilityBoundingSet=CAP_SYS_PTRACE\n", "/etc/kubernetes/pki/autoscaler-client.pem"},
		{"commands", "v1.2.0", "CapabilityBoundingSet=~CAP_SYS_ADMIN CAP_DAC_READ_SEARCH CAP_SYS_PTRACE\n", "/etc/kubernetes/bmc-password"},
	} {
		v := plain()
		n := nodes(t, v)[0]
		pool := &n.Spec.Spec.Workers[0]
		pool.Autoscaling = &spec.Autoscaling{Max: len(pool.Hosts)}
		if c.example == "commands" {
			pool.Hosts[0].Power = &spec.Power{Start: []string{"ipmitool", "-f/etc/kubernetes/bmc-password"}}
		}
		n = nodesOf(t, n.Spec, n.Inventory, v.facts)[0]
		n.Format, n.Binaries[scaling.Name] = format7, components.Binary{Version: c.version}
		all, err := autoscaler.Component{}.Resources(n)
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, r := range all {
			if f, ok := r.(resource.File); ok && strings.HasPrefix(f.Path, components.UnitDir) {
				text += string(f.Content)
			}
		}
		if !strings.Contains(text, c.want) || !strings.Contains(text, "PathChanged="+c.file+"\n") || strings.Contains(text, "ProtectHome") == (c.example == "commands") {
			t.Errorf("%s %s: want %q and the file %s:\n%s", c.example, c.version, c.want, c.file, text)
		}
	}
}

func TestIssuersCannotClaimKubeadmGroupsUnlessPending(t *testing.T) {
	n := nodes(t, plain())[0]
	n.Spec.Spec.Authentication.JWT = []spec.JWT{{}}
	for format, want := range map[release.Format]bool{release.NewFormat(): true, format7: false} {
		n.Format = format
		config, err := kubernetes.Authentication(n)
		if err != nil {
			t.Fatal(err)
		}
		var rules []string
		for _, r := range config.JWT[0].UserValidationRules {
			rules = append(rules, r.Expression)
		}
		if slices.Contains(rules, "!user.groups.exists(group, group.startsWith('kubeadm:'))") != want {
			t.Errorf("format %d has the rules %q", format.Created, rules)
		}
	}
}

func TestHostProgramsAreIsolatedUnlessPending(t *testing.T) {
	n := nodes(t, plain())[0]
	for format, want := range map[release.Format]int{release.NewFormat(): 2, format7: 0} {
		for _, c := range []components.Component{balancer.Component{}, policies.Component{}} {
			n.Format = format
			all, err := c.Resources(n)
			if err != nil {
				t.Fatal(err)
			}
			views := slices.DeleteFunc(all, func(r resource.Resource) bool {
				return !slices.Contains(components.ViewUnitPaths(c.Name()), r.Key().Name)
			})
			if len(views) != want {
				t.Errorf("in format %d, %s has %d units that copy its files, want %d", format.Created, c.Name(), len(views), want)
			}
		}
	}
}
