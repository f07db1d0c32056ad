package cloud

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/host/sshhost"
)

func TestOnlyUnusedHostsAreRecreated(t *testing.T) {
	const replaced, removed = "aws-cp-1", "aws-gone-1"
	for name, c := range map[string]struct {
		firstRun, visited, hasData, unreachable, started, adopted bool
		want                                                      []string
	}{
		"failed first run":                       {firstRun: true, want: []string{replaced, removed}},
		"failed host checks":                     {visited: true, want: []string{replaced}},
		"lost state directory":                   {},
		"etcd has started":                       {visited: true, started: true},
		"etcd data that the state does not know": {firstRun: true, visited: true, hasData: true},
		"old copy of the first run's state":      {firstRun: true, hasData: true},
		"host that has never responded":          {firstRun: true, unreachable: true, want: []string{replaced, removed}},
		"host that no longer responds":           {firstRun: true, visited: true, unreachable: true},
		"machine of another run":                 {firstRun: true, adopted: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := hosttest.NewServer(t, hosttest.ServerOptions{Exec: func(s hosttest.Session) int {
				s.Begin()
				if c.hasData && strings.Contains(s.Command, "/var/lib/etcd/member") {
					return 1
				}
				return 0
			}})
			dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
				if c.unreachable {
					return nil, net.ErrClosed
				}
				return (&net.Dialer{}).DialContext(ctx, network, server.Addr().String())
			}
			p, k := New(Options{StateDir: t.TempDir(), SSH: sshhost.Options{Dial: dial, Home: t.TempDir()}, EtcdStarted: func() bool { return c.started }}), awsCluster(t)
			k.cluster.Spec.Spec.Provider.AWS.User = "root"
			_, err := p.ensureKey(k.cluster.Spec, false)
			wantError(t, err, "")
			if c.firstRun {
				wantError(t, p.beginFirstRun(k), "")
			}
			k.cluster.Seen.Machines, k.cluster.Seen.Addresses = map[string]string{replaced: "i-1"}, map[string]netip.Addr{replaced: netip.MustParseAddr("10.0.4.1")}
			wantError(t, p.beginFirstRun(k), "") // Existing machines get no marker.
			if c.visited {
				wantError(t, p.writeKnownHosts([]string{hostKeyLine("10.0.4.1", server.HostKeys()[0], "i-1")}), "")
			}
			steps := []engine.Step{ofHost(engine.Replace, instance, replaced, "ami"), ofHost(engine.Delete, instance, removed), ofHost(engine.Same, instance, "aws-cp-2")}
			steps[2].Adopted = c.adopted
			if got := p.unusedHosts(t.Context(), k, steps); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
