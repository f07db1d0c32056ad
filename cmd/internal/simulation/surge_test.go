package simulation

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/e2e/history"
	"clusterctl/phases/clients/kube"
)

// The world fails a command that evicts the only ready pod of history.SingleReplica while another node has room.

func (s *site) deploy(d *appsv1.Deployment) {
	_, err := s.api("cp-1").AppsV1().Deployments("default").Create(s.t.Context(), d, metav1.CreateOptions{})
	must(s.t, err)
	s.Pass(10 * time.Second)
}

func (s *site) podsOf(app string) []corev1.Pod {
	pods, err := s.api("cp-1").CoreV1().Pods("default").List(s.t.Context(), metav1.ListOptions{LabelSelector: "app=" + app})
	must(s.t, err)
	return pods.Items
}

// onlyPod requires that a Deployment has one pod, which is ready and belongs to its ReplicaSet.
func (s *site) onlyPod(app string) corev1.Pod {
	s.t.Helper()
	s.Pass(10 * time.Second)
	pods := s.podsOf(app)
	if len(pods) != 1 || !kube.PodReady(&pods[0]) || kube.Detached(&pods[0]) || len(pods[0].OwnerReferences) != 1 || len(pods[0].Annotations) > 0 {
		s.t.Fatalf("the pods of %s are %v", app, pods)
	}
	return pods[0]
}

func (s *site) requireAvailable(app string, n int32) {
	_, err := s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Create(s.t.Context(), &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: app},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, MinAvailable: new(intstr.FromInt32(n))}}, metav1.CreateOptions{})
	must(s.t, err)
	s.Pass(time.Second)
}

func otherWorker(name string) string { return map[string]string{"w-1": "w-2", "w-2": "w-1"}[name] }

func TestSurgeSatisfiesBudgetsThatNeedAnotherReplica(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.deploy(history.Deployment(history.SingleReplica, "web", 1))
		s.deploy(history.Deployment("three", "web", 3))
		s.requireAvailable(history.SingleReplica, 1)
		s.requireAvailable("three", 3)
		s.reach("cp-1 w-1 w-2")

		s.more = "upgradePolicy: {surge: false},"
		s.layOut("cp-1 w-1 w-2")
		s.exits(1, "reboot SPEC w-1 --yes", "requires all of its pods to stay available")

		s.more, s.version = "", versions[1]
		s.layOut("cp-1 w-1 w-2")
		if r := s.exits(0, "upgrade --yes"); strings.Contains(r.Stdout+r.Stderr, "will be down") || strings.Contains(r.Stdout+r.Stderr, "never allows") {
			t.Errorf("the plan warns:\n%s%s", r.Stdout, r.Stderr)
		}
		s.onlyPod(history.SingleReplica)
		if pods := s.podsOf("three"); len(pods) != 3 {
			t.Errorf("%d pods, want 3", len(pods))
		}
	})
}

func TestReplacementThatCannotStartStopsTheRun(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		s.deploy(history.Deployment(history.SingleReplica, "web", 1))
		before := s.onlyPod(history.SingleReplica)
		node := before.Spec.NodeName
		s.FailPods(otherWorker(node), true)
		s.exits(1, "reboot SPEC "+node+" --yes", "pod default/"+before.Name+": keeps running, because its replacement",
			"fix the Deployment, or give it the strategy Recreate if it cannot run two pods; then run the same command again; to evict its pod anyway, add --skip-check workloads")
		if after := s.onlyPod(history.SingleReplica); after.UID != before.UID {
			t.Errorf("the pod was %s, and is %s", before.Name, after.Name)
		}
		s.exits(0, "reboot SPEC "+node+" --yes --skip-check workloads", "evicting pods whose replacements are not ready")
	})
}

func TestSurgeSurvivesAKillAtEachStep(t *testing.T) {
	for _, next := range []string{"up", "reboot"} {
		t.Run(next, func(t *testing.T) {
			scenario(t, func(t *testing.T, s *site) {
				s.reach("cp-1 w-1 w-2")
				s.deploy(history.Deployment(history.SingleReplica, "web", 1))
				s.requireAvailable(history.SingleReplica, 1)
				leftBehind := 0
				for step, drained := 1, false; !drained; step++ {
					before := s.onlyPod(history.SingleReplica)
					reboot := "reboot SPEC " + before.Spec.NodeName + " --yes"
					evictions := s.record("default/pods/.*/eviction")
					s.run(reboot+" --start-over", &history.Interruption{After: step})
					s.Pass(5 * time.Second)
					pods := s.podsOf(history.SingleReplica)
					if drained = len(*evictions) > 0 && len(pods) == 1; len(pods) == 2 {
						leftBehind++
						s.exits(1, "status", "pod default/"+before.Name+" runs in addition to the replicas of Deployment solo", "if no run is in progress, end the drain")
					}
					s.exits(0, map[string]string{"up": "up --yes", "reboot": reboot}[next])
				}
				if s.onlyPod(history.SingleReplica); leftBehind == 0 {
					t.Error("no kill has left a pod behind")
				}
			})
		})
	}
}

func TestUpReturnsAPodWhoseReplacementIsNotReady(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		d := history.Deployment(history.SingleReplica, "web", 1)
		s.deploy(d)
		before := s.onlyPod(d.Name)
		s.FailPods("w-1", true)
		s.FailPods("w-2", true)
		d.UID = "deployment"
		must(t, kube.Detach(t.Context(), s.api("cp-1"), &before, d))
		s.Pass(10 * time.Second)
		s.exits(1, "doctor", "pod default/"+before.Name+" runs in addition")
		s.exits(2, "plan --detailed-exitcode", "Pod default/"+before.Name, "an interrupted drain has left it behind")
		s.exits(3, "up --yes --allow none", "remove Pod default/"+before.Name+" or its replacement")
		s.exits(0, "up --yes", "pod default/"+before.Name+" no longer runs in addition")
		if after := s.onlyPod(d.Name); after.UID != before.UID {
			t.Errorf("the pod was %s, and is %s", before.Name, after.Name)
		}
	})
}

func TestReplacementOnTheDrainedNodeIsReplacedAgain(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		d := history.Deployment(history.SingleReplica, "web", 1)
		s.deploy(d)
		d.UID = "deployment"
		must(t, kube.Detach(t.Context(), s.api("cp-1"), new(s.onlyPod(d.Name)), d))
		s.Pass(10 * time.Second)
		s.layOut("cp-1 w-2")
		s.exits(0, "up --yes")
		if p := s.onlyPod(d.Name); p.Spec.NodeName != "w-2" {
			t.Errorf("the pod is on %s", p.Spec.NodeName)
		}
	})
}

func TestPlanSaysWhyAWorkloadWillBeDown(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		must(t, history.BindVolume(t.Context(), s.api("cp-1"), "w-1"))
		for name, edit := range map[string]func(*appsv1.DeploymentSpec){
			"plain":    func(*appsv1.DeploymentSpec) {},
			"recreate": func(d *appsv1.DeploymentSpec) { d.Strategy.Type = appsv1.RecreateDeploymentStrategyType },
			"large": func(d *appsv1.DeploymentSpec) {
				d.Template.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("9")}
			},
			"local": func(d *appsv1.DeploymentSpec) {
				d.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
			},
		} {
			d := history.Deployment(name, "web", 1)
			edit(&d.Spec)
			s.deploy(d)
		}
		s.reach("cp-1 w-1 w-2")
		s.version = versions[1]
		s.layOut("cp-1 w-1 w-2")
		s.exits(0, "plan", "Workloads down: Deployment default/large on w-1 (no room)", "Deployment default/local on w-1 (its volume)", "Deployment default/recreate on w-1 (its strategy)")
		s.version = versions[0]
		s.layOut("cp-1 w-1 w-2")
		s.exits(3, "reboot SPEC w-1 --yes --allow restarts,drains", "take down Deployment default/large")
		r := s.exits(0, "reboot SPEC w-1 --yes --allow restarts,drains,downtime",
			"fit on no other node, so they will be down until a node can run them: Deployment default/large",
			"have a volume that only one node or pod can use, so they will be down during the drain: Deployment default/local",
			"allows no extra pod, so they will be down during the drain: Deployment default/recreate")
		if strings.Contains(r.Stdout+r.Stderr, "Deployment default/plain") && strings.Contains(r.Stdout+r.Stderr, "no ready replica on another node") {
			t.Errorf("the plan warns about a Deployment that stays available:\n%s%s", r.Stdout, r.Stderr)
		}
	})
}
