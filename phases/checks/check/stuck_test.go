package check

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/report/finding"
)

// stuckObjects are a pod on worker-1 and the budget that never lets it go.
func stuckObjects() []runtime.Object {
	labels := map[string]string{"app": "db"}
	return []runtime.Object{
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0", Labels: labels,
			OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Controller: ptr.To(true)}}}, Spec: corev1.PodSpec{NodeName: "worker-1"}},
		&policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"},
			Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
			Status: policyv1.PodDisruptionBudgetStatus{DesiredHealthy: 1, CurrentHealthy: 1, ExpectedPods: 1}},
	}
}

func TestPodsThatWouldNeverLeaveAreNamedBeforehand(t *testing.T) {
	for policy, want := range map[drain.Policy]struct {
		severity finding.Severity
		says     string
	}{
		drain.Stop:   {finding.SeverityError, "; relax the PodDisruptionBudget; if the budget is managed by a controller that relaxes it during drains (as Longhorn does), skip this check with spec.host.ignorePreflight: [budgets]"},
		drain.Delete: {finding.SeverityWarning, "; the pod will be deleted after the drain timeout"},
	} {
		found := foreseeStuck(t.Context(), fake.NewClientset(stuckObjects()...), drain.Options{Stuck: policy}, []string{"worker-1", "worker-2"})
		if len(found) != 1 || found[0].Severity != want.severity || found[0].Host != "worker-1" {
			t.Fatalf("%s: findings %v", policy, found)
		}
		for _, part := range []string{"pod shop/db-0", "PodDisruptionBudget shop/db", "requires all of its pods to stay available", want.says} {
			if text := found[0].String(); !strings.Contains(text, part) {
				t.Errorf("%s: %q says nothing of %q", policy, text, part)
			}
		}
	}
}

func TestOverlappingBudgetsHaveTheirOwnRemedy(t *testing.T) {
	all := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "all"},
		Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}}
	found := foreseeStuck(t.Context(), fake.NewClientset(append(stuckObjects(), all)...), drain.Options{}, []string{"worker-1"})
	if len(found) != 1 || found[0].Remedy.String() != "change the selectors so that only one PodDisruptionBudget matches the pod" {
		t.Errorf("findings %v", found)
	}
}

func TestAnAPIThatDoesNotAnswerIsAWarning(t *testing.T) {
	api := fake.NewClientset()
	api.PrependReactor("list", "poddisruptionbudgets", func(ktest.Action) (bool, runtime.Object, error) {
		return true, nil, context.DeadlineExceeded
	})
	found := foreseeStuck(t.Context(), api, drain.Options{}, []string{"worker-1"})
	if len(found) != 1 || found[0].Severity != finding.SeverityWarning || found[0].Check != "api" || !strings.Contains(found[0].Message, "worker-1") {
		t.Errorf("findings %v", found)
	}
}

func TestPodWithoutAControllerBlocksTheDrain(t *testing.T) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "debug"}, Spec: corev1.PodSpec{NodeName: "worker-1"}}
	found := foreseeStuck(t.Context(), fake.NewClientset(pod), drain.Options{}, []string{"worker-1"})
	if len(found) != 1 || found[0].Remedy.String() != "delete the pod, or manage it with a controller; to let drains delete all blocking pods, with or without a PodDisruptionBudget, set spec.upgradePolicy.stuckBudget: delete" {
		t.Errorf("findings %v", found)
	}
}

func TestBudgetOfAnOperatorOnlyWarns(t *testing.T) {
	objects := stuckObjects()
	for _, o := range objects {
		o.(metav1.Object).SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "db", Controller: new(true)}})
	}
	found := foreseeStuck(t.Context(), fake.NewClientset(objects...), drain.Options{}, []string{"worker-1"})
	if len(found) != 1 || found[0].Blocks() || !strings.Contains(found[0].Message, "waits until the operator of pod shop/db-0 allows its eviction") {
		t.Errorf("findings %v", found)
	}
}
