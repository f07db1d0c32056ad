package static

import (
	"slices"
	"testing"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestProxyCommandOfTheSSHConfiguration(t *testing.T) {
	p := &Provider{home: homeWith(t, map[string]string{"config": `Host db
	HostName 192.0.2.1
	ProxyCommand = tunnel "%r@%h:%p" '%n  100%%h'
Host inner
	ProxyJump db
Host i-*
	ProxyCommand sh -c "ssm --target %h"
`})}
	want := func(s inventory.SSH, command string) {
		t.Helper()
		if got, err := s.ProxyArgs(); err != nil || !slices.Equal(got, []string{"sh", "-c", "exec " + command}) {
			t.Errorf("got %q, %v, want %s", got, err, command)
		}
	}
	inner, err := readSSHConfig(p.home, "").reach(inventory.SSH{Address: "inner"}, "root", 0)
	if err != nil || inner.Proxy != nil {
		t.Fatalf("%+v, %v", inner, err)
	}
	want(*inner.Bastion, `tunnel "root@192.0.2.1:22" 'db  100%h'`)

	machine := inventory.Host{Name: "dev-cp-1", Place: inventory.Place{ProviderID: "aws:///eu-central-1a/i-01"}}
	if machine.SSH.Proxy, err = p.ConfiguredProxy(machine); err != nil {
		t.Fatal(err)
	}
	want(machine.Login(), `sh -c "ssm --target i-01"`)
}

func TestProxyCommandThatIsEmptyConnectsDirectly(t *testing.T) {
	for _, route := range []string{"proxyCommand: [tunnel]", "bastion: {address: 192.0.2.9}"} {
		s, err := spec.Parse("f", []byte(`{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, spec: {kubernetes: {version: v1.37.4},
 provider: {ssh: {`+route+`}}, controlPlane: {hosts: [{name: cp-1, address: 192.0.2.1, proxyCommand: []}]}}}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := sshOf(s, s.Spec.ControlPlane.Hosts[0]); got.Proxy != nil || got.Bastion != nil {
			t.Errorf("%s: %+v", route, got)
		}
	}
}

func TestProxyCommandAndProxyJumpApplyInTheirOrder(t *testing.T) {
	for lines, proxied := range map[string]bool{"ProxyCommand tunnel\nProxyJump edge": true, "ProxyJump edge\nProxyCommand tunnel": false} {
		got, err := readSSHConfig(homeWith(t, map[string]string{"config": "Host db\n" + lines}), "").reach(inventory.SSH{Address: "db"}, "root", 0)
		if err != nil || (got.Proxy != nil) != proxied || (got.Bastion != nil) == proxied {
			t.Errorf("%q: %+v, %v", lines, got, err)
		}
	}
}
