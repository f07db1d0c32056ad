package gate_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/phases/phasetest"
	"clusterctl/provision/host"
	"clusterctl/provision/host/hosttest"
	"clusterctl/provision/inventory"
)

func TestNetworkCheckLimitsConcurrentHosts(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.3", 1, 99, "  network: {cni: none}\n"))
	model := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		dialed, release := map[string]bool{}, make(chan struct{})
		e, err := engine.NewEnv(model, host.NewPool(inv, func(h inventory.Host) host.Host {
			f := hosttest.NewFake(h.Name)
			f.HandleDial(func(context.Context, string, string) (net.Conn, error) {
				mu.Lock()
				dialed[h.Name] = true
				mu.Unlock()
				<-release
				return nil, net.ErrClosed
			})
			return f
		}), phases.Up())
		if err != nil {
			t.Fatal(err)
		}
		e.Kube = &kube.Client{Interface: fake.NewClientset()}
		conditions := gate.Verify(e)
		network := conditions[slices.IndexFunc(conditions, func(c health.Condition) bool { return c.Name == "cluster network healthy" })]
		result := make(chan error)
		go func() { result <- network.Check(t.Context()) }()
		synctest.Wait()
		if len(dialed) != 64 {
			t.Errorf("%d hosts are checked at once, want 64", len(dialed))
		}
		close(release)
		if err := <-result; err == nil || strings.Count(err.Error(), "local load balancer") != len(inv.Hosts) {
			t.Errorf("want an error for each host, got: %v", err)
		}
	})
}
