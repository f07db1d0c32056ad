package cluster_test

import (
	"errors"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/inventory"
)

// troubled returns the inputs of Resolve for a cluster in which every host has a different problem. Each call returns
// equal values that share no map or slice, except those of base.
func troubled(base *cluster.Model, facts resource.Facts) (cluster.Desired, cluster.Snapshot, cluster.Request) {
	desired := base.Desired
	desired.Inventory.Hosts, desired.Addons = slices.Clone(base.Inventory.Hosts), slices.Clone(base.Addons)
	for i, a := range desired.Addons {
		desired.Addons[i].Objects = slices.Clone(a.Objects)
	}
	removed := inventory.Host{Name: "worker-9", Role: inventory.Worker, Address: netip.MustParseAddr("198.18.0.9"), SSH: inventory.SSH{Address: "198.18.0.9"}}
	desired.Before.Hosts = append(slices.Clone(base.Inventory.Hosts), removed)

	s := cluster.Snapshot{
		Facts: maps.Clone(facts), Reports: map[string]observe.Report{}, Absent: map[string]cluster.HostCondition{"worker-4": cluster.NotCreated},
		Errors: map[string]error{"worker-3": errors.ErrUnsupported}, Away: map[string]error{"worker-9": errors.ErrUnsupported},
		Nodes: &corev1.NodeList{Items: []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "cp-1"}}}},
	}
	for _, name := range []string{"cp-1", "cp-2", "cp-3", "worker-1", "worker-2", "worker-5"} {
		s.Reports[name] = observe.Report{
			Evidence: observe.Evidence{Identity: linux.IdentityFile{UID: base.Secrets.ClusterUID(), Host: name}},
			Running:  map[string]string{"kubelet": "v1.37.4"}, Issuer: "https://" + name,
		}
	}
	for i, h := range base.Inventory.Members() {
		s.Members = append(s.Members, etcdapi.Entry{ID: uint64(i + 1), Name: h.Name, PeerURL: cluster.PeerURL(h), Voter: true, Started: true, Alive: h.Name != "cp-2"})
		s.Facts[resource.Aside{Host: h.Name}.Key()] = resource.Present("")
	}
	s.Facts[resource.Aside{Host: "cp-2"}.Key()] = resource.Gone()
	s.Facts[resource.NoFile{Host: "worker-1", Path: components.ServiceKeyPath}.Key()] = resource.Present("")
	s.Facts[resource.Node{Host: "worker-2"}.Key()] = resource.Fact{Exists: true, OtherMachine: true}
	for _, name := range []string{"worker-7", "worker-8"} {
		s.Facts[resource.NoNode{Name: name}.Key()] = resource.Present("")
		s.Facts[resource.NoObject{Name: "ConfigMap/default/" + name}.Key()] = resource.Present("")
	}
	return desired, s, cluster.Request{Replace: cluster.Replacement{Host: "cp-2"}, Untouched: []string{"worker-5"}}
}

func TestResolveIsPure(t *testing.T) {
	base := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 5, ""), phasetest.NewSecrets(t))
	facts := phasetest.Installed(t, base)
	desired, snapshot, request := troubled(base, facts)
	first, err := cluster.Resolve(desired, snapshot, request)
	if err != nil {
		t.Fatal(err)
	}
	second, err := cluster.Resolve(desired, snapshot, request)
	if err != nil || !reflect.DeepEqual(first, second) {
		t.Errorf("two calls give different models; error %v", err)
	}
	if d, s, r := troubled(base, facts); !reflect.DeepEqual(d, desired) || !reflect.DeepEqual(s, snapshot) || !reflect.DeepEqual(r, request) {
		t.Error("Resolve changed its inputs")
	}
	if maps.Equal(first.Facts, snapshot.Facts) {
		t.Error("the test's cluster has no derived facts")
	}
}

func TestResolveGivesEachHostOneStatus(t *testing.T) {
	base := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 5, ""), phasetest.NewSecrets(t))
	facts := phasetest.Installed(t, base)
	maps.DeleteFunc(facts, func(k resource.Key, _ resource.Fact) bool { return k.Kind == resource.KindSchedule })
	c, err := cluster.Resolve(troubled(base, facts))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]cluster.HostStatus{
		"cp-1":     {Condition: cluster.NotReady, Registered: true, EtcdData: cluster.HasData},
		"cp-2":     {Condition: cluster.NotReady, EtcdData: cluster.NoData},
		"worker-1": {Condition: cluster.NotReady, Transition: cluster.Demoted, NetworkPending: true},
		"worker-2": {Condition: cluster.NotReady, StaleNode: true},
		"worker-3": {Condition: cluster.Unknown, Unschedulable: true},
		"worker-4": {Condition: cluster.NotCreated},
		"worker-5": {Condition: cluster.NotReady, Scope: cluster.Untouched},
		"worker-9": {Condition: cluster.Unknown},
	} {
		got := c.Hosts[name]
		if got.Facts, got.Evidence = nil, nil; got != want {
			t.Errorf("%s: status %+v, want %+v", name, got, want)
		}
	}
	var leaving []string
	for _, l := range c.Leaving {
		leaving = append(leaving, l.Host.Name)
	}
	if !slices.Equal(leaving, []string{"worker-9", "worker-7", "worker-8"}) || c.Etcd.Replacing != "cp-2" || c.Etcd.NeverStarted {
		t.Errorf("leaving %v, etcd %+v", leaving, c.Etcd)
	}
	if c.Excluding("cp-1"); !c.Hosts["cp-1"].InScope() {
		t.Error("Excluding changed the model that it was called on")
	}
}

// TestAPIIsReachedThroughAnOutgoingControlPlane covers the swap of the only control-plane host in one edit.
func TestAPIIsReachedThroughAnOutgoingControlPlane(t *testing.T) {
	desired := phasetest.ClusterOf(t, phasetest.Hosts([]int{2}, []int{1}), phasetest.NewSecrets(t)).Desired
	_, desired.Before = phasetest.Parse(t, phasetest.Hosts([]int{1}, []int{1}))
	serves := observe.Report{Running: map[string]string{"kube-apiserver": "v1.37.4"}}
	for name, c := range map[string]struct {
		snapshot cluster.Snapshot
		want     []string
	}{
		"before the survey":       {cluster.Snapshot{}, []string{"cp-2", "cp-1"}},
		"the new host is empty":   {cluster.Snapshot{Reports: map[string]observe.Report{"cp-1": serves, "cp-2": {}}}, []string{"cp-2", "cp-1"}},
		"the new host is absent":  {cluster.Snapshot{Reports: map[string]observe.Report{"cp-1": serves}, Absent: map[string]cluster.HostCondition{"cp-2": cluster.NotCreated}}, []string{"cp-1"}},
		"the new host serves":     {cluster.Snapshot{Reports: map[string]observe.Report{"cp-1": serves, "cp-2": serves}}, []string{"cp-2"}},
		"the old host is offline": {cluster.Snapshot{Reports: map[string]observe.Report{"cp-2": {}}, Away: map[string]error{"cp-1": errors.ErrUnsupported}}, []string{"cp-2"}},
	} {
		model, err := cluster.Provisional(desired, c.snapshot, cluster.Request{})
		var got []string
		for _, h := range model.APIHosts() {
			got = append(got, h.Name)
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: API hosts %v, want %v; error %v", name, got, c.want, err)
		}
	}
}
