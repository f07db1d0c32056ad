package simulation

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/e2e/history"
	"clusterctl/e2e/world"
	"clusterctl/phases/clients/kube"
)

// deployOne creates the Deployment app with one replica, and returns its pod.
func (s *site) deployOne(edit func(*appsv1.DeploymentSpec)) corev1.Pod {
	d := history.Deployment("app", "web", 1)
	edit(&d.Spec)
	s.deploy(d)
	return s.onlyPod("app")
}

func withEmptyDir(d *appsv1.DeploymentSpec) {
	d.Template.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
}

func (s *site) forbidEvictions(app string) {
	_, err := s.api("cp-1").PolicyV1().PodDisruptionBudgets("default").Create(s.t.Context(), &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: app},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, MaxUnavailable: new(intstr.FromInt32(0))}}, metav1.CreateOptions{})
	must(s.t, err)
	s.Pass(time.Second)
}

func (s *site) requirePod(want corev1.Pod) {
	s.t.Helper()
	if got := s.onlyPod(want.Labels["app"]); got.UID != want.UID {
		s.t.Errorf("the pod was %s, and is %s", want.Name, got.Name)
	}
}

// recordDetachments collects the changes of pods other than their evictions.
func (s *site) recordDetachments() *[]string { return s.record("PATCH .*/default/pods/") }

func TestBudgetThatAllowsNoEvictionGetsNoExtraReplica(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(func(*appsv1.DeploymentSpec) {})
		s.forbidEvictions("app")
		reboot, detached := "reboot SPEC "+before.Spec.NodeName+" --yes", s.recordDetachments()
		s.exits(1, reboot+" --allow drains,restarts", "PodDisruptionBudget default/app requires all of its pods to stay available")

		s.more = "host: {ignorePreflight: [budgets]}, upgradePolicy: {surgeWithLocalData: true},"
		s.layOut("cp-1 w-1 w-2")
		s.exits(1, reboot, "rule out an extra pod, so they will be down if the drain removes their pods: Deployment default/app", "relax their PodDisruptionBudgets")
		if s.requirePod(before); len(*detached) > 0 {
			t.Errorf("changes: %v", *detached)
		}
	})
}

func TestDetachedPodReturnsIfItsBudgetAllowsNoEviction(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(func(*appsv1.DeploymentSpec) {})
		s.forbidEvictions("app")
		must(t, kube.Detach(t.Context(), s.api("cp-1"), &before, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "app", UID: "deployment"}}))
		s.Pass(10 * time.Second)
		evictions := s.record("eviction")
		s.exits(0, "up --yes")
		if s.onlyPod("app"); len(*evictions) > 0 {
			t.Errorf("evictions: %v", *evictions)
		}
	})
}

func TestExtraReplicaSatisfiesNoBudgetForLocalData(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(withEmptyDir)
		s.requireAvailable("app", 1)
		node := before.Spec.NodeName
		reboot := "reboot SPEC " + node + " --yes"
		s.exits(1, reboot, "an extra replica would lack the data in its volume data",
			"relax the PodDisruptionBudget; if the data may be lost, annotate the pod template with cluster-autoscaler.kubernetes.io/safe-to-evict=true, or set spec.upgradePolicy.surgeWithLocalData: true")

		s.more = "host: {ignorePreflight: [budgets]},"
		s.layOut("cp-1 w-1 w-2")
		s.exits(1, reboot, "relax their PodDisruptionBudgets")
		s.requirePod(before)

		s.more = "upgradePolicy: {surgeWithLocalData: true},"
		s.layOut("cp-1 w-1 w-2")
		s.exits(0, reboot+" --allow drains,restarts", "the drain of "+node+" starts an extra replica for PodDisruptionBudget default/app")
		s.layOut("cp-1 " + node)
		s.exits(0, "plan", "Extra replicas: for PodDisruptionBudget default/app on "+otherWorker(node))
	})
}

func TestDrainHonorsMinReadySeconds(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(func(d *appsv1.DeploymentSpec) { d.MinReadySeconds = 40 })
		var evicted time.Time
		s.watch = func(change string) {
			if strings.HasSuffix(change, before.Name+"/eviction") && evicted.IsZero() {
				evicted = time.Now()
			}
		}
		s.exits(0, "reboot SPEC "+before.Spec.NodeName+" --yes")
		if waited := evicted.Sub(s.onlyPod("app").Status.Conditions[0].LastTransitionTime.Time); waited < 40*time.Second {
			t.Errorf("the old pod was evicted %s after its replacement became ready", waited)
		}
	})
}

// needsLock makes a Deployment's pods become ready one at a time.
func needsLock(maxUnavailable int32) func(*appsv1.DeploymentSpec) {
	return func(d *appsv1.DeploymentSpec) {
		d.Template.Labels = map[string]string{"app": "app", world.LockLabel: "app"}
		d.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxUnavailable: new(intstr.FromInt32(maxUnavailable))}
	}
}

func TestOldPodGoesFirstIfItsStrategyAllows(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(needsLock(1))
		node := before.Spec.NodeName
		s.FailPods(otherWorker(node), true)
		s.exits(1, "reboot SPEC "+node+" --yes", "keeps running, because its replacement")
		s.requirePod(before)

		s.FailPods(otherWorker(node), false)
		s.exits(0, "reboot SPEC "+node+" --yes", "Deployment default/app will be down after the eviction of pod "+before.Name)
		s.onlyPod("app")
	})
}

func TestOldPodStaysIfItsStrategyRequires(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(needsLock(0))
		s.exits(1, "reboot SPEC "+before.Spec.NodeName+" --yes", "has not passed its readiness check")
		s.requirePod(before)
	})
}

func TestGatedReplacementDoesNotStopTheDrain(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(func(d *appsv1.DeploymentSpec) {
			d.Template.Labels = map[string]string{"app": "app", world.QueueLabel: "app"}
		})
		s.exits(0, "reboot SPEC "+before.Spec.NodeName+" --yes", "Deployment default/app will be down after the eviction")
		if after := s.onlyPod("app"); after.UID == before.UID {
			t.Error("the pod has not moved")
		}
	})
}

func TestPodThatToleratesTheCordonGetsNoExtraReplica(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(func(d *appsv1.DeploymentSpec) {
			d.Template.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists}}
		})
		changes := s.record("/default/pods/")
		s.exits(0, "reboot SPEC "+before.Spec.NodeName+" --yes", "will be down during the drain: Deployment default/app")
		if slices.ContainsFunc(*changes, func(change string) bool { return !strings.HasSuffix(change, "/eviction") }) {
			t.Errorf("changes: %v", *changes)
		}
	})
}

func TestLimitsHoldForAnOutageThatThePlanDidNotForesee(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(needsLock(1))
		node := before.Spec.NodeName
		s.exits(1, "reboot SPEC "+node+" --yes --allow drains,restarts", "keeps running, because --allow excludes downtime, and its replacement",
			"make room for a second pod, and run the same command again; to accept the outage, add downtime to --allow; for a saved plan, give the Deployment the strategy Recreate and plan again")
		s.exits(1, "reboot SPEC "+node+" --yes --allow drains,restarts --skip-check workloads", "--allow excludes downtime")
		s.requirePod(before)
		s.exits(0, "reboot SPEC "+node+" --yes --allow drains,restarts,downtime")

		before = s.onlyPod("app")
		s.layOut("cp-1 " + otherWorker(before.Spec.NodeName))
		s.exits(0, "plan --out "+s.dir+".plan")
		s.exits(1, "up --yes --plan "+s.dir+".plan", "the saved plan does not name this outage")
		s.requirePod(before)
	})
}

func TestSignalReturnsADetachedPod(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1 w-2")
		before := s.deployOne(needsLock(0))
		var once sync.Once
		s.watch = func(change string) {
			if strings.HasSuffix(change, "/pods/"+before.Name) {
				once.Do(func() { time.AfterFunc(20*time.Second, s.interrupt) })
			}
		}
		if r := s.run("reboot SPEC "+before.Spec.NodeName+" --yes", nil); r.Code == 0 || !strings.Contains(r.Stderr, before.Name+" no longer runs in addition") {
			t.Errorf("exit code %d:\n%s", r.Code, tail(r))
		}
		s.requirePod(before)
	})
}

func TestDetachedPodWithoutItsDeploymentIsSettled(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach("cp-1 w-1")
		before := s.deployOne(func(*appsv1.DeploymentSpec) {})
		must(t, kube.Detach(t.Context(), s.api("cp-1"), &before, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "app", UID: "deployment"}}))
		_, err := s.api("cp-1").CoreV1().Pods("default").Patch(t.Context(), before.Name, types.StrategicMergePatchType, []byte(`{"metadata":{"ownerReferences":null}}`), metav1.PatchOptions{})
		must(t, err)
		s.exits(1, "status", "pod default/"+before.Name+" runs in addition to the replicas of its previous Deployment")
		s.exits(0, "up --yes")
		s.exits(0, "status")
	})
}
