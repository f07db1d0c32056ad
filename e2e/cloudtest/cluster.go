package cloudtest

import (
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/spec"
)

// Example gives the cluster of examples/NAME.yaml, with the one place of old in it replaced; old may be
// empty. It is for tests of a cloud's package.
func Example(t *testing.T, name, old, new string) layout.Cluster {
	t.Helper()
	text, err := os.ReadFile("../../../examples/" + name + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), old); n != 1 && old != "" {
		t.Fatalf("the example has %q %d times, need it once", old, n)
	}
	return Cluster(t, strings.Replace(string(text), old, new, 1))
}

// AddEtcdHosts has the cluster of examples/NAME.yaml, which is there, get three hosts for etcd. It returns what the
// cloud's program asks for then and did not before; nothing that it asked for may be missing.
func AddEtcdHosts(t *testing.T, name string, run func(*testing.T, layout.Cluster) *Recorder) []Asked {
	t.Helper()
	without, with := Example(t, name, "", ""), Example(t, name, "\n  controlPlane:\n", "\n  etcd: {replicas: 3}\n  controlPlane:\n")
	seen := layout.Seen{Addresses: map[string]netip.Addr{}}
	for _, m := range without.Machines {
		seen.Addresses[m.Name] = m.Address
	}
	var err error
	if with.Machines, err = layout.Plan(with.Spec, seen); err != nil {
		t.Fatal(err)
	}
	before, after := run(t, without).Asked(), run(t, with).Asked()
	added := slices.DeleteFunc(slices.Clone(after), func(a Asked) bool {
		return slices.ContainsFunc(before, func(b Asked) bool { return reflect.DeepEqual(a, b) })
	})
	if len(added) != len(after)-len(before) {
		t.Errorf("%d things were asked for, now %d, and %d of these are other ones", len(before), len(after), len(added))
	}
	return added
}

// Cluster gives the cluster of a spec, before anything of it is there.
func Cluster(t *testing.T, text string) layout.Cluster {
	t.Helper()
	s, err := spec.Parse("spec.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	machines, err := layout.Plan(s, layout.Seen{})
	if err != nil {
		t.Fatal(err)
	}
	nonces := map[string]string{s.Metadata.Name + "-bastion": "NONCE-OF-BASTION"}
	for _, m := range machines {
		nonces[m.Name] = "NONCE-OF-" + m.Name
	}
	return layout.Cluster{Spec: s, Machines: machines, LoginKey: Key, Nonces: nonces}
}
