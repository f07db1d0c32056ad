package drain_test

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/drain"
	"clusterctl/provision/event"
)

const yearInSeconds = 365 * 24 * 60 * 60

// slowCluster is an API with one pod, which uses all of the grace period of its latest deletion.
func slowCluster(t *testing.T, p *corev1.Pod) *fake.Clientset {
	api, pods := fake.NewClientset(node("w1"), p), corev1.SchemeGroupVersion.WithResource("pods")
	terminate := func(options metav1.DeleteOptions) (bool, runtime.Object, error) {
		ending := p.DeepCopy()
		ending.DeletionGracePeriodSeconds = new(ptr.Deref(options.GracePeriodSeconds, *p.Spec.TerminationGracePeriodSeconds))
		ending.DeletionTimestamp = new(metav1.NewTime(time.Now().Add(drain.GracePeriod(ending))))
		kill := time.AfterFunc(drain.GracePeriod(ending), func() { _ = api.Tracker().Delete(pods, p.Namespace, p.Name) })
		t.Cleanup(func() { kill.Stop() })
		return true, nil, api.Tracker().Update(pods, ending, p.Namespace)
	}
	api.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		return terminate(*a.(ktest.CreateAction).GetObject().(*policyv1.Eviction).DeleteOptions)
	})
	api.PrependReactor("delete", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		return terminate(a.(ktest.DeleteActionImpl).DeleteOptions)
	})
	return api
}

func TestMaxGraceLimitsOnlyLongerGracePeriods(t *testing.T) {
	const timeout, limit = time.Minute, 10 * time.Minute
	for name, c := range map[string]struct {
		owner       string
		grace       int64
		terminating bool
		want        time.Duration
	}{
		"short":          {owner: "StatefulSet", grace: 120, want: 2 * time.Minute},
		"evicted":        {owner: "StatefulSet", grace: yearInSeconds, want: limit},
		"overflowing":    {owner: "StatefulSet", grace: math.MaxInt64, want: limit},
		"deleted before": {owner: "StatefulSet", grace: 30, terminating: true, want: limit},
		"stuck":          {grace: yearInSeconds, want: timeout + limit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, began := pod("slow", c.owner), time.Now()
				p.Spec.TerminationGracePeriodSeconds = &c.grace
				if c.terminating {
					p.DeletionGracePeriodSeconds, p.DeletionTimestamp = new(int64(yearInSeconds)), new(metav1.NewTime(began.Add(yearInSeconds*time.Second)))
				}
				err := drain.Node(t.Context(), slowCluster(t, p), "w1", drain.Options{Timeout: timeout, MaxGrace: limit, Stuck: drain.Delete}, event.Discard)
				if took := time.Since(began); err != nil || took < c.want || took > c.want+10*time.Second {
					t.Errorf("the drain took %s, want %s; error %v", took, c.want, err)
				}
			})
		})
	}
}

func TestInterruptEndsOnlyTheWaitBeyondTheTimeout(t *testing.T) {
	const timeout = 5 * time.Minute
	stopped := errors.New("stopped")
	for _, policy := range []drain.Policy{drain.Stop, drain.Skip, drain.Delete} {
		for _, after := range []time.Duration{0, 20 * time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				p, began := pod("slow", "StatefulSet"), time.Now()
				p.Spec.TerminationGracePeriodSeconds = new(int64(yearInSeconds))
				api := slowCluster(t, p)
				interrupt := func() error {
					if time.Since(began) < after {
						return nil
					}
					return stopped
				}
				err := drain.Node(t.Context(), api, "w1", drain.Options{Timeout: timeout, Stuck: policy, Interrupt: interrupt}, event.Discard)
				if took, want := time.Since(began), max(after, timeout); !errors.Is(err, stopped) || took < want || took > want+10*time.Second {
					t.Errorf("%s: the drain took %s, want %s; error %v", policy, took, want, err)
				}
				for _, a := range api.Actions() {
					if a.GetVerb() == "delete" {
						t.Errorf("%s: the pod was deleted", policy)
					}
				}
				if !get(t, api, "w1").Spec.Unschedulable {
					t.Errorf("%s: the node is not cordoned", policy)
				}
			})
		}
	}
}

func TestInvalidBudgetDoesNotHideOtherObstacles(t *testing.T) {
	api, _ := cluster(nil, node("w1"), pod("web", "ReplicaSet"), pod("bare", ""))
	invalid := policyv1.PodDisruptionBudget{Namespace: "default", Name: "odd"}
	invalid.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "not valid"}}
	stuck, err := drain.Foresee(t.Context(), api, "w1", []policyv1.PodDisruptionBudget{invalid}, drain.Options{})
	if err != nil || len(stuck) != 1 || stuck[0].Name != "bare" {
		t.Errorf("stuck pods %v, error %v", stuck, err)
	}
}
