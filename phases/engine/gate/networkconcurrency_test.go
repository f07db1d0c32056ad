package gate_test

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// networkCondition returns the network check of a cluster whose hosts make all connections with dial.
func networkCondition(t *testing.T, model *cluster.Model, dial func(hostName string) (net.Conn, error)) health.Condition {
	t.Helper()
	e, err := engine.NewEnv(model, host.NewPool(model.Inventory, func(h inventory.Host) host.Host {
		f := hosttest.NewFake(h.Name)
		f.HandleDial(func(context.Context, string, string) (net.Conn, error) { return dial(h.Name) })
		return f
	}), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	e.Kube = &kube.Client{Interface: fake.NewClientset()}
	conditions := gate.Verify(e)
	return conditions[slices.IndexFunc(conditions, func(c health.Condition) bool { return c.Name == "cluster network healthy" })]
}

func TestNetworkCheckRetriesOnlyFailedHosts(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 2, "  network: {cni: none}\n"))
	model := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
	leaf, _ := model.Secrets.Leaf(inv.ControlPlanes()[0].Name, pki.APIServer)
	pair, err := tls.X509KeyPair(leaf.CertPEM, leaf.KeyPEM.Reveal())
	if err != nil {
		t.Fatal(err)
	}
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	api.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	api.StartTLS()
	defer api.Close()
	failing := "worker-1"
	network := networkCondition(t, model, func(name string) (net.Conn, error) {
		if name == failing {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(t.Context(), "tcp", api.Listener.Addr().String())
	})
	for range 2 {
		if err := network.Check(t.Context()); err == nil || !strings.HasPrefix(err.Error(), "worker-1: ") {
			t.Fatalf("want an error for worker-1, got: %v", err)
		}
	}
	failing = "worker-2"
	if err := network.Check(t.Context()); err != nil {
		t.Errorf("every host has passed, got: %v", err)
	}
}

func TestNetworkCheckLimitsConcurrentHosts(t *testing.T) {
	s, inv := phasetest.Parse(t, phasetest.SSHSpec("v1.37.4", 1, 99, "  network: {cni: none}\n"))
	model := phasetest.ValueOf(t, s, inv, phasetest.NewSecrets(t))
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		dialed, release := map[string]bool{}, make(chan struct{})
		network := networkCondition(t, model, func(name string) (net.Conn, error) {
			mu.Lock()
			dialed[name] = true
			mu.Unlock()
			<-release
			return nil, net.ErrClosed
		})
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
