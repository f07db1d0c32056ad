package survey

import (
	"crypto/rand"
	"testing"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// TestObjectsOfAnAPIThatIsDownAreUnknownOnceEtcdHasData, and absent before.
func TestObjectsOfAnAPIThatIsDownAreUnknownOnceEtcdHasData(t *testing.T) {
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "cp", Role: inventory.ControlPlane}}}
	secrets, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	clients := &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}, Inventory: inv, Secrets: secrets}}}
	node, data := resource.Node{Host: "cp"}, resource.Aside{Host: "cp"}.Key()
	for _, fact := range []resource.Fact{resource.Gone(), resource.Present("")} {
		s := survey{Clients: clients, snapshot: cluster.Snapshot{Facts: resource.Facts{data: fact}}}
		out := &s.snapshot
		if err := s.observeAPI(t.Context(), []resource.Resource{node}); err != nil {
			t.Fatal(err)
		}
		founded := fact != resource.Gone()
		if out.Facts[node.Key()].Unknown != founded || (out.APIError != nil) != founded {
			t.Errorf("data %v: fact %+v, errors %v", founded, out.Facts[node.Key()], out.Errors)
		}
	}
	runs := resource.Key{Host: "cp", Kind: resource.KindUnit, Name: "kube-apiserver.service"}
	s := survey{Clients: clients, snapshot: cluster.Snapshot{Facts: resource.Facts{data: resource.Present(""), runs: {Active: true}}, NothingServes: true}}
	out := &s.snapshot
	if err := s.observeAPI(t.Context(), []resource.Resource{node}); err != nil { // There is no API client to query.
		t.Fatal(err)
	}
	if got := out.APIError; got == nil || got.Error() != "the Kubernetes API is unavailable: etcd has no quorum" || !out.Facts[node.Key()].Unknown {
		t.Errorf("without a quorum: fact %+v, errors %v", out.Facts[node.Key()], out.Errors)
	}
}

func TestEtcdWithoutDataIsDownOnlyIfAnAPIServerRuns(t *testing.T) {
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "cp", Role: inventory.ControlPlane}}}
	clients := &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}, Inventory: inv}}}
	clients.Hosts = host.NewPool(inventory.Inventory{}, nil) // No API server answers.
	for _, runs := range []bool{false, true} {
		s := survey{Clients: clients, snapshot: cluster.Snapshot{Facts: resource.Facts{
			resource.Aside{Host: "cp"}.Key():                                resource.Gone(),
			resource.Unit{Host: "cp", Name: "etcd.service"}.Key():           {Exists: true},
			resource.Unit{Host: "cp", Name: "kube-apiserver.service"}.Key(): {Active: runs},
		}}}
		if err := s.observeEtcd(t.Context(), nil); err != nil || s.snapshot.NothingServes != runs {
			t.Errorf("API server runs: %v, etcd is down: %v, error %v", runs, s.snapshot.NothingServes, err)
		}
	}
}
