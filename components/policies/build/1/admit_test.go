package main

import (
	"net"
	"slices"
	"testing"
)

// expect checks whether a TCP connection can be established.
func (w world) expect(t *testing.T, from, address string, allowed bool) {
	t.Helper()
	timeout := silence
	if allowed {
		timeout = patience
	}
	w[from].do(func() {
		conn, err := net.DialTimeout("tcp", address, timeout)
		if (err == nil) != allowed {
			t.Errorf("%s to %s: error %v, want allowed=%t", from, address, err, allowed)
		}
		if err == nil {
			_ = conn.Close()
		}
	})
}

func TestPodStartedAfterTheLastUpdateIsBlocked(t *testing.T) {
	w := newWorld(t)
	const unrelated = `{podSelector: {matchLabels: {app: other}}, policyTypes: [Ingress]}`
	check := func(allowed bool) {
		for _, web := range []string{"10.1.0.2:80", "[fd00:1::2]:80"} {
			w.expect(t, "db", web, allowed)
			w.expect(t, "node", web, true) // kubelet probes
		}
		w.expect(t, "web", "10.9.0.2:80", allowed)
		w.expect(t, "web", "10.1.0.3:80", allowed)
		w.expect(t, "db", "10.9.0.2:80", true)
	}
	before := shop(t, unrelated)
	before.pods = slices.DeleteFunc(before.pods, func(p *pod) bool { return p.Name == "web" })
	w.apply(t, new(table), before)
	check(false)
	w.apply(t, new(table), shop(t, unrelated))
	check(true)
}

func TestLinkLocalAddressesDoNotBypassPolicies(t *testing.T) {
	w := newWorld(t)
	w["node"].run(t, "", "sysctl", "-w", "net.bridge.bridge-nf-call-ip6tables=0")
	w["web"].run(t, "", "ip", "addr", "add", "fe80::2/64", "dev", "eth0", "nodad")
	w["db"].run(t, "", "ip", "addr", "add", "fe80::3/64", "dev", "eth0", "nodad")
	w["web"].do(func() {
		listener, err := net.Listen("tcp6", "[::]:8099")
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { _ = listener.Close() })
	})
	w.expect(t, "db", "[fe80::2%eth0]:8099", true)
	w.apply(t, new(table), shop(t, nobody))
	w.expect(t, "db", "[fe80::2%eth0]:8099", false)
}
