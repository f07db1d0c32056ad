package harness

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"clusterctl/e2e/load"
)

// StartClient begins to write and read; it ends with the test at the latest.
func StartClient(t *testing.T, api kubernetes.Interface, pace, patience time.Duration) *load.Client {
	t.Helper()
	w, err := load.Start(t.Context(), api, pace, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.End() })
	return w
}

// StopClient ends a client that may meet failures, but no long time without an answer and no lost write.
func StopClient(t *testing.T, w *load.Client) load.Result {
	t.Helper()
	r := w.End()
	t.Log(r)
	if r.Longest > 30*time.Second {
		t.Errorf("nothing went through for %v", r.Longest)
	}
	if r.Lost > 0 {
		t.Errorf("%d writes were lost", r.Lost)
	}
	return r
}

// VerifyNoFailedRequests: the client that wrote and read through a node's balancer all the time lost nothing,
// also while an upgrade was killed and run again. One write may fail in the moment in which etcd's lead
// moves: raft drops what a follower has just sent to the former leader, and etcd tells its client
// only after 7 s (server/etcdserver, ServerConfig.ReqTimeout); the client waits 5 s.
func VerifyNoFailedRequests(t *testing.T, c *load.Client) {
	if r := StopClient(t, c); r.Requests < 100 || r.Failures > 1 {
		t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
	}
}

// NodeWatch looks at nodes repeatedly.
type NodeWatch struct {
	stop func()
	bad  map[string]bool
}

func WatchNodes(t *testing.T, api kubernetes.Interface, names []string) *NodeWatch {
	w := &NodeWatch{bad: map[string]bool{}}
	w.stop = load.Every(t.Context(), time.Second, func(ctx context.Context) {
		list, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return // that the API answers is the client's business
		}
		for _, n := range list.Items {
			if slices.Contains(names, n.Name) && NodeReady(n) != nil {
				w.bad[n.Name] = true
			}
		}
	})
	return w
}

// End stops looking and gives the nodes that were not Ready at some time.
func (w *NodeWatch) End() []string {
	w.stop()
	return slices.Sorted(maps.Keys(w.bad))
}
