package access

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/clients/kube"
	"clusterctl/pki"
	"clusterctl/provision/timescale"
)

// Node returns the node object of a host.
func (e *Clients) Node(ctx context.Context, name string) (*corev1.Node, error) {
	return e.Kube.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
}

// admitting is ready without the checks of etcd: where it is slow all API servers fail them, and nobody knows which of them
// have read their access rules.
const admitting = "/readyz?exclude=etcd&exclude=etcd-readiness"

// headStart is how long an API server that cannot use etcd lets the others be tried first.
const headStart = 1500 * time.Millisecond

// usable returns nil at once if an API server is ready. If it lacks only etcd, usable returns nil after headStart.
func (e *Clients) usable(ctx context.Context, name string) error {
	if len(e.model().APIHosts()) == 1 {
		return e.ready(ctx, name, admitting)
	}
	preferred, cancel := timescale.WithTimeout(ctx, headStart)
	defer cancel()
	if e.Serving(preferred, name) == nil {
		return nil
	}
	if err := e.ready(ctx, name, admitting); err != nil {
		return err
	}
	<-preferred.Done()
	return context.Cause(ctx)
}

// Serving returns nil when the API server on a control plane is ready.
func (e *Clients) Serving(ctx context.Context, name string) error {
	return e.ready(ctx, name, "/readyz")
}

func (e *Clients) ready(ctx context.Context, name, path string) error {
	h, err := e.Hosts.Get(name)
	if err != nil {
		return err
	}
	return kube.ReadyAt(ctx, h.Dial, e.model().Secrets.Trusted(pki.ClusterCA), components.APIServerPort, path)
}

// Others are the control planes beside the named one.
func (e *Clients) Others(name string) []string {
	var out []string
	for _, h := range e.Cluster.Planes() {
		if h.Name != name {
			out = append(out, h.Name)
		}
	}
	return out
}

// AnyServing reports whether an API server is ready, which proves that etcd works even if its members cannot be queried.
func (e *Clients) AnyServing(ctx context.Context) bool {
	ctx, cancel := timescale.WithTimeout(ctx, readiness)
	defer cancel()
	var serving atomic.Bool
	var probes sync.WaitGroup
	for _, h := range e.Cluster.APIHosts() {
		probes.Go(func() { serving.CompareAndSwap(false, e.Serving(ctx, h.Name) == nil) })
	}
	probes.Wait()
	return serving.Load()
}
