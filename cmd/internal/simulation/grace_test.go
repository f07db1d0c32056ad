package simulation

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// runJobPod starts a pod on w-1 that a drain evicts, and that no workload waits for.
func (s *site) runJobPod(name, owner string, grace time.Duration) {
	s.Store("cp-1", &corev1.Pod{
		Namespace: "default", Name: name,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: owner, Controller: new(true)}},
		Spec:            corev1.PodSpec{NodeName: "w-1", RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64(grace.Seconds()))},
	})
}

func TestDeadlineEndsTheWaitForALongGracePeriod(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.more = "upgradePolicy: {drainTimeout: 10s, stuckBudget: delete},"
		s.reach("cp-1 w-1 w-2")
		s.runJobPod("slow", "slow", 365*24*time.Hour)
		s.runJobPod("odd", "not/a/name", time.Second)
		s.Pass(10 * time.Second)
		s.exits(0, "reboot SPEC w-1 --dry-run", "Job default/slow", "spec.upgradePolicy.maxGracePeriod")

		began := time.Now()
		s.exits(8, "reboot SPEC w-1 --yes --deadline 2m", "default/slow")
		pods := s.api("cp-1").CoreV1().Pods("default")
		if _, err := pods.Get(t.Context(), "slow", metav1.GetOptions{}); err != nil || time.Since(began) > 3*time.Minute {
			t.Fatalf("after %s, reading the pod: error %v", time.Since(began), err)
		}

		must(t, pods.Delete(t.Context(), "slow", metav1.DeleteOptions{}))
		s.exits(0, "reboot SPEC w-1 --yes")
		s.exits(0, "status")
	})
}

func TestDeadlineStopsARebootWithoutADrain(t *testing.T) {
	scenario(t, func(_ *testing.T, s *site) {
		s.reach("cp-1 w-1")
		s.exits(8, "reboot --yes --deadline 1s")
	})
}
