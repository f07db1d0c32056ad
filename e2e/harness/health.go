package harness

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// AwaitHealthy waits until everything is as it should be.
func (c *Cluster) AwaitHealthy(t *testing.T) {
	t.Helper()
	Eventually(t, 90*time.Second, "all is well again", func(context.Context) error {
		r := c.CLI(t, "status", c.Spec, "-o", "json")
		if r.Code != 0 || !Decode[StatusOutput](t, r).Healthy() {
			return errors.New(r.Stdout + r.Stderr)
		}
		return nil
	})
}

// AwaitNoProblems holds that status finds no problem, and says so. One answer that a busy machine gives late is no problem yet.
func (c *Cluster) AwaitNoProblems(t *testing.T, says ...string) {
	t.Helper()
	Eventually(t, 30*time.Second, "status finds no problem", func(context.Context) error {
		r := c.CLI(t, "status", c.Spec)
		for _, text := range append(says, "No problems") {
			if r.Code != 0 || !strings.Contains(r.Stdout, text) {
				return fmt.Errorf("%q is not in %s%s", text, r.Stdout, r.Stderr)
			}
		}
		return nil
	})
}

// VerifyHA holds that nothing is to be done, and that etcd is healthy.
func (c *Cluster) VerifyHA(t *testing.T) {
	t.Helper()
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	seen := Decode[EtcdStatusOutput](t, c.CLI(t, "etcd", "status", c.Spec, "-o", "json").Exits(t, 0))
	if !strings.HasSuffix(seen.Quorum, "1 may fail") || len(seen.Members) != len(HAPlanes) {
		t.Errorf("etcd: %+v", seen)
	}
	for _, m := range seen.Members {
		if m.Version == "" || m.Revision == 0 || m.SyncSeconds == 0 {
			t.Errorf("member %+v", m)
		}
	}
}

// NodesReady is nil when all of the hosts are Ready nodes of the version; no names: all hosts.
func (c *Cluster) NodesReady(ctx context.Context, api kubernetes.Interface, names ...string) error {
	list, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	ready := map[string]error{}
	for _, n := range list.Items {
		ready[n.Name] = NodeReady(n)
	}
	var errs []error
	for _, name := range names {
		err, there := ready[name]
		if !there {
			err = errors.New("no such node")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

func NodeReady(n corev1.Node) error {
	if v := n.Status.NodeInfo.KubeletVersion; v != KubernetesVersion {
		return fmt.Errorf("runs %s", v)
	}
	for _, cond := range n.Status.Conditions {
		if cond.Type == corev1.NodeReady && cond.Status != corev1.ConditionTrue {
			return fmt.Errorf("condition Ready is %s: %s", cond.Status, cond.Message)
		}
	}
	return nil
}
