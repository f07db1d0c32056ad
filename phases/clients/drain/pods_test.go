package drain_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/phases/clients/drain"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

var podResource = corev1.SchemeGroupVersion.WithResource("pods")

// messages collects notes and warnings.
type messages struct {
	mu   sync.Mutex
	text string
}

func (m *messages) Emit(e event.Event) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.Kind == event.Note || e.Kind == event.Warning {
		m.text += fmt.Sprintln(e.Text, e.Err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// onEviction calls a function before each eviction. An error is the response.
func onEviction(api *fake.Clientset, call func(*policyv1.Eviction) (handled bool, err error)) {
	api.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		handled, err := call(a.(ktest.CreateAction).GetObject().(*policyv1.Eviction))
		return handled, nil, err
	})
}

func TestDrainLeavesPodsThatReturn(t *testing.T) {
	for name, tt := range map[string]struct {
		tolerations []corev1.Toleration
		evictions   int
	}{
		"a toleration": {[]corev1.Toleration{{Operator: corev1.TolerationOpExists}}, 1},
		"a node name":  {nil, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			replica := func(n int) *corev1.Pod {
				p := pod(fmt.Sprint("operator-", n), "ReplicaSet")
				p.Spec.Tolerations = tt.tolerations
				return p
			}
			api, log := cluster(nil, node("w1"), replica(0))
			onEviction(api, func(*policyv1.Eviction) (bool, error) {
				must(t, api.Tracker().Add(replica(len(*log)+1)))
				return false, nil
			})
			var said messages
			must(t, drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Minute}, &said))
			if len(*log) != tt.evictions || !strings.Contains(said.text, fmt.Sprint("are not evicted: default/operator-", tt.evictions)) {
				t.Errorf("%s: evictions %v, messages %q", name, *log, said.text)
			}
		})
	}
}

func TestDrainLeavesAReturnedPodWithTheSameName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := pod("db-0", "StatefulSet")
		db.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists}}
		api, _ := cluster(map[string]bool{"db-0": true}, node("w1"), db)
		deletions := 0
		api.PrependReactor("delete", "pods", func(ktest.Action) (bool, runtime.Object, error) {
			deletions++
			db.UID = types.UID(fmt.Sprint(deletions))
			return true, nil, api.Tracker().Update(podResource, db, "default")
		})
		must(t, drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Minute, Stuck: drain.Delete}, event.Discard))
		if deletions != 1 {
			t.Errorf("%d deletions", deletions)
		}
	})
}

func TestDrainGivesAPodEvictedAtTheTimeoutItsGracePeriod(t *testing.T) {
	for stopsAfter, wantStuck := range map[time.Duration]bool{30 * time.Minute: false, 2 * time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			db := pod("db-0", "StatefulSet")
			db.Spec.TerminationGracePeriodSeconds = new(int64(3600))
			api, _ := cluster(nil, node("w1"), db)
			onEviction(api, func(*policyv1.Eviction) (bool, error) { return true, nil }) // No list shows a deletionTimestamp.
			defer time.AfterFunc(stopsAfter, func() { must(t, api.Tracker().Delete(podResource, "default", "db-0")) }).Stop()
			err := drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Minute}, event.Discard)
			if _, stuck := errors.AsType[*drain.StuckError](err); stuck != wantStuck || (err != nil) != wantStuck {
				t.Errorf("the pod stops after %s: error %v", stopsAfter, err)
			}
		})
	}
}

func TestDrainClassifiesRefusalsWithoutTheirText(t *testing.T) {
	budget := func(name string) runtime.Object {
		return &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name},
			Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}}
	}
	cause := &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "budget webhook"}}}
	for name, tt := range map[string]struct {
		status  metav1.Status
		budgets []runtime.Object
		want    drain.Obstacle
	}{
		"a budget":          {metav1.Status{Code: 429, Details: cause}, nil, drain.Protected},
		"two budgets":       {metav1.Status{Code: 500}, []runtime.Object{budget("a"), budget("b")}, drain.Overlapping},
		"a failing webhook": {metav1.Status{Code: 500}, []runtime.Object{budget("a")}, drain.Admission},
		"a denial":          {metav1.Status{Code: 429}, nil, drain.Admission},
	} {
		synctest.Test(t, func(t *testing.T) {
			api, _ := cluster(nil, append(tt.budgets, node("w1"), pod("web", "ReplicaSet"))...)
			tt.status.Message = "no"
			onEviction(api, func(*policyv1.Eviction) (bool, error) { return true, &apierrors.StatusError{ErrStatus: tt.status} })
			err := drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Second}, event.Discard)
			if stuck, ok := errors.AsType[*drain.StuckError](err); !ok || !stuck.Has(tt.want) {
				t.Errorf("%s: error %v", name, err)
			}
		})
	}
}

func TestWaitForPodsPrecedesAllEvictions(t *testing.T) {
	for name, tt := range map[string]struct {
		ready      corev1.ConditionStatus
		endsAfter  time.Duration
		waits      time.Duration
		evictions  []string
		hasWarning bool
	}{
		"the pod finishes": {corev1.ConditionTrue, 20 * time.Minute, 20 * time.Minute, []string{"evict db"}, false},
		"the timeout":      {corev1.ConditionTrue, 2 * time.Hour, time.Hour, []string{"evict backup", "evict db"}, true},
		"the node is down": {corev1.ConditionUnknown, 2 * time.Hour, 0, []string{"evict backup", "evict db"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, backup, agent := node("w1"), pod("backup", "Job"), pod("agent", "DaemonSet")
			n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: tt.ready}}
			backup.Labels, agent.Labels = map[string]string{"app": "backup"}, map[string]string{"app": "backup"}
			api, log := cluster(nil, n, backup, agent, pod("db", "StatefulSet"))
			defer time.AfterFunc(tt.endsAfter, func() {
				if !get(t, api, "w1").Spec.Unschedulable {
					t.Error("the node is not cordoned during the wait")
				}
				backup.Status.Phase = corev1.PodSucceeded
				must(t, api.Tracker().Update(podResource, backup, "default"))
			}).Stop()
			began := time.Now()
			onEviction(api, func(e *policyv1.Eviction) (bool, error) {
				if waited := time.Since(began); waited < tt.waits || waited > tt.waits+5*time.Second {
					t.Errorf("%s: %s was evicted after %s", name, e.Name, waited)
				}
				return false, nil
			})
			var said messages
			waits := []spec.PodWait{{Selector: "app=backup", Timeout: "1h"}, {Namespace: "other", Timeout: "3h"}}
			must(t, drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Minute, WaitFor: waits}, &said))
			slices.Sort(*log)
			warned := strings.Contains(said.text, "waitForPods[0] has reached its timeout of 1h0m0s these pods are still running: default/backup\n")
			if !slices.Equal(*log, tt.evictions) || warned != tt.hasWarning {
				t.Errorf("%s: evictions %v, messages %q", name, *log, said.text)
			}
		})
	}
}

func TestWaitForPodsExemptsPodsThatFinishFromTheForecast(t *testing.T) {
	runner := pod("runner", "")
	runner.Spec.RestartPolicy = corev1.RestartPolicyNever
	api, _ := cluster(nil, runner, pod("server", ""))
	got, err := drain.Foresee(t.Context(), api, "w1", nil, drain.Options{WaitFor: []spec.PodWait{{Namespace: "default"}}})
	if err != nil || len(got) != 1 || got[0].Name != "server" || got[0].Obstacle != drain.Unowned {
		t.Errorf("blocking pods %v, error %v", got, err)
	}
}

func TestVolumeHelperPodDoesNotBlockADrain(t *testing.T) {
	for name, tt := range map[string]struct {
		edit   func(*corev1.Pod)
		blocks bool
	}{
		"helper":          {func(*corev1.Pod) {}, false},
		"other namespace": {func(p *corev1.Pod) { p.Namespace = "default" }, true},
		"other account":   {func(p *corev1.Pod) { p.Spec.ServiceAccountName = "default" }, true},
		"keeps running":   {func(p *corev1.Pod) { p.Spec.RestartPolicy = corev1.RestartPolicyAlways }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "volume-delete-pvc-1"},
				Spec:       corev1.PodSpec{NodeName: "w1", ServiceAccountName: "local-path-provisioner", RestartPolicy: corev1.RestartPolicyNever},
			}
			tt.edit(p)
			api, _ := cluster(nil, p)
			blocking, err := drain.Foresee(t.Context(), api, "w1", nil, drain.Options{})
			must(t, err)
			err = drain.Node(t.Context(), api, "w1", drain.Options{Timeout: time.Second}, &messages{})
			if (len(blocking) > 0) != tt.blocks || (err != nil) != tt.blocks {
				t.Errorf("%s: blocking pods %v, drain error %v", name, blocking, err)
			}
		})
	}
}
