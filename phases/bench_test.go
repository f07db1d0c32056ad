package phases_test

import (
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/model/plan"
)

// BenchmarkPlanThousandHosts is a plan of 1,000 SSH hosts from the spec's text on, with its PKI:
// all of a plan but asking the hosts. The target is 2 s.
func BenchmarkPlanThousandHosts(b *testing.B) {
	text := phasetest.SSHSpec("v1.37.4", 5, 995, "  network: {podCIDR: 100.64.0.0/10}\n")
	for b.Loop() {
		c := phasetest.ClusterOf(b, text, phasetest.NewSecrets(b))
		if n := len(phasetest.StepsOf(phasetest.PlanOf(b, c, phases.Up(), nil))); n < 50_000 {
			b.Fatalf("%d steps", n)
		}
	}
}

// BenchmarkPlanThousandHostsAgain is the same where everything is there already.
func BenchmarkPlanThousandHostsAgain(b *testing.B) {
	text := phasetest.SSHSpec("v1.37.4", 5, 995, "  network: {podCIDR: 100.64.0.0/10}\n")
	secrets := phasetest.NewSecrets(b)
	facts := resource.Facts{}
	for _, s := range phasetest.StepsOf(phasetest.PlanOf(b, phasetest.ClusterOf(b, text, secrets), phases.Up(), nil)) {
		facts[s.Key] = plan.Modelled(s)
	}
	for b.Loop() {
		if left := phasetest.StepsOf(phasetest.PlanOf(b, phasetest.ClusterOf(b, text, secrets), phases.Up(), facts)); len(left) != 0 {
			b.Fatalf("%d steps left", len(left))
		}
	}
}
