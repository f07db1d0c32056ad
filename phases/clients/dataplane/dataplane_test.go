package dataplane

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
)

// silent is a host from where every connection is accepted and nothing ever answers: what a lost rule looks like.
type silent struct{ *hosttest.Fake }

func (silent) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if strings.HasPrefix(addr, "10.244.4.") {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if strings.HasPrefix(addr, "192.0.2.5:") {
		return nil, errors.New("ssh: rejected: connect failed (No route to host)")
	}
	if strings.HasPrefix(addr, "10.244.3.") {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return near, nil
}

// TestEverythingThatDoesNotAnswerIsNamed, at once and within the patience of one question.
func TestEverythingThatDoesNotAnswerIsNamed(t *testing.T) {
	pod := func(host, addr string) Pod {
		return Pod{Name: "pod dns", Host: host, Address: netip.MustParseAddrPort(addr)}
	}
	got := Ask(t.Context(), silent{hosttest.NewFake("worker-1")}, Target{
		Service: netip.MustParseAddr("10.96.0.1"), DNS: netip.MustParseAddr("10.96.0.10"), Domain: "cluster.local", VXLANPort: 8473,
		Pods: []Pod{pod("worker-1", "10.244.3.1:53"), pod("worker-2", "10.244.2.1:53"), pod("worker-3", "10.244.3.9:53"),
			{Name: "the pod network", Host: "worker-2", Address: netip.MustParseAddrPort("10.244.2.0:10250"), TLS: true},
			{Name: "the pod network", Host: "worker-4", Address: netip.MustParseAddrPort("10.244.4.0:10250"), TLS: true}},
		Ports: []Pod{{Name: "the kubelet", Host: "worker-4", Address: netip.MustParseAddrPort("10.244.4.1:10250")},
			{Name: "the kubelet", Host: "worker-5", Address: netip.MustParseAddrPort("192.0.2.5:10250")},
			{Name: "the kubelet that is being restarted", Host: "worker-3", Address: netip.MustParseAddrPort("10.244.3.1:10250")}},
	})
	want := []string{"cannot reach the API server through the host's local load balancer: ", "service address 10.96.0.1:443: ", "lookup of kubernetes.default.svc.cluster.local through cluster DNS at 10.96.0.10:53: ",
		"cannot reach pod dns on worker-3 (10.244.3.9:53): connection refused",
		"full-size packets to worker-2 (10.244.2.0:10250) are lost on the pod network, but small ones arrive; the path MTU may be lower than " +
			"the hosts' interface MTU; lower spec.network.mtu or the MTU of all hosts, then reboot the hosts",
		"cannot reach worker-4 (10.244.4.0:10250) over the pod network: no response within 3s; check that UDP port 8473 (VXLAN) is open between the hosts; on VMware with NSX, change spec.network.vxlanPort",
		"cannot reach the kubelet on worker-4 (10.244.4.1:10250): no response within 3s; check that TCP port 10250 on worker-4 is reachable from worker-1",
		"cannot reach the kubelet on worker-5 (192.0.2.5:10250): ssh: rejected: connect failed (No route to host); check that TCP port 10250 on worker-5 is reachable from worker-1"}
	if len(got) != len(want) {
		t.Fatalf("got %q", got)
	}
	for i, err := range got {
		if !strings.HasPrefix(err.Error(), want[i]) {
			t.Errorf("got %q, want %q", err, want[i])
		}
	}
}

// TestAKubeletTakesFullPackets, whatever its certificate says, and whether or not it wants one.
func TestAKubeletTakesFullPackets(t *testing.T) {
	kubelet := httptest.NewUnstartedServer(nil)
	kubelet.EnableHTTP2, kubelet.TLS = true, &tls.Config{ClientAuth: tls.RequestClientCert}
	kubelet.StartTLS()
	defer kubelet.Close()
	h := hosttest.NewFake("worker-1")
	h.HandleDial((&net.Dialer{}).DialContext)
	if err := askPod(t.Context(), h, Pod{Address: netip.MustParseAddrPort(kubelet.Listener.Addr().String()), TLS: true}, Target{}); err != nil {
		t.Error(err)
	}
}
