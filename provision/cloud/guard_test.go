package cloud

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/cloud/aws"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/plugin"
)

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestHostDiffsAreRefined(t *testing.T) {
	inputs := func(tag string, root, etcd float64) map[string]any {
		tags := map[string]any{"environment": tag}
		return map[string]any{
			"tags": tags, "rootBlockDevice": map[string]any{"tags": tags, "volumeSize": root}, "ebsBlockDevices": []any{map[string]any{"tags": tags, "volumeSize": etcd}},
		}
	}
	k := awsCluster(t)
	k.cluster.Seen.Machines = map[string]string{"aws-cp-1": "i-1"}
	judge := func(op engine.Op, after map[string]any, fields ...string) error {
		s := ofHost(op, instance, "aws-cp-1", fields...)
		s.Old, s.New = inputs("test", 50, 20), after
		return refuse(k, []engine.Step{k.refine(s)})
	}
	wantError(t, judge(engine.Update, inputs("prod", 50, 20), "rootBlockDevice", "tags", "tagsAll"), "")
	wantError(t, judge(engine.Update, inputs("prod", 60, 20), "rootBlockDevice", "tags"), "rootBlockDevice.volumeSize 50 -> 60")
	wantError(t, judge(engine.Update, inputs("test", 50, 20), "rootBlockDevice"), "")
	wantError(t, judge(engine.Same, inputs("test", 50, 40)), "(ebsBlockDevices[0].volumeSize 20 -> 40)")
	k.cluster.Spec.Spec.Provider.AWS.Packages = []string{"jq"}
	wantError(t, judge(engine.Same, inputs("test", 50, 20)), "aws-cp-1 (packages)")
	k.cluster.Seen.Boot = map[string]layout.BootSettings{"aws-cp-1": k.cluster.BootSettings("new")}
	wantError(t, judge(engine.Same, inputs("test", 50, 20)), "")
}

func TestUnknownValuesAreNotShown(t *testing.T) {
	if got := change("targetId", map[string]any{"targetId": "i-1"}, map[string]any{"targetId": plugin.UnknownStringValue}); got != "targetId" {
		t.Errorf("got %q", got)
	}
}

// reachableCluster has one existing host, which prints output for every command.
func reachableCluster(t *testing.T, output string) (*Provider, known) {
	t.Helper()
	server := hosttest.NewServer(t, hosttest.ServerOptions{Exec: func(s hosttest.Session) int {
		s.Begin()
		_, _ = io.WriteString(s.Stdout, output)
		return 0
	}})
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, server.Addr().String())
	}
	p, k := New(Options{StateDir: t.TempDir(), SSH: sshhost.Options{Dial: dial, Home: t.TempDir()}}), awsCluster(t)
	k.cluster.Spec.Spec.Provider.AWS.User = "root"
	k.cluster.Machines, k.cluster.Seen.Machines = k.cluster.Machines[:1], map[string]string{"aws-cp-1": "i-1"}
	_, err := p.ensureKey(k.cluster.Spec, false)
	wantError(t, err, "")
	wantError(t, p.writeKnownHosts([]string{hostKeyLine("10.0.4.1", server.HostKeys()[0], "i-1")}), "")
	return p, k
}

func TestGuard(t *testing.T) {
	p, k := reachableCluster(t, "203.0.113.9 50000 10.0.4.1 22\n")
	guard := func(s engine.Step) error { return p.guard(t.Context(), k, []engine.Step{s}) }
	closes := func(cidr string) engine.Step {
		return engine.Step{Op: engine.Delete, Old: map[string]any{"cidrIpv4": cidr, "fromPort": 22.0}}
	}
	key, bastion := engine.Step{Op: engine.Replace, Type: aws.KeyPairType}, engine.Step{Op: engine.Delete, Type: instance, Name: "aws-bastion"}
	wantError(t, guard(engine.Step{Op: engine.Replace, Type: "aws:lb/loadBalancer:LoadBalancer"}), "; revert the change, or create a new cluster")
	wantError(t, guard(closes("203.0.113.0/24")), "203.0.113.9; keep that address in sshFrom until you connect from one of the new ranges")
	for _, s := range []engine.Step{closes("192.0.2.0/24"), key, bastion} {
		wantError(t, guard(s), "")
	}

	p.opts.SSH.ConnectTimeout = time.Millisecond
	p.opts.SSH.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	wantError(t, guard(closes("203.0.113.0/24")), "")
	wantError(t, guard(key), "; add the new public key to authorized_keys on every host and any bastion, or go back to the old key")
	wantError(t, guard(bastion), "; first, set access.ssh back to bastion; next, allow tcp/22 from your private network in access.additionalRules and run: clusterctl up "+k.cluster.Spec.Path+"; after that, you can remove the bastion from the spec")

	wantError(t, p.writeKnownHosts(nil), "")
	wantError(t, guard(key), "; to record the host keys, put the old key back in keyPath and run: clusterctl up ")
}

func TestFailedUserDataStopsUp(t *testing.T) {
	for status, want := range map[string]string{"0\n": "", "7\n": "/log on the host; to retry after you fix the cause, run "} {
		p, k := reachableCluster(t, status)
		k.cluster.Seen.Boot = map[string]layout.BootSettings{"aws-cp-1": {"userData": "digest"}}
		wantError(t, p.await(t.Context(), k, p.inventory(k), event.Discard), want)
	}
}
