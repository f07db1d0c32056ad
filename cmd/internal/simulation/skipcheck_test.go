package simulation

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
)

func TestSkipCheckAppliesToOneRunAndOneHost(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.more = "network: {kubeProxy: ipvs}," // The recorded kernel lacks IPVS.
		s.layOut("cp-1 w-1")
		s.exits(3, "up --yes --skip-check identity")
		s.exits(1, "up --yes --skip-check ipvs:cp-1")
		s.exits(0, "up --yes --skip-check ipvs:cp-1 --skip-check ipvs:w-1")
		s.exits(1, "plan")

		s.more += "host: {ignorePreflight: [\"ipvs:w-1\"]},"
		s.layOut("cp-1 w-1")
		s.exits(1, "plan")
		s.exits(0, "plan --skip-check ipvs:cp-1")
		s.exits(0, "etcd restore --from latest --yes --skip-check ipvs")
	})
}

func TestKnownWarningCanBeAccepted(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.SetConditions(world.Conditions{NoUpstreamDNS: true})
		s.layOut("cp-1")
		warnings := func(r history.Result) int { return strings.Count(r.Stdout+r.Stderr, "warning") }
		before := warnings(s.exits(0, "up --yes"))
		s.more = "host: {ignorePreflight: [outside-names]},"
		s.layOut("cp-1 w-1")
		if r := s.exits(0, "up --yes"); warnings(r) >= before {
			t.Errorf("the first run had %d warnings, and this one has as many:\n%s", before, tail(r))
		}
		s.exits(0, "doctor -o json", `"outside-names"`)
	})
}

func TestSkipCheckNamesOneWorkload(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "upgradePolicy: {workloadTimeout: 20s},"
		s.reach("cp-1 w-1 w-2")
		must(t, history.Deploy(t.Context(), s.api("cp-1"), "default", "web", 1))
		must(t, s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Delete(t.Context(), "web", metav1.DeleteOptions{}))
		s.Pass(10 * time.Second)
		pods, err := s.api("cp-1").CoreV1().Pods("default").List(t.Context(), metav1.ListOptions{})
		must(t, err)
		s.FailPods("w-1", true)
		s.FailPods("w-2", true)
		reboot := "reboot SPEC " + pods.Items[0].Spec.NodeName + " --yes --skip-check workloads:default/"
		s.exits(1, reboot+"other", "default/web")
		if r := s.run(reboot+"web", nil); len(s.tenantPods()) != 1 || s.tenantPods()[0] == pods.Items[0].Name {
			t.Errorf("the pods are %q:\n%s", s.tenantPods(), tail(r))
		}
	})
}

func TestNoCertificateIsIssuedByAWrongClock(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 cp-2 cp-3")
		s.Inflict(history.PowerOff, "cp-3")
		s.OperatorAhead = 2 * time.Hour
		if r := s.exits(1, "kubeconfig --user jo", "--skip-check clock"); r.Stdout != "" {
			t.Error("a kubeconfig was printed")
		}
		s.exits(1, "certs rotate --yes", "--skip-check clock")
		s.exits(0, "kubeconfig") // Its certificate is stored.
		s.exits(0, "kubeconfig --user jo --skip-check clock")
		s.exits(4, "status -o json", `"clock"`)
		s.SetConditions(world.Conditions{NoSnapshots: true})
		if r := s.run("etcd backup", nil); r.Code == 0 || !strings.Contains(r.Stderr, "clock") {
			t.Errorf("exit code %d:\n%s", r.Code, tail(r))
		}

		s.OperatorAhead = -20 * time.Minute
		s.exits(0, "kubeconfig --user jo --ttl 8h")
		s.exits(1, "kubeconfig --user jo --ttl 15m")
		s.Inflict(history.PowerOff, "cp-1")
		s.Inflict(history.PowerOff, "cp-2")
		s.exits(0, "kubeconfig --user jo --ttl 15m")
	})
}
