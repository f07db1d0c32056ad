package status

import (
	"context"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// refusing is a host whose connections fail.
type refusing struct {
	host.Host
	err error
}

func (r refusing) Dial(context.Context, string, string) (net.Conn, error) { return nil, r.err }

func collect(into *[]finding.Finding) func(finding.Finding) {
	return func(f finding.Finding) { *into = append(*into, f) }
}

func TestEtcdLeaderIsMissingOnlyOnEvidence(t *testing.T) {
	unchecked := Member{Health: Unknown}
	stopped := unchecked.withUnit(observe.ParseVitals("down etcd.service inactive\n"))
	follower, leaderless := fill(unchecked, etcdapi.Status{}), Member{Health: Unhealthy, leaderless: true}
	for name, tt := range map[string]struct {
		members []Member
		want    []string
	}{
		"the only host is unreachable":     {[]Member{unchecked}, []string{"cannot determine whether etcd has a leader: 1 of 1 members could not be checked"}},
		"the leader's host is unreachable": {[]Member{unchecked, follower, follower}, nil},
		"a minority is stopped":            {[]Member{stopped, unchecked, unchecked}, []string{"cannot determine whether etcd has a leader: 2 of 3 members could not be checked"}},
		"a majority is stopped":            {[]Member{stopped, stopped, unchecked}, []string{"etcd has no leader"}},
		"a member reports no leader":       {[]Member{leaderless, unchecked, unchecked}, []string{"etcd has no leader"}},
		"a member is partitioned":          {[]Member{leaderless, follower, unchecked}, nil},
	} {
		var got []string
		judgeLeader("dev.yaml", tt.members, func(f finding.Finding) { got = append(got, f.Message) })
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestEtcdMembersIncludeUnreachableHosts(t *testing.T) {
	e := env(t, hosttest.NewFake("cp-1"))
	plane := e.Cluster.Inventory.ControlPlanes()[0].Name
	e.Use(e.Cluster.Excluding(plane))
	if got := memberNames(e); !slices.Contains(got, plane) {
		t.Errorf("members %q lack %s", got, plane)
	}
}

func TestSlowHostIsUnknownAfterTheScaledLimit(t *testing.T) {
	h := hosttest.NewFake("cp-1")
	e := env(t, h)
	h.Handle(func(ctx context.Context, _ host.Cmd) (host.Result, error) {
		<-ctx.Done()
		return host.Result{}, ctx.Err()
	}, "sh")
	synctest.Test(t, func(t *testing.T) {
		ctx, began := timescale.NewContext(t.Context()), time.Now()
		timescale.Raise(ctx, 3)
		plane := e.Cluster.Inventory.ControlPlanes()[0]
		got, err := describeHost(e.Cluster, cluster.Snapshot{}, e.Cluster.Secrets, plane), observe.ReadVitals(ctx, h, plane, nil).Err
		if err == nil || !strings.Contains(err.Error(), "no response within 30s") || time.Since(began) != 30*time.Second {
			t.Fatalf("after %s: %v", time.Since(began), err)
		}
		if member, server := readMember(ctx, e, plane.Name, err, nil), readServer(ctx, e, plane.Name, err, nil); got.Network != unknown || member.Health != Unknown || server.Health != Unknown {
			t.Errorf("network %s, etcd %s, API server %s, want unknown", got.Network, member.Health, server.Health)
		}
	})
}

func TestAPIServerIsUnhealthyOnlyIfItWasReached(t *testing.T) {
	for err, want := range map[error]Health{
		syscall.ECONNREFUSED:                              Unhealthy,
		context.DeadlineExceeded:                          Unknown,
		host.ErrForwarding:                                Unknown,
		&host.UnreachableError{Host: "cp-1", Err: io.EOF}: Unknown,
	} {
		e := env(t, refusing{hosttest.NewFake("cp-1"), err})
		var found []finding.Finding
		got := readServer(t.Context(), e, e.Cluster.Inventory.ControlPlanes()[0].Name, nil, collect(&found))
		if got.Health != want || len(found) != 1 || strings.HasPrefix(found[0].Message, "cannot check") != (want == Unknown) {
			t.Errorf("%v: %s and %q, want %s", err, got.Health, lines(found), want)
		}
	}
}

func TestRestartsAreUncheckedIfTheJournalTimesOut(t *testing.T) {
	const tools = `systemctl() { printf 'Id=etcd.service\nActiveState=active\nMainPID=0\nNRestarts=9\n'; }
timeout() { [ "$1" = 6 ] && return 124; }
`
	ctx := timescale.NewContext(t.Context())
	timescale.Raise(ctx, 3)
	h := hosttest.NewFake("cp-1")
	h.Handle(func(_ context.Context, cmd host.Cmd) (host.Result, error) {
		out, err := exec.Command("sh", slices.Concat([]string{"-c", tools + cmd.Args[2]}, cmd.Args[3:])...).Output()
		return host.Result{Stdout: out}, err
	}, "sh")
	vitals := observe.ReadVitals(ctx, h, inventory.Host{}, []string{"etcd.service"})
	err := vitals.Err
	want := []string{"cp-1: cannot check how often units restarted: reading the journal timed out"}
	if got := lines(uncheckedRestarts(Host{Name: "cp-1", vitals: vitals})); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestVirtualIPIsProbed(t *testing.T) {
	for name, tt := range map[string]struct {
		reachable bool
		dial      error
		health    Health
		problem   string
	}{
		"no host has it":   {true, syscall.EHOSTUNREACH, Unhealthy, "journalctl --unit clusterctl-vip"},
		"SSH fails":        {true, host.ErrForwarding, Unknown, "cannot check the virtual IP 192.0.2.100"},
		"host unreachable": {false, nil, Unknown, ""},
	} {
		e := env(t, refusing{hosttest.NewFake("cp-1"), tt.dial})
		e.Cluster.Spec.Spec.ControlPlane.VirtualIP = "192.0.2.100"
		plane := e.Cluster.Inventory.ControlPlanes()[0]
		s := Status{Hosts: []Host{{Name: plane.Name, Role: string(plane.Role), Reachable: tt.reachable}}}
		var found []finding.Finding
		s.readVirtualIP(t.Context(), e, collect(&found))
		if text := strings.Join(lines(found), "\n"); s.VirtualIP.Health != tt.health || !strings.Contains(text, tt.problem) || (text == "") != (tt.problem == "") {
			t.Errorf("%s: %+v, problems %q", name, s.VirtualIP, text)
		}
	}
}

func TestLeaseWebhooksAreReported(t *testing.T) {
	rules := func(operation admissionv1.OperationType, group, resource string) []admissionv1.RuleWithOperations {
		return []admissionv1.RuleWithOperations{{Operations: []admissionv1.OperationType{operation},
			Rule: admissionv1.Rule{APIGroups: []string{group}, Resources: []string{resource}}}}
	}
	all := rules("*", "*", "*")
	notSystem := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpNotIn, Values: []string{"kube-system"}}}}
	e := env(t, hosttest.NewFake("cp-1"))
	e.Kube = &kube.Client{Interface: fake.NewClientset(
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", Labels: map[string]string{corev1.LabelMetadataName: "kube-system"}}},
		&admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "policy"}, Webhooks: []admissionv1.ValidatingWebhook{
			{Name: "everything", Rules: all, FailurePolicy: new(admissionv1.Ignore), NamespaceSelector: &metav1.LabelSelector{}},
			{Name: "other-namespaces", Rules: all, NamespaceSelector: notSystem},
			{Name: "labelled", Rules: all, ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"check": "yes"}}},
			{Name: "pods", Rules: rules("*", "", "pods")},
			{Name: "deletions", Rules: rules(admissionv1.Delete, "*", "*")},
		}},
		&admissionv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "defaults"}, Webhooks: []admissionv1.MutatingWebhook{
			{Name: "leases", Rules: rules(admissionv1.Update, "coordination.k8s.io", "leases"), MatchConditions: []admissionv1.MatchCondition{{}}},
		}},
	)}
	s := Status{VirtualIP: &VirtualIP{}}
	s.readLeaseWebhooks(t.Context(), e)
	const effect = "; if it is slow or fails, it delays the virtual IP's failover and can stop the controllers; exclude kube-system in the webhook's namespace selector, or Leases in its rules"
	want := []string{
		`webhook everything (ValidatingWebhookConfiguration "policy") matches Leases in kube-system` + effect,
		`webhook leases (MutatingWebhookConfiguration "defaults") matches Leases in kube-system, unless its matchConditions exclude them` + effect,
	}
	if got := lines(s.Warnings); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
