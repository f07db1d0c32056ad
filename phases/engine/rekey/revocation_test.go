package rekey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
)

var podsResource = corev1.SchemeGroupVersion.WithResource("pods")

// tenants is a namespace whose pods started before the new CA. No controller runs.
type tenants struct {
	*fake.Clientset
	t       *testing.T
	ca      *corev1.ConfigMap
	evicted []string
}

func newTenants(t *testing.T) *tenants {
	c := &tenants{t: t, ca: &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "kube-root-ca.crt", CreationTimestamp: metav1.Now()}}}
	c.Clientset = fake.NewClientset(c.ca)
	return c
}

func (c *tenants) must(err error) {
	if err != nil {
		c.t.Error(err)
	}
}

// addPod adds a ready pod. Its controller is named after the part of its name before the hyphen.
func (c *tenants) addPod(name, ownerKind string, started time.Time) *corev1.Pod {
	ca := corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: c.ca.Name}}}
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
	p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{ca}}}}}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(started)}}}}
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if owner, _, _ := strings.Cut(name, "-"); ownerKind != "" {
		p.OwnerReferences = []metav1.OwnerReference{{Kind: ownerKind, Name: owner, UID: types.UID(owner), Controller: new(true)}}
	}
	c.must(c.Tracker().Add(p))
	return p
}

func (c *tenants) addStatefulSet(name string, replicas int) {
	c.must(c.Tracker().Add(&appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}))
	for i := range replicas {
		c.addPod(fmt.Sprint(name, "-", i), "StatefulSet", time.Time{})
	}
}

// replaceEvicted has an operator replace each evicted pod after a delay. It refuses the pods of the controller "guarded".
func (c *tenants) replaceEvicted(delay time.Duration) {
	c.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		name := a.(ktest.CreateAction).GetObject().(*policyv1.Eviction).Name
		if strings.HasPrefix(name, "guarded") {
			return true, nil, errors.New("the budget allows no disruption")
		}
		c.evicted = append(c.evicted, name)
		time.AfterFunc(delay, func() { c.addPod(name, "Database", time.Now()) })
		return true, nil, c.Tracker().Delete(podsResource, "shop", name)
	})
}

func (c *tenants) restart() (time.Duration, error) {
	r := &restarter{api: &kube.Client{Interface: c}, restarted: map[kube.Workload]bool{}, daemons: daemonRoller{}, ready: map[types.UID]int{}}
	began := time.Now()
	err := r.run(c.t.Context(), func(context.Context) error { return nil }, event.Discard)
	return time.Since(began), err
}

func TestRevocationWaitsOnlyForRestartsThatAdvance(t *testing.T) {
	for name, tt := range map[string]struct {
		arrange func(*tenants)
		waits   time.Duration // in whole minutes
		reason  string
	}{
		"bare pod": {arrange: func(c *tenants) { c.addPod("alone", "", time.Time{}) }},
		"Job": {arrange: func(c *tenants) {
			p := c.addPod("backup-1", "Job", time.Time{})
			p.Spec.RestartPolicy = corev1.RestartPolicyNever
			c.must(c.Tracker().Update(podsResource, p, "shop"))
		}},
		"immutable CA": {arrange: func(c *tenants) {
			c.addStatefulSet("queue", 1)
			c.ca.Immutable, c.ca.Data = new(true), map[string]string{"ca.crt": "previous"}
			_, err := c.CoreV1().ConfigMaps("shop").Update(c.t.Context(), c.ca, metav1.UpdateOptions{})
			c.must(err)
		}},
		"CA that is never published": {waits: stallLimit, reason: "have not received the new CA: shop", arrange: func(c *tenants) {
			c.addStatefulSet("queue", 1)
			c.ca.Data = map[string]string{"ca.crt": "previous"}
			_, err := c.CoreV1().ConfigMaps("shop").Update(c.t.Context(), c.ca, metav1.UpdateOptions{})
			c.must(err)
		}},
		"stuck rollout": {waits: stallLimit, reason: "statefulset shop/queue", arrange: func(c *tenants) { c.addStatefulSet("queue", 1) }},
		"deleted pod that its worker reports as running": {waits: stallLimit, reason: "database shop/db", arrange: func(c *tenants) {
			p := c.addPod("db-0", "Database", time.Time{})
			p.DeletionTimestamp = new(metav1.Now())
			c.must(c.Tracker().Update(podsResource, p, "shop"))
		}},
		"refused restart": {waits: stallLimit, reason: "denied by a webhook", arrange: func(c *tenants) {
			c.addStatefulSet("queue", 1)
			c.PrependReactor("patch", "*", func(ktest.Action) (bool, runtime.Object, error) { return true, nil, errors.New("denied by a webhook") })
		}},
		"unreadable pods": {waits: stallLimit, reason: "cannot decode", arrange: func(c *tenants) {
			c.PrependReactor("list", "pods", func(ktest.Action) (bool, runtime.Object, error) { return true, nil, errors.New("cannot decode") })
		}},
		"slow rollout": {waits: restartLimit, reason: "the limit of 15m0s has passed", arrange: func(c *tenants) {
			c.addStatefulSet("queue", 20)
			for i := range 20 {
				time.AfterFunc(time.Duration(i)*time.Minute, func() { c.must(c.Tracker().Delete(podsResource, "shop", fmt.Sprint("queue-", i))) })
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTenants(t)
				tt.arrange(c)
				took, err := c.restart()
				if took.Truncate(time.Minute) != tt.waits || (err == nil) != (tt.reason == "") || err != nil && !strings.Contains(err.Error(), tt.reason) {
					t.Errorf("waited %s, error %v; want %s and %q", took, err, tt.waits, tt.reason)
				}
			})
		})
	}
}

func TestRevocationEvictsOnePodOfAWorkloadAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTenants(t)
		for _, name := range []string{"db-0", "db-1", "db-2", "guarded-0"} {
			c.addPod(name, "Database", time.Time{})
		}
		c.replaceEvicted(time.Minute)
		took, err := c.restart()
		if slices.Sort(c.evicted); !slices.Equal(c.evicted, []string{"db-0", "db-1", "db-2"}) {
			t.Errorf("evicted %q", c.evicted)
		}
		if took.Truncate(time.Minute) != 2*time.Minute+stallLimit || err == nil || !strings.Contains(err.Error(), "still have old pods: database shop/guarded;") {
			t.Errorf("waited %s, error %v", took, err)
		}
	})
}
