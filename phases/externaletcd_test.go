package phases_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

const externalSpec = "  etcd: {external: {endpoints: ['https://etcd.example.com:2379'], caFile: ca.pem, certFile: c.pem, keyFile: k.pem}}\n"

// external is a cluster whose etcd others run.
func external(t *testing.T) *cluster.Model {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, externalSpec), phasetest.NewSecrets(t))
	c.Texts = components.Texts{{Path: "ca.pem"}: []byte("the authority"), {Path: "c.pem"}: []byte("the certificate"), {Path: "k.pem"}: []byte("a key that nobody sees")}
	return c
}

func TestNoHostRunsAnExternalEtcd(t *testing.T) {
	planned := phasetest.PlanOf(t, external(t), phases.Up(), nil)
	golden.Check(t, "testdata/external-etcd.plan", titles(planned))
	if strings.Contains(text(planned), "nobody sees") {
		t.Error("the plan shows the key")
	}
	var server, login string
	for s := range engine.Each(planned) {
		f, _ := s.Want.(resource.File)
		switch s.Key.Name {
		case "/etc/systemd/system/kube-apiserver.service":
			server = string(f.Content)
		case components.EtcdClientPath:
			login = string(f.Content)
			if f.Mode != 0o600 || !f.Secret {
				t.Errorf("the key's file has the mode %o, secret %v", f.Mode, f.Secret)
			}
		}
	}
	for _, want := range []string{"--etcd-servers=https://etcd.example.com:2379", "--etcd-prefix=/clusterctl/dev"} {
		if !strings.Contains(server, want) {
			t.Errorf("API servers lack %s:\n%s", want, server)
		}
	}
	if login != "the certificate\na key that nobody sees" {
		t.Errorf("they log in with %q", login)
	}
}

// TestNothingIsCopiedToAnExternalEtcd, nor from there.
func TestNothingIsCopiedToAnExternalEtcd(t *testing.T) {
	theirs := external(t)
	ours := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
	for _, c := range []*cluster.Model{theirs, ours} {
		if refused := cluster.Refusals(c); len(refused) > 0 {
			t.Errorf("it stays where it is: refused %+v", refused)
		}
	}
	theirs.Identity, ours.Identity = ours.Identity, theirs.Identity
	for c, do := range map[*cluster.Model]string{theirs: "remove spec.etcd.external, or create a new cluster", ours: "add spec.etcd.external back, or create a new cluster"} {
		if refused := cluster.Refusals(c); len(refused) != 1 || !strings.HasPrefix(refused[0].Remedy.String(), do) {
			t.Errorf("refused %+v, want %q", refused, do)
		}
	}
}

// TestMembersMoveOnlyWhileOneAnswers: the new ones get their data from it.
func TestMembersMoveOnlyWhileOneAnswers(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	founded := phasetest.ClusterOf(t, one, secrets).Identity
	c := phasetest.ClusterOf(t, apart(one, 1), secrets)
	c.Identity = founded
	c = phasetest.Resolve(t, c, cluster.Snapshot{
		Facts: resource.Facts{
			resource.Aside{Host: "cp-1"}.Key():   resource.Present("data of an earlier life"),
			resource.Aside{Host: "etcd-1"}.Key(): resource.Gone(),
		},
		Reports: map[string]observe.Report{"cp-1": {}, "etcd-1": {}, "worker-1": {}},
	})
	refused := cluster.Refusals(c)
	if len(refused) != 1 || refused[0].Host != "cp-1" || !strings.HasPrefix(refused[0].Remedy.String(), "start etcd.service on this host, then retry; if etcd does not start, revert the spec and run: clusterctl up spec.yaml") {
		t.Errorf("refused %+v", refused)
	}
}

// TestHostsForEtcdAreNoNodes: they have a member, its backups and the renewal of certificates.
func TestHostsForEtcdAreNoNodes(t *testing.T) {
	var units []string
	for s := range engine.Each(phasetest.PlanOf(t, phasetest.ClusterOf(t, apart(one, 1), phasetest.NewSecrets(t)), phases.Up(), nil)) {
		if s.Key.Host == "etcd-1" && s.Key.Kind == resource.KindUnit {
			units = append(units, s.Key.Name)
		}
		if s.Key.Host == "cp-1" && s.Key.Name == "etcd.service" {
			t.Error("the control plane runs etcd, too")
		}
	}
	if want := []string{"etcd.service", "etcd-backup.timer", "etcd-drill.timer", "clusterctl-renewal.timer"}; !slices.Equal(units, want) {
		t.Errorf("units %v, want %v", units, want)
	}
}

// TestAShareOfAnEtcdBelongsToOneCluster, and is never taken for that of another, whose objects API servers would change.
func TestAShareOfAnEtcdBelongsToOneCluster(t *testing.T) {
	const others, nothing = "choose another spec.etcd.external.prefix; if the existing keys are no longer needed, delete them instead: etcdctl del --prefix /clusterctl/dev/",
		"revert the endpoints and prefix in spec.etcd.external, or restore the data"
	c := external(t)
	uid := c.Secrets.ClusterUID()
	for name, s := range map[string]struct {
		share etcdapi.Share
		runs  bool
		want  string // empty: it is the cluster's
	}{
		"a new cluster":                  {etcdapi.Share{}, false, ""},
		"a run that was cut off":         {etcdapi.Share{Owner: uid}, false, ""},
		"one that runs":                  {etcdapi.Share{Owner: uid, Keys: 300}, true, ""},
		"keys of another tool":           {etcdapi.Share{Keys: 300}, false, others},
		"another cluster that begins":    {etcdapi.Share{Owner: "another"}, false, others},
		"another cluster, and ours runs": {etcdapi.Share{Owner: "another", Keys: 300}, true, others},
		"another etcd, and ours runs":    {etcdapi.Share{}, true, nothing},
		"the data is gone, ours runs":    {etcdapi.Share{Owner: uid}, true, nothing},
		"a part of another cluster's":    {etcdapi.Share{Around: "/clusterctl"}, false, "choose a spec.etcd.external.prefix outside the prefixes of other clusters"},
	} {
		c.Running = nil
		if s.runs {
			c.Running = cluster.Versions{"worker-1": {"kubelet": "v1.37.4"}}
		}
		var got string
		if refused := check.JudgeShare(c, s.share); refused != nil {
			got = refused.Remedy.String()
		}
		if got != s.want {
			t.Errorf("%s: %q, want %q", name, got, s.want)
		}
	}
}

// TestAClusterKeepsItsExternalEtcdWhileItIsOff: nothing on its hosts shows then that it ever ran.
func TestAClusterKeepsItsExternalEtcdWhileItIsOff(t *testing.T) {
	off := cluster.Snapshot{Reports: map[string]observe.Report{"cp-1": {}, "worker-1": {}}}
	const prefix = "/clusterctl/dev"
	c := external(t)
	c.Identity.EtcdPrefix = prefix
	if refused := check.JudgeShare(c, etcdapi.Share{}); refused == nil {
		t.Error("it begins with nothing in another etcd")
	}
	if refused := check.JudgeShare(c, etcdapi.Share{Owner: c.Secrets.ClusterUID()}); refused != nil {
		t.Errorf("a first run that was cut off is not continued: %+v", refused)
	}
	c.Spec.Spec.Etcd.External.Prefix = "/other"
	if refused := cluster.Refusals(c); len(refused) != 1 || refused[0].Remedy.String() != "revert spec.etcd.external.prefix" {
		t.Errorf("below another prefix: refused %+v", refused)
	}
	own := phasetest.ClusterOf(t, one, c.Secrets)
	own.Identity = components.Identity{EtcdToken: own.Identity.EtcdToken, EtcdPrefix: prefix}
	own = phasetest.Resolve(t, own, off)
	if refused := cluster.Refusals(own); len(refused) != 1 || !strings.HasPrefix(refused[0].Remedy.String(), "add spec.etcd.external back, or create a new cluster") {
		t.Errorf("with etcd of its own: refused %+v", refused)
	}
}

// TestAnExternalEtcdIsLeftAlone when a control plane leaves that has the name of one of its members.
func TestAnExternalEtcdIsLeftAlone(t *testing.T) {
	c := external(t)
	c.Leaving = []cluster.Leaver{{Host: inventory.Host{Name: "etcd-a", Role: inventory.ControlPlane, Address: netip.MustParseAddr("192.0.2.99")}}}
	for s := range engine.Each(phasetest.PlanOf(t, c, phases.Up(), nil)) {
		if s.Key.Kind == resource.KindNoMember {
			t.Errorf("%s %s", s.Verb, s.Want.Title())
		}
	}
	c.Running = cluster.Versions{"cp-1": {"etcd": "v3.7.5"}}
	if refused := cluster.Refusals(c); len(refused) != 1 || refused[0].Remedy.String() != "run the external etcd on hosts outside the cluster" {
		t.Errorf("beside an etcd on a control plane: refused %+v", refused)
	}
}

// TestFoundersDoNotBeginAgainWhileOthersHoldTheData: all is switched off, and etcd is to move back.
func TestFoundersDoNotBeginAgainWhileOthersHoldTheData(t *testing.T) {
	c := phasetest.ClusterOf(t, one, phasetest.NewSecrets(t))
	c.Before.Hosts = []inventory.Host{{Name: "etcd-1", Role: inventory.Etcd, Address: netip.MustParseAddr("192.0.2.99")}}
	c = phasetest.Resolve(t, c, cluster.Snapshot{
		Facts: resource.Facts{
			resource.Aside{Host: "cp-1"}.Key():   resource.Gone(),
			resource.Aside{Host: "etcd-1"}.Key(): resource.Present("data"),
		},
		Reports: map[string]observe.Report{"cp-1": {}, "etcd-1": {}, "worker-1": {}},
	})
	if refused := cluster.Refusals(c); len(refused) == 0 || refused[0].Host != "etcd-1" {
		t.Errorf("refused %+v", refused)
	}
}

// TestAnExternalEtcdThatNobodyReachesIsNamedBeforeAnythingIsChanged, from each control plane: each has its own way there.
func TestAnExternalEtcdThatNobodyReachesIsNamedBeforeAnythingIsChanged(t *testing.T) {
	c := external(t)
	leaf, _ := c.Secrets.Leaf("", pki.Tool) // any certificate will do
	c.Texts = components.Texts{{Path: "ca.pem"}: c.Secrets.Trusted(pki.ClusterCA), {Path: "c.pem"}: leaf.CertPEM, {Path: "k.pem"}: leaf.KeyPEM.Reveal()}
	env, err := engine.NewEnv(c, host.NewPool(c.Inventory, func(h inventory.Host) host.Host {
		fake := hosttest.NewFake(h.Name)
		fake.HandleDial(func(_ context.Context, _, addr string) (net.Conn, error) {
			return nil, fmt.Errorf("no route to %s", addr)
		})
		return fake
	}), phases.Up())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		found := check.AskExternalEtcd(t.Context(), env)
		if len(found) != 1 || found[0].IsRefusal() || found[0].Host != "cp-1" || !strings.Contains(found[0].Message, "no route to etcd.example.com:2379") ||
			found[0].Remedy.String() != "check that the control-plane hosts can reach etcd, and check the certificate files in spec.etcd.external" {
			t.Errorf("found %+v", found)
		}
	})
}

// TestHostsForEtcdAreUpgradedOneByOne before any API server, the leader last.
func TestHostsForEtcdAreUpgradedOneByOne(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	before := phasetest.ClusterOf(t, apart(phasetest.SSHSpec(phasetest.OldVersion, 1, 1, ""), 1, 2, 3), secrets)
	c := phasetest.ClusterOf(t, apart(phasetest.SSHSpec(phasetest.NewVersion, 1, 1, ""), 1, 2, 3), secrets)
	c.Running, c.Etcd.Leader = phasetest.Runs(before), "etcd-1"
	var got []string
	for _, s := range engine.Stages(phasetest.PlanOf(t, c, phases.Up(), phasetest.Installed(t, before)))[:2] {
		got = append(got, fmt.Sprintf("%s %v", s.Phase, s.Batches))
	}
	if want := []string{"etcd [[etcd-2] [etcd-3] [etcd-1]]", "apiserver [[cp-1]]"}; !slices.Equal(got, want) {
		t.Errorf("stages %q, want %q", got, want)
	}
}
