//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
)

// leaderIsLost cuts the power of the host where etcd's leader runs, looks at what the others do,
// and starts it again.
func leaderIsLost(t *testing.T, site *damageSite, c *harness.Cluster) {
	s := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 0))
	if len(s.Leaders()) != 1 {
		t.Fatalf("leaders: %v", s.Leaders())
	}
	lost := s.Leaders()[0]
	c.ImportImage(t, lifeWorkers...)
	others := slices.DeleteFunc(slices.Clone(lifeHosts), func(name string) bool { return name == lost })
	api := c.BalancedClient(t, lifeWorkers[0])
	client := harness.StartClient(t, api, 100*time.Millisecond, 0)
	watching := harness.WatchNodes(t, api, others)

	t.Logf("power cut of %s", lost)
	cut := time.Now()
	site.rack.PowerOff(t, lost)
	harness.Eventually(t, time.Minute, "the API takes writes again", func(context.Context) error { return client.SteadySince(cut) })

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "after-the-loss", Labels: map[string]string{"app": "after"}}, Spec: corev1.PodSpec{
		TerminationGracePeriodSeconds: new(int64), Containers: []corev1.Container{{Name: "web", Image: harness.TestImage}}}}
	defer c.Kubectl(t, "delete", "--ignore-not-found", "pod", pod.Name)
	harness.Eventually(t, time.Minute, "a new pod runs", func(ctx context.Context) error {
		if _, err := api.CoreV1().Pods("default").Create(ctx, pod, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
		p, err := api.CoreV1().Pods("default").Get(ctx, pod.Name, metav1.GetOptions{})
		if err == nil && p.Status.Phase != corev1.PodRunning {
			err = fmt.Errorf("the pod is %s: %v", p.Status.Phase, p.Status.Conditions)
		}
		return err
	})
	harness.Eventually(t, 2*time.Minute, "the lost node is known to be lost", func(ctx context.Context) error {
		if err := c.NodesReady(ctx, api, lost); err == nil {
			return errors.New("it is still Ready")
		} else if !strings.Contains(err.Error(), "Ready is Unknown") {
			return err
		}
		return nil
	})
	for _, name := range watching.End() {
		t.Errorf("%s was not Ready while %s was off", name, lost)
	}
	seen := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 4).Says(t, lost+" cannot be reached"))
	if leaders := seen.Leaders(); len(leaders) != 1 || leaders[0] == lost {
		t.Errorf("after the loss of %s etcd is led by %v", lost, leaders)
	}
	harness.StopClient(t, client)

	before := c.Processes(t, others)
	site.powerOn(t, lost)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.AwaitHealthy(t)
	if changed := harness.ChangedProcesses(t, before, c.Processes(t, others)); len(changed) > 0 {
		t.Errorf("the return of %s restarted on the others: %v", lost, changed)
	}
}

// memberIsIsolated cuts an etcd member from its peers. Its host's own API server must keep working, like the others.
func memberIsIsolated(t *testing.T, c *harness.Cluster) {
	bad := lifePlanes[0]
	probes := []*load.Probe{load.StartProbe(t.Context(), c.Client(t), 5*time.Second), load.StartProbe(t.Context(), c.BalancedClient(t, lifeWorkers[0]), 5*time.Second)}
	c.Shell(t, bad, load.IsolatePeer)
	began := time.Now().Add(10 * time.Second) // The failover may take until then.
	ended := began.Add(10 * time.Second)
	counting, cancel := context.WithDeadline(t.Context(), ended)
	defer cancel()
	<-counting.Done()
	report := c.CLI(t, "doctor", c.Spec).Exits(t, 1).Stdout
	if _, first, _ := strings.Cut(report, "\nerror"); !strings.Contains(strings.SplitN(first, "\n", 2)[0], bad) {
		t.Errorf("doctor does not name %s first:\n%s", bad, report)
	}
	c.CLI(t, "status", c.Spec).Exits(t, 1).Says(t, "etcd member "+bad, "2380")
	for _, p := range probes {
		p.Stop()
		if seen, err := p.Outcome(t.Context(), began, ended); err != nil || seen.Writes == 0 || 10*seen.Failed > seen.Writes || seen.Lost+seen.Unwatched > 0 {
			t.Errorf("%v: %v", seen, err)
		}
	}
	c.Shell(t, bad, load.Reconnect)
	c.AwaitHealthy(t)
}
