package engine_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// TestANodeObjectThatOthersHoldIsNamedAndKeepsNobody: the run waits a little, the next host leaves all the same,
// and the end says what holds the object and how it is released.
func TestANodeObjectThatOthersHoldIsNamedAndKeepsNobody(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		held := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-8", Finalizers: []string{"example.test/hold"}}}
		api := fake.NewClientset(held, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-9"}})
		api.PrependReactor("delete", "nodes", func(a ktest.Action) (bool, runtime.Object, error) {
			if a.(ktest.DeleteAction).GetName() != held.Name {
				return false, nil, nil
			}
			next := held.DeepCopy()
			next.DeletionTimestamp = new(metav1.Now())
			return true, nil, api.Tracker().Update(corev1.SchemeGroupVersion.WithResource("nodes"), next, "")
		})
		s.Env.Kube = &kube.Client{Interface: api}
		leave := engine.Phase{Name: "leave", Waves: func(*cluster.Model) ([]engine.Wave, error) {
			return []engine.Wave{{Resources: []resource.Resource{resource.NoNode{Name: "worker-8"}}}, {Resources: []resource.Resource{resource.NoNode{Name: "worker-9"}}}}, nil
		}}
		began := time.Now()
		err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{leave}, nil))
		if _, ok := errors.AsType[*engine.LeftError](err); !ok || !strings.Contains(err.Error(), "blocked by finalizers: example.test/hold; if no controller will remove the node's finalizers, remove them manually: clusterctl kubectl spec.yaml -- patch node worker-8 ") {
			t.Errorf("error %v", err)
		}
		if took := time.Since(began); took < 20*time.Second || took > 22*time.Second {
			t.Errorf("waited for %v", took)
		}
		nodes, err := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
		if err != nil || len(nodes.Items) != 1 || nodes.Items[0].Name != "worker-8" {
			t.Errorf("nodes %v, error %v", nodes.Items, err)
		}
	})
}

// TestAPodThatABudgetKeepsOnANodeThatLeavesStopsTheRun, also where stuck nodes are skipped: it would stay in the cluster.
func TestAPodThatABudgetKeepsOnANodeThatLeavesStopsTheRun(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Env.Cluster.Spec.Spec.UpgradePolicy.StuckBudget = "skip"
	synctest.Test(t, func(t *testing.T) {
		api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}}, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}},
			Spec:       corev1.PodSpec{NodeName: "worker-1"}})
		api.PrependReactor("create", "pods", func(ktest.Action) (bool, runtime.Object, error) {
			err := apierrors.NewTooManyRequests("it would violate the pod's disruption budget", 0)
			err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "the budget needs 1 healthy pod"}}
			return true, nil, err
		})
		s.Env.Kube = &kube.Client{Interface: api}
		err := s.Env.Evacuate(t.Context(), "worker-1", "leave", event.Discard)
		if err == nil || !strings.HasSuffix(err.Error(), "; node worker-1 stays cordoned"+
			"; move the blocking pods or relax their PodDisruptionBudgets, then run the same command again; or set spec.upgradePolicy.stuckBudget to \"delete\"") {
			t.Errorf("error %v", err)
		}
	})
}

// TestNoPodMovesToAHostThatLeavesNext: all of them are cordoned before the first is drained, but for one that stays until others
// have joined.
func TestNoPodMovesToAHostThatLeavesNext(t *testing.T) {
	s := phasetest.NewStage(t)
	for _, name := range []string{"worker-7", "worker-8", "worker-9"} {
		s.Env.Cluster.Leaving = append(s.Env.Cluster.Leaving, cluster.Leaver{Host: inventory.Host{Name: name, Role: inventory.Worker}, First: name == "worker-7"})
	}
	api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-7"}}, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-8"}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-9"}})
	s.Env.Kube = &kube.Client{Interface: api}
	closed := map[string][]string{"worker-7": {"worker-7"}, "worker-8": {"worker-7", "worker-8", "worker-9"}}
	for _, first := range []string{"worker-7", "worker-8"} {
		leave := engine.Phase{Name: "leave", Waves: func(*cluster.Model) ([]engine.Wave, error) {
			return []engine.Wave{{Resources: []resource.Resource{resource.NoPods{Node: first}}}}, nil
		}}
		if err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{leave}, nil)); err != nil {
			t.Fatal(err)
		}
		if got := cordoned(t, api); !slices.Equal(got, closed[first]) {
			t.Errorf("%s is drained: closed are %v, want %v", first, got, closed[first])
		}
	}
}

// cordoned are the nodes that take no pods.
func cordoned(t *testing.T, api kubernetes.Interface) (out []string) {
	t.Helper()
	nodes, err := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes.Items {
		if n.Spec.Unschedulable {
			out = append(out, n.Name)
		}
	}
	slices.Sort(out)
	return out
}

// driver is one that is registered.
var driver = &storagev1.CSIDriver{ObjectMeta: metav1.ObjectMeta{Name: "x.csi"}}

// attached is a volume of that driver on a node.
func attached(name, node string) *storagev1.VolumeAttachment {
	return &storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: storagev1.VolumeAttachmentSpec{Attacher: "x.csi", NodeName: node}}
}

// TestVolumesAreDetachedWhileTheKubeletRuns: a node that goes is not given up before, unless that takes too long.
func TestVolumesAreDetachedWhileTheKubeletRuns(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ after, waits time.Duration }{{20 * time.Second, 20 * time.Second}, {time.Hour, 2 * time.Minute}} {
			api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}}, driver, attached("csi-1", "worker-1"), attached("csi-2", "worker-2"))
			s.Env.Kube = &kube.Client{Interface: api}
			detach := time.AfterFunc(c.after, func() {
				if err := api.StorageV1().VolumeAttachments().Delete(t.Context(), "csi-1", metav1.DeleteOptions{}); err != nil {
					t.Error(err)
				}
			})
			var warned []event.Event
			began := time.Now()
			err := s.Env.Evacuate(t.Context(), "worker-1", "leave", event.Func(func(e event.Event) {
				if e.Kind == event.Warning {
					warned = append(warned, e)
				}
			}))
			gaveUp := detach.Stop()
			if took := time.Since(began).Truncate(10 * time.Second); err != nil || took != c.waits || gaveUp != (len(warned) == 1) {
				t.Errorf("detached after %v: waited for %v, error %v, warnings %v", c.after, took, err, warned)
			}
		}
	})
}

// TestANodeObjectStaysWhileVolumesAreAttached: without it no driver would detach them.
func TestANodeObjectStaysWhileVolumesAreAttached(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-9"}}, driver, attached("csi-1", "worker-9"), attached("csi-2", "worker-1"))
		s.Env.Kube = &kube.Client{Interface: api}
		leave := engine.Phase{Name: "leave", Waves: func(*cluster.Model) ([]engine.Wave, error) {
			return []engine.Wave{{Resources: []resource.Resource{resource.NoNode{Name: "worker-9"}}}}, nil
		}}
		planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{leave}, nil)
		err := s.Run(t.Context(), planned)
		if err == nil || !strings.Contains(err.Error(), "VolumeAttachment csi-1 (driver x.csi) still exists; the Node object is kept until the volumes are detached; "+
			"if the machine is permanently shut down, taint the node: clusterctl kubectl spec.yaml -- taint node worker-9 node.kubernetes.io/out-of-service=") {
			t.Errorf("error %v", err)
		}
		if n, err := api.CoreV1().Nodes().Get(t.Context(), "worker-9", metav1.GetOptions{}); err != nil || n.Annotations["clusterctl/removed"] == "" {
			t.Errorf("the node object: %v, error %v", n, err)
		}
		time.AfterFunc(10*time.Second, func() { // the driver takes its time
			if err := api.StorageV1().VolumeAttachments().Delete(t.Context(), "csi-1", metav1.DeleteOptions{}); err != nil {
				t.Error(err)
			}
		})
		env, err := engine.NewEnv(s.Env.Cluster, s.Env.Hosts, phases.Up())
		if err != nil {
			t.Fatal(err)
		}
		env.Kube = &kube.Client{Interface: api}
		s.Env = env
		if err := s.Run(t.Context(), planned); err != nil {
			t.Error(err)
		}
		if _, err := api.CoreV1().Nodes().Get(t.Context(), "worker-9", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			t.Errorf("the node object stays: %v", err)
		}
	})
}

// TestAVolumeWhoseDriverIsGoneIsNotWaitedFor (case 71): how it is released is said at once.
func TestAVolumeWhoseDriverIsGoneIsNotWaitedFor(t *testing.T) {
	s := phasetest.NewStage(t)
	leave := engine.Phase{Name: "leave", Waves: func(*cluster.Model) ([]engine.Wave, error) {
		return []engine.Wave{{Resources: []resource.Resource{resource.NoNode{Name: "worker-9"}}}}, nil
	}}
	synctest.Test(t, func(t *testing.T) {
		api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-9"}}, attached("csi-1", "worker-9"))
		s.Env.Kube = &kube.Client{Interface: api}
		began := time.Now()
		err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{leave}, nil))
		if err == nil || time.Since(began) > 10*time.Second || !strings.HasSuffix(err.Error(), "; the Node object is kept until the volumes are detached; "+
			"if the CSI driver was permanently removed, delete the VolumeAttachment manually: clusterctl kubectl spec.yaml -- patch volumeattachment csi-1 --type=merge -p "+
			`'{"metadata":{"finalizers":null}}'; then: clusterctl kubectl spec.yaml -- delete volumeattachment csi-1 --ignore-not-found`) {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
