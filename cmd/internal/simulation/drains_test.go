package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/e2e/history"
)

const compact = "cp-1 cp-2 cp-3"

// tenantPods returns the names of the pods in the default namespace.
func (s *site) tenantPods() (names []string) {
	pods, err := s.api("cp-1").CoreV1().Pods("default").List(s.t.Context(), metav1.ListOptions{})
	must(s.t, err)
	for _, p := range pods.Items {
		names = append(names, p.Name)
	}
	return names
}

func TestUpgradeDrainsControlPlanesThatRunWorkloads(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "upgradePolicy: {drainTimeout: 10s},"
		s.reach(compact)
		s.version = versions[1]
		s.layOut(compact)
		if r := s.exits(0, "plan"); strings.Contains(r.Stdout+r.Stderr, "drain") {
			t.Errorf("the bundled add-ons cause a drain:\n%s", r.Stdout)
		}

		must(t, history.Deploy(t.Context(), s.api("cp-1"), "default", "web", 2)) // One control plane has no such pod yet.
		s.Pass(10 * time.Second)
		before := s.tenantPods()
		s.exits(0, "upgrade plan", "cp-1, cp-2, cp-3 will be drained")
		requireAvailable := func(n string) {
			_, err := s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Patch(t.Context(), "web", types.MergePatchType, []byte(`{"spec":{"minAvailable":`+n+`}}`), metav1.PatchOptions{})
			must(t, err)
		}
		requireAvailable("4") // One more replica is not enough.
		s.exits(1, "upgrade --yes", "cannot drain the node", "stays cordoned")
		requireAvailable("1")
		s.exits(0, "upgrade --yes")
		s.exits(0, "plan --detailed-exitcode")
		if after := s.tenantPods(); len(after) != 2 || slices.ContainsFunc(after, func(name string) bool { return slices.Contains(before, name) }) {
			t.Errorf("the pods were %v, and are %v", before, after)
		}
	})
}

func TestRotationPlanNamesWorkloadsThatDoNotRoll(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		api := s.api("cp-1")
		must(t, history.Deploy(t.Context(), api, "default", "web", 2))
		s.Pass(time.Minute)
		web, err := api.AppsV1().Deployments("default").Get(t.Context(), "web", metav1.GetOptions{})
		must(t, err)
		web.Spec.Paused = true
		_, err = api.AppsV1().Deployments("default").Update(t.Context(), web, metav1.UpdateOptions{})
		must(t, err)
		const named = "do not roll by themselves, so the restart evicts their pods node by node: deployment default/web"
		s.exits(3, "certs revoke --leaked kubeconfig", "the restart evicts their pods one at a time: deployment default/web") // Nobody confirms the plan.
		s.exits(0, "certs rotate --ca cluster --yes")
		s.exits(3, "certs rotate --ca cluster --restart-pods", named)
		s.exits(0, "certs rotate --ca cluster --restart-pods --yes")
	})
}
