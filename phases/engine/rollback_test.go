package engine_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// operations records what the scripts of a host do; refuse says which operation goes wrong.
func operations(name string, s *phasetest.Stage, refuse func(op string) error) *[]string {
	var log []string
	s.Fakes[name].Handle(func(ctx context.Context, c host.Cmd) (host.Result, error) {
		in, err := io.ReadAll(c.Stdin)
		if err != nil {
			return host.Result{}, err
		}
		for line := range strings.Lines(string(in)) {
			op := strings.TrimSpace(line)
			log = append(log, op)
			if err := refuse(op); err != nil {
				return host.Result{}, err
			}
		}
		c.Stdin = strings.NewReader(string(in))
		return phasetest.Operate(ctx, c)
	}, "sh")
	return &log
}

// TestAUnitThatDoesNotStartIsPutBack: the host goes back to what it ran, as a whole, and is waited
// for; the next host is not touched and the run ends with the cause.
func TestAUnitThatDoesNotStartIsPutBack(t *testing.T) {
	s := phasetest.NewStage(t)
	tries := 0
	ops := operations("cp-1", s, func(op string) error {
		if strings.HasPrefix(op, "restart\tx.service") {
			if tries++; tries == 1 {
				return &host.ExitError{Host: "cp-1", Code: 1, Stderr: "last lines: unknown flag"}
			}
		}
		return nil
	})
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), phasetest.Planes...)}, phasetest.Running("x", phasetest.Planes...)))
	if err == nil || !strings.Contains(err.Error(), "unknown flag") || !strings.Contains(err.Error(), "cp-1 was rolled back and is healthy again") {
		t.Errorf("error %v", err)
	}
	var verbs []string
	for _, op := range *ops {
		verbs = append(verbs, strings.Split(op, "\t")[0])
	}
	if want := []string{"former", "keep", "kept", "reload", "restart", "restore", "reload", "restart"}; !slices.Equal(verbs, want) {
		t.Errorf("operations %q, want %q", *ops, want)
	}
	if last := (*ops)[len(*ops)-1]; last != "restart\tx.service\told" {
		t.Errorf("the last operation is %q: want the stamp of the last good start", last)
	}
	if !slices.Contains(s.Log, "gate cp-1") {
		t.Error("the host that was put back was not waited for")
	}
	if paths := s.Fakes["cp-2"].Paths(); len(paths) != 0 {
		t.Errorf("the next host got %v", paths)
	}
}

// TestAUnitThatStartsAndIsNotHealthyIsPutBack: its gate finds it out.
func TestAUnitThatStartsAndIsNotHealthyIsPutBack(t *testing.T) {
	s := phasetest.NewStage(t)
	restarts := 0
	operations("worker-1", s, func(op string) error {
		if strings.HasPrefix(op, "restart\t") {
			restarts++
		}
		return nil
	})
	gates := func(_ *engine.Env, h inventory.Host) []health.Condition {
		return []health.Condition{{Name: "ready", Host: h.Name, Timeout: time.Second, Check: func(context.Context) error {
			if h.Name == "worker-1" && restarts < 2 {
				return errors.New("crash loop")
			}
			return nil
		}}}
	}
	synctest.Test(t, func(t *testing.T) {
		err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", gates, phasetest.Every...)}, phasetest.Running("x", phasetest.Workers...)))
		if err == nil || !strings.Contains(err.Error(), "crash loop") || !strings.Contains(err.Error(), "worker-1 was rolled back") || strings.Contains(err.Error(), "worker-2") {
			t.Errorf("error %v", err)
		}
	})
	if restarts != 2 {
		t.Errorf("%d restarts, want the new and the old", restarts)
	}
}

// TestALostLinkPutsNothingBack: it says nothing about the unit, and the next run looks again.
func TestALostLinkPutsNothingBack(t *testing.T) {
	s := phasetest.NewStage(t)
	ops := operations("cp-1", s, func(op string) error {
		if strings.HasPrefix(op, "restart\t") {
			return &host.UnreachableError{Host: "cp-1", Err: errors.New("connection lost")}
		}
		return nil
	})
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), phasetest.Planes...)}, phasetest.Running("x", phasetest.Planes...)))
	if err == nil || strings.Contains(err.Error(), "rolled back") || slices.ContainsFunc(*ops, func(op string) bool { return strings.HasPrefix(op, "restore") }) {
		t.Errorf("error %v, operations %q", err, *ops)
	}
}

// TestAFirstStartIsNotPutBack: there is nothing to go back to.
func TestAFirstStartIsNotPutBack(t *testing.T) {
	s := phasetest.NewStage(t)
	ops := operations("cp-1", s, func(op string) error {
		if strings.HasPrefix(op, "start\t") {
			return &host.ExitError{Host: "cp-1", Code: 1}
		}
		return nil
	})
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), "cp-1")}, resource.Facts{}))
	if err == nil || strings.Contains(err.Error(), "rolled back") || slices.ContainsFunc(*ops, func(op string) bool { return strings.HasPrefix(op, "former") }) {
		t.Errorf("error %v, operations %q", err, *ops)
	}
}

// TestAStopIsGuardedLikeARestart: one control plane after the other, each when its gates hold. Where the others do
// not do without the unit, it runs again, with the file that was removed.
func TestAStopIsGuardedLikeARestart(t *testing.T) {
	s := phasetest.NewStage(t)
	running := map[string]bool{"cp-1": true, "cp-2": true, "cp-3": true}
	var ops []string
	for _, name := range phasetest.Planes {
		operations(name, s, func(op string) error {
			verb, _, _ := strings.Cut(op, "\t")
			running[name] = running[name] && verb != "stop" || verb == "restart"
			ops = append(ops, name+" "+op)
			return nil
		})
	}
	facts := resource.Facts{}
	wave := engine.Wave{
		Before: func(_ *engine.Env, h inventory.Host) []health.Condition {
			return []health.Condition{{Name: "before", Host: h.Name, Check: func(context.Context) error { ops = append(ops, "before "+h.Name); return nil }}}
		},
		Gates: func(_ *engine.Env, h inventory.Host) []health.Condition {
			return []health.Condition{{Name: "a majority runs", Host: h.Name, Timeout: time.Second, Check: func(context.Context) error {
				if !running["cp-2"] && !running["cp-1"] {
					return errors.New("one of three is left")
				}
				return nil
			}}}
		},
	}
	for _, name := range phasetest.Planes {
		u, f := resource.NoUnit{Host: name, Name: "x.service"}, resource.NoFile{Host: name, Path: "/etc/x"}
		facts[u.Key()] = resource.Fact{Exists: true, Active: true, Digest: "good", Detail: "it runs"}
		facts[f.Key()] = resource.Present("")
		wave.Resources = append(wave.Resources, u, f)
	}
	stop := engine.Phase{Name: "x", Waves: func(*cluster.Model) ([]engine.Wave, error) { return []engine.Wave{wave}, nil }}
	synctest.Test(t, func(t *testing.T) {
		err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{stop}, facts))
		if err == nil || !strings.Contains(err.Error(), "one of three is left") || !strings.Contains(err.Error(), "cp-2 was rolled back") {
			t.Errorf("error %v", err)
		}
	})
	want := []string{"before cp-1", "cp-1 former\tx.service\tgood", "cp-1 keep\tx.service\t/etc/x\tetc-x", "cp-1 kept\tx.service",
		"cp-1 stop\tx.service", "cp-1 remove\t/etc/x", "cp-1 forget\tx.service",
		"before cp-2", "cp-2 former\tx.service\tgood", "cp-2 keep\tx.service\t/etc/x\tetc-x", "cp-2 kept\tx.service",
		"cp-2 stop\tx.service", "cp-2 remove\t/etc/x", "cp-2 restore\tx.service", "cp-2 reload\tx.service", "cp-2 restart\tx.service\tgood"}
	if !slices.Equal(ops, want) {
		t.Errorf("done\n%s\nwant\n%s", strings.Join(ops, "\n"), strings.Join(want, "\n"))
	}
}

// TestHealthyNodesAreOpenedWhenTheirBatchWentWrong: one that was rolled back, too, and not one whose pods have not left. On that nothing
// is restarted, whatever kept them.
func TestHealthyNodesAreOpenedWhenTheirBatchWentWrong(t *testing.T) {
	for name, c := range map[string]struct {
		restarts int   // on worker-1: the new unit, which does not start, and the old one
		evicts   error // what the API says to an eviction there
		lists    error // and when it is asked for pods
		says     string
		closed   []string
	}{
		"a unit does not start": {restarts: 2, says: "worker-1 was rolled back and is healthy again"},
		"an eviction is denied": {evicts: apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "db-0", errors.New("not before Monday")),
			says: "pod default/db-0: pods \"db-0\" is forbidden: not before Monday", closed: []string{"worker-1"}},
		"the API fails": {lists: errors.New("etcdserver: request timed out"), says: "request timed out", closed: []string{"worker-1"}},
	} {
		s := phasetest.StageOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 3, "  upgradePolicy: {maxUnavailable: '2'}\n"), phasetest.NewSecrets(t)))
		var objects []runtime.Object
		s.Env.Cluster.Running = cluster.Versions{}
		for _, h := range s.Env.Cluster.Inventory.Workers() {
			s.Env.Cluster.Running[h.Name] = map[string]string{"kubelet": "v1.36.8"}
			objects = append(objects, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: h.Name}})
		}
		if c.evicts != nil {
			objects = append(objects, &corev1.Pod{Spec: corev1.PodSpec{NodeName: "worker-1"}, ObjectMeta: metav1.ObjectMeta{
				Namespace: "default", Name: "db-0", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Controller: new(true)}}}})
		}
		restarts := 0
		operations("worker-1", s, func(op string) error {
			if !strings.HasPrefix(op, "restart\t") {
				return nil
			}
			if restarts++; restarts == 1 {
				return &host.ExitError{Host: "worker-1", Code: 1}
			}
			return nil
		})
		synctest.Test(t, func(t *testing.T) {
			api := fake.NewClientset(objects...)
			api.PrependReactor("create", "pods", func(ktest.Action) (bool, runtime.Object, error) { return true, nil, c.evicts })
			api.PrependReactor("list", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
				of := a.(ktest.ListAction).GetListRestrictions().Fields.String()
				return c.lists != nil && of == "spec.nodeName=worker-1", nil, c.lists
			})
			s.Env.Kube = &kube.Client{Interface: api}
			err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), "worker-1", "worker-2", "worker-3")},
				phasetest.Running("x", "worker-1", "worker-2", "worker-3")))
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: error %v", name, err)
			}
			if got := cordoned(t, api); !slices.Equal(got, c.closed) || restarts != c.restarts {
				t.Errorf("%s: %v stay closed, want %v; %d restarts, want %d", name, got, c.closed, restarts, c.restarts)
			}
		})
		if !slices.Contains(s.Log, "done worker-2 restart x.service") {
			t.Errorf("%s: log %q", name, s.Log)
		}
	}
}

// TestANodeThatIsDoneTakesPodsWhileAnotherOneIsDrained: a database has a pod on each, with its data there. The second may not go
// before the first is back.
func TestANodeThatIsDoneTakesPodsWhileAnotherOneIsDrained(t *testing.T) {
	s := phasetest.StageOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 3, "  upgradePolicy: {maxUnavailable: '2'}\n"), phasetest.NewSecrets(t)))
	s.Env.Cluster.Running = cluster.Versions{}
	objects := []runtime.Object{&corev1.Pod{Spec: corev1.PodSpec{NodeName: "worker-2"}, ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: "db-1", OwnerReferences: []metav1.OwnerReference{{Kind: "StatefulSet", Controller: new(true)}}}}}
	for _, h := range s.Env.Cluster.Inventory.Workers() {
		s.Env.Cluster.Running[h.Name] = map[string]string{"kubelet": "v1.36.8"}
		objects = append(objects, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: h.Name}})
	}
	synctest.Test(t, func(t *testing.T) {
		api := fake.NewClientset(objects...)
		api.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
			if !slices.Contains(s.Done(), "done worker-1 uncordon node worker-1") {
				err := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
				err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "db needs 1 healthy pod"}}
				return true, nil, err
			}
			return true, nil, api.Tracker().Delete(corev1.SchemeGroupVersion.WithResource("pods"), "default", "db-1")
		})
		s.Env.Kube = &kube.Client{Interface: api}
		planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate(""), "worker-1", "worker-2", "worker-3")}, phasetest.Running("x", "worker-1", "worker-2", "worker-3"))
		if err := s.Run(t.Context(), planned); err != nil {
			t.Error(err)
		}
		if closed := cordoned(t, api); len(closed) > 0 {
			t.Errorf("%v stay closed", closed)
		}
	})
	done := slices.DeleteFunc(s.Done(), func(line string) bool { return !strings.HasPrefix(line, "done ") })
	if slices.Sort(done); len(slices.Compact(slices.Clone(done))) != len(done) {
		t.Errorf("a step is done twice: %q", done)
	}
}
