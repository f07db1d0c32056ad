package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"
)

// leaseTimeout is that of testdata/tunnel.nft.
const leaseTimeout = time.Minute

func nodeAt(name, address string) *corev1.Node {
	return &corev1.Node{Name: name, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{
		{Type: corev1.NodeInternalIP, Address: address}, {Type: corev1.NodeExternalIP, Address: "203.0.113.1"},
	}}}
}

// fakeFilter keeps what a learner has admitted, until the lease expires.
type fakeFilter struct {
	mu        sync.Mutex
	addresses []netip.Addr
	renewed   time.Time
}

func (f *fakeFilter) admit(_ context.Context, addresses []netip.Addr) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.addresses, f.renewed = addresses, time.Now()
	return nil
}

// requireAfter lets time pass. The filter must then admit the wanted addresses, or "any".
func (f *fakeFilter) requireAfter(t *testing.T, d time.Duration, want string) {
	t.Helper()
	time.Sleep(d)
	f.mu.Lock()
	defer f.mu.Unlock()
	got := fmt.Sprint(f.addresses)
	if time.Since(f.renewed) > leaseTimeout {
		got = "any"
	}
	if got != want {
		t.Errorf("the filter admits %s, want %s", got, want)
	}
}

func startLearner(t *testing.T, client *fake.Clientset, path string) *fakeFilter {
	t.Helper()
	learner, err := newPeerLearner(client, path)
	if err != nil {
		t.Fatal(err)
	}
	filter := new(fakeFilter)
	learner.admit = filter.admit
	var running sync.WaitGroup
	running.Go(func() { learner.run(t.Context()) })
	t.Cleanup(running.Wait)
	return filter
}

// failingUntil returns an API with one node, which fails to list it until a time.
func failingUntil(end time.Time, err error) *fake.Clientset {
	client := fake.NewClientset(nodeAt("new", "192.0.2.9"))
	client.PrependReactor("list", "nodes", func(k8stesting.Action) (bool, runtime.Object, error) {
		return time.Now().Before(end), nil, err
	})
	return client
}

func TestLearnerFollowsTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := fake.NewClientset(nodeAt("a", "192.0.2.1"))
		nodes, filter := client.CoreV1().Nodes(), startLearner(t, client, filepath.Join(t.TempDir(), "peers.json"))
		filter.requireAfter(t, 2*time.Second, "[192.0.2.1]")

		b := nodeAt("b", "192.0.2.2")
		_, created := nodes.Create(t.Context(), b, metav1.CreateOptions{})
		filter.requireAfter(t, 2*time.Second, "[192.0.2.1 192.0.2.2]")

		b.Annotations = map[string]string{"flannel.alpha.coreos.com/public-ip": "198.51.100.2", "flannel.alpha.coreos.com/public-ipv6": "2001:db8::2"}
		_, updated := nodes.Update(t.Context(), b, metav1.UpdateOptions{})
		filter.requireAfter(t, 2*time.Second, "[192.0.2.1 192.0.2.2 198.51.100.2 2001:db8::2]")

		_, odd := nodes.Create(t.Context(), nodeAt("odd", "0.0.0.0/0 }"), metav1.CreateOptions{})
		deleted := nodes.Delete(t.Context(), "b", metav1.DeleteOptions{})
		filter.requireAfter(t, 2*time.Second, "[192.0.2.1]")
		filter.requireAfter(t, time.Hour, "[192.0.2.1]")
		if err := errors.Join(created, updated, odd, deleted); err != nil {
			t.Error(err)
		}
	})
}

func TestLearnerAfterAReboot(t *testing.T) {
	// client-go's error handlers limit their rate by the real clock, so they would sleep for years in a bubble.
	handlers := utilruntime.ErrorHandlers
	utilruntime.ErrorHandlers = nil
	t.Cleanup(func() { utilruntime.ErrorHandlers = handlers })
	down := errors.New("connection refused")
	for name, c := range map[string]struct {
		err    error
		damage func(path string) error
		want   string
	}{
		"API down":          {down, nil, "[192.0.2.1]"},
		"no list":           {down, os.Remove, "any"},
		"damaged list":      {down, func(path string) error { return os.Truncate(path, 12) }, "any"},
		"login is refused":  {apierrors.NewUnauthorized("expired"), nil, "any"},
		"access is refused": {apierrors.NewForbidden(corev1.Resource("nodes"), "", errors.New("no role")), nil, "any"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tunnel", "peers.json")
			synctest.Test(t, func(t *testing.T) {
				startLearner(t, fake.NewClientset(nodeAt("old", "192.0.2.1")), path).requireAfter(t, 2*time.Second, "[192.0.2.1]")
			})
			if c.damage != nil {
				if err := c.damage(path); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Test(t, func(t *testing.T) {
				filter := startLearner(t, failingUntil(time.Now().Add(10*time.Minute), c.err), path)
				filter.requireAfter(t, 9*time.Minute, c.want)
				filter.requireAfter(t, 3*time.Minute, "[192.0.2.9]")
			})
		})
	}
}

const tunnelPort = 8472

// arrives reports whether a datagram from one of a place's addresses reaches the tunnel port of an address.
func (w world) arrives(t *testing.T, from, to string, source, destination netip.Addr) bool {
	t.Helper()
	var listener, sender *net.UDPConn
	var errs [2]error
	target := net.UDPAddrFromAddrPort(netip.AddrPortFrom(destination, tunnelPort))
	w[to].do(func() { listener, errs[0] = net.ListenUDP("udp", target) })
	w[from].do(func() { sender, errs[1] = net.DialUDP("udp", &net.UDPAddr{IP: source.AsSlice()}, target) })
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = listener.Close(), sender.Close() }()
	if _, err := sender.Write([]byte("?")); err != nil {
		t.Fatal(err)
	}
	if err := listener.SetReadDeadline(time.Now().Add(silence)); err != nil {
		t.Fatal(err)
	}
	_, err := listener.Read(make([]byte, 1))
	return err == nil
}

// TestKernelFiltersTheTunnelPort uses "far" as another node, "user" as a stranger and "guest" as a peer that the spec lists.
func TestKernelFiltersTheTunnelPort(t *testing.T) {
	w := newWorld(t)
	addresses := map[string][]netip.Addr{"node": {netip.MustParseAddr("10.3.0.1"), netip.MustParseAddr("fd00:3::1")}}
	for _, p := range places[1:] {
		addresses[p.name] = p.addresses()
	}
	require := func(want map[string]bool) {
		t.Helper()
		for route, passes := range want {
			from, to, _ := strings.Cut(route, " to ")
			for family, source := range addresses[from] {
				got := w.arrives(t, from, to, source, addresses[to][family])
				for began := time.Now(); passes && !got && time.Since(began) < patience; {
					got = w.arrives(t, from, to, source, addresses[to][family])
				}
				if got != passes {
					t.Errorf("%s from %s arrives: %t, want %t", route, source, got, passes)
				}
			}
		}
	}
	load := func() { w["node"].run(t, "", "nft", "--file", "testdata/tunnel.nft") }
	learn := func(peers ...netip.Addr) {
		w["node"].do(func() {
			if err := new(tunnelFilter).admit(t.Context(), peers); err != nil {
				t.Error(err)
			}
		})
	}
	require(map[string]bool{"web to node": true, "web to far": true})

	load()
	onlyPods := map[string]bool{"far to node": true, "user to node": true, "web to node": false, "web to far": false, "web to db": true}
	require(onlyPods)

	learn(addresses["far"]...)
	onlyPeers := map[string]bool{"far to node": true, "guest to node": true, "user to node": false, "web to node": false, "web to far": false, "web to db": true}
	require(onlyPeers)
	load()
	require(onlyPeers)
	learn(addresses["user"]...)
	require(map[string]bool{"far to node": false, "user to node": true})

	w["node"].run(t, "flush set inet clusterctl-tunnel lease\nadd element inet clusterctl-tunnel lease { udp timeout 100ms }", "nft", "--file", "-")
	require(onlyPods)
}
